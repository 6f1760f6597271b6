"""A stopped correction lists its unfinished frames, and the next correction continues it."""

# ruff: noqa: F811 - the tests take imported fixtures

import json
from copy import deepcopy
from types import SimpleNamespace

import pytest
from test_corrections import ADDED, OTHER_ADDED, SMALL, SQUARE, correct, queue, shown, source, submit  # noqa: F401
from test_strokes import ids_of, stroke

from gsanet.serve.http.correction_jobs import submit_part
from gsanet.serve.http.submissions import submit_export
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.worker import run_worker

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def stop(queue, monkeypatch):
    """Submits a correction, and stops it after a *count* of messages of a *kind*. Returns its stored job."""
    monkeypatch.chdir("/")

    def run(source, count, kind="frames", **options):
        job, kinds = submit(queue, source, **options), []

        def send(message):
            if message != "ready":
                job.update(*deepcopy(message))
                kinds.append(message[0])
                if kinds.count(kind) == count + (kind == "frames"):  # the first one reports 0 frames
                    raise KeyboardInterrupt

        with pytest.raises(KeyboardInterrupt):
            run_worker(SimpleNamespace(send=send, recv=lambda: deepcopy(job)), {}, 100)
        job.stop([index / 12 for index in range(12)])
        return ServedJob.load(job.folder)

    return run


def continued(correct, job):
    """The finished job, and the indices of the frames that it has changed."""
    messages = []
    job = correct(job, on_message=lambda *message: messages.append(message))
    return job, [message[1] for message in messages if message[0] == "draft"]


@pytest.mark.parametrize(
    ("options", "places"),
    [
        ({"hint": [ADDED]}, {ADDED, SQUARE, SMALL}),
        ({"exclude": [SMALL]}, {SQUARE}),
        ({"objects": [4]}, {SMALL}),
        ({"hint": [ADDED], "replace": True}, {ADDED}),
    ],
)
def test_it_continues_after_its_finished_frames(queue, source, stop, correct, options, places):
    stopped = stop(source, 5, time=0.5, **options)
    assert stopped.state == "done" and queue.status(stopped).uncorrected == [(0, 3), (9, 11)]
    job, changed = continued(correct, stopped)
    assert changed == [9, 3, 10, 2, 11, 1, 0] and shown(job) == places and len(job.preview.corrections) == 1
    assert queue.status(job).uncorrected == []
    with pytest.raises(RequestError, match="must have a point"):
        submit(queue, job)


def test_it_names_the_objects_that_it_has_yet_to_remove(queue, source, stop, correct):
    assert queue.status(submit(queue, source, removed=[4])).removing == [4]
    stopped = stop(source, 5, time=0.5, removed=[4])
    assert [queue.status(job).removing for job in (stopped, correct(stopped))] == [[4], []]


def test_a_part_continues_after_several_stops(queue, source, stop, correct):
    first = stop(source, 1, time=0.25, hint=[(62, 30)])
    second = stop(first, 8)
    assert [queue.status(job).uncorrected for job in (first, second)] == [[(0, 2), (4, 11)], [(8, 11)]]
    job, changed = continued(correct, second)
    assert changed == [8, 9, 10, 11] and all(ids_of(job, index)[30, 63] == 3 for index in range(12))


@pytest.mark.parametrize(("count", "kind"), [(3, "frames"), (12, "frames"), (16, "unfinished"), (13, "draft")])
def test_marks_of_other_frames_are_kept_for_later(queue, source, stop, correct, count, kind):
    more = [{"time": 0.75, "marks": [stroke(OTHER_ADDED)], "objects": [3]}]
    stopped = stop(source, count, kind, time=0.25, hint=[ADDED], more=more)
    assert queue.status(stopped).uncorrected == [(0, 11)]
    job = correct(stopped)
    assert shown(job) == {ADDED, OTHER_ADDED, SQUARE, SMALL} and len(job.preview.corrections) == 2


def test_earlier_frames_still_keep_their_masks(queue, source, stop, correct):
    more = [{"time": 0.75, "hint": [OTHER_ADDED]}]
    stopped = stop(source, 2, time=0.5, hint=[ADDED], more=more, keep_earlier=True)
    assert queue.status(stopped).uncorrected == [(8, 11)]
    job = correct(stopped)
    for place, first in ((ADDED, 6), (OTHER_ADDED, 9)):
        assert [index for index in range(12) if ids_of(job, index)[place[::-1]]] == [*range(first, 12)]


@pytest.mark.parametrize(
    ("options", "places"),
    [
        ({"exclude": [SMALL], "time": 0.9}, {ADDED, OTHER_ADDED, SQUARE}),
        ({"quality": "best"}, {ADDED, OTHER_ADDED, SQUARE, SMALL}),
        ({"hint": [SMALL], "replace": True}, {SMALL}),
    ],
)
def test_another_correction_finishes_it_first(source, stop, correct, options, places):
    stopped = stop(source, 2, time=0.25, hint=[ADDED], more=[{"time": 0.5, "hint": [OTHER_ADDED]}])
    job = correct(stopped, **options)
    assert shown(job) == places and not job.preview.uncorrected


def test_a_better_run_continues(queue, source, stop, correct):
    stopped = stop(correct(source, time=0.5, hint=[ADDED]), 4, quality="best")
    assert queue.status(stopped).uncorrected == [(4, 11)]
    job, changed = continued(correct, stopped)
    assert changed == [*range(4, 12)] and shown(job) == {ADDED, SQUARE, SMALL} and not job.preview.uncorrected


def test_a_wider_part_keeps_the_unfinished_frames(queue, source, stop, correct):
    source.preview.views = source.preview.views[3:]
    source.set_part(0.25, None)
    stopped = stop(source, 3, time=0.5, hint=[ADDED])
    with queue.reserve() as wider:
        submit_part(queue, stopped, wider, UploadForm())
    assert queue.status(correct(stopped, wider)).uncorrected == [(0, 4), (8, 11)]
    job = correct(wider)
    assert all(ids_of(job, index)[ADDED[::-1]] for index in range(12))


@pytest.mark.parametrize(("options", "count"), [({}, 7), ({"start": 0.5}, 3), ({"start": 0.33, "end": 0.7}, 0)])
def test_an_export_warns_of_its_unfinished_frames(queue, source, stop, options, count):
    stopped = stop(source, 5, time=0.5, hint=[ADDED])
    with queue.reserve("export") as job:
        submit_export(queue, stopped, job, UploadForm(fields={"options": json.dumps({"format": "webm", **options})}))
    job.update("done", [], [], {})
    warning = f"a.mp4: a stopped correction has not finished {count} of the frames: continue it"
    assert job.warnings == ([warning] if count else [])


def test_only_the_marked_shots_are_unfinished(queue, source, stop, correct):
    source.preview.views = [view._replace(shot=index // 4) for index, view in enumerate(source.preview.views)]
    stopped = stop(source, 2, time=0.34, hint=[ADDED], more=[{"time": 0.9, "hint": [OTHER_ADDED]}])
    assert queue.status(stopped).uncorrected == [(6, 11)]
    job, changed = continued(correct, stopped)
    assert sorted(changed) == [*range(6, 12)] and not job.preview.uncorrected
