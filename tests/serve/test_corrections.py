"""Corrections of a preview by clicks. The network is a fake one that adds or removes the part around each click."""

import json
import sys
import threading
import time
from fractions import Fraction
from io import BytesIO
from multiprocessing import Pipe
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image
from serve_client import preview_job

from gsanet import open_clip
from gsanet.preview.frames import PREVIEW, decode_ids, read_image, read_mask, write_frame
from gsanet.preview.missing_frames import warn_of_frames
from gsanet.results.correct.marks import corrected_ids
from gsanet.results.correct.options import Correction
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.result import result_from_masks
from gsanet.serve.http.correction_jobs import submit_correction
from gsanet.serve.http.preview_queries import corrected_mask, frame_things
from gsanet.serve.http.submissions import submit_export
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.clicks import ClickedMasks, answer_clicks
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.probe import MediaInfo
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.worker import run_worker
from gsanet.video import VideoWriter
from gsanet.video.clip import Frame

sys.path.insert(0, str(Path(__file__).parents[1] / "segment"))
import follow_network

pytestmark = pytest.mark.fake_networks


class ClickNetwork(follow_network.Network):
    """Adds or removes a square around each click. A single pixel would fade away in other frames."""

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        drawn, square = crop.draw(clicks), np.ones((mask.shape[0] // 8,) * 2, np.uint8)
        adds, removes = (cv2.dilate(where.view(np.uint8), square) > 0 for where in (drawn > 0, drawn < 0))
        return (((mask > 0.5) | adds) & ~removes).astype(np.float32)


@pytest.fixture
def queue(monkeypatch, tmp_path):
    """Job queue that runs no jobs. A thread answers clicks."""
    monkeypatch.setattr("gsanet.serve.jobs.worker_group.WorkerGroup.submit", lambda self, job: None)
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: ClickNetwork())
    ours, theirs = Pipe()
    thread = threading.Thread(target=pytest.raises, args=(EOFError, answer_clicks, theirs, "cpu"))
    thread.start()
    assert ours.recv() == "ready"
    monkeypatch.setattr(ClickedMasks, "ask", lambda self, request: (ours.send(request), ours.recv())[1])
    queue = JobQueue(tmp_path)
    yield queue
    queue.close()
    ours.close()
    thread.join()


@pytest.fixture
def source(queue, tiny_frames):
    """A finished preview with two rectangles as objects 3 and 4. Nothing moves."""
    job = preview_job(queue.root / "a", MediaInfo(".mp4", 96, 64, 1.0), total=12)
    job.folder.mkdir()
    image = tiny_frames[0]
    with VideoWriter(job.folder / "clip.mp4", Fraction(12), crf=0) as writer:
        for _ in range(12):
            writer.write(image)
    ids = np.zeros((64, 96), np.uint16)
    ids[20:40, 30:60], ids[48:62, 4:24] = 3, 4
    with (job.folder / PREVIEW).open("wb") as file:
        for i in range(12):
            result = result_from_masks(Frame(i, i / 12, str(i), image), (ids > 0).astype(np.float32), ids)
            job.preview.views.append(write_frame(file, result, 12))
    job.state = "done"
    queue.submit(job)
    return job


def submit(queue, source, **options):
    with queue.reserve("correction") as job:
        submit_correction(queue, source, job, UploadForm(fields={"options": json.dumps(options)}))
    return job


@pytest.fixture
def correct(queue, monkeypatch):
    """Submits a correction, runs it in a thread, and returns the finished job."""
    monkeypatch.chdir("/")
    ours, theirs = Pipe()
    worker = threading.Thread(target=pytest.raises, args=(EOFError, run_worker, theirs, {}, 100))
    worker.start()
    assert ours.recv() == "ready"

    def run(source, job=None, on_message=lambda *message: None, **options):
        job = job or submit(queue, source, **options)
        ours.send(job)
        while not job.over:
            message = ours.recv()
            job.update(*message)
            on_message(*message)
        return job

    yield run
    ours.close()
    worker.join()


ADDED, OTHER_ADDED, SQUARE, SMALL = (80, 10), (80, 50), (45, 30), (14, 55)


def shown(job):
    """The places above that are in the mask. They must be the same in all frames."""
    assert (job.state, job.error, len(job.preview.views)) == ("done", None, 12)
    masks = [decode_ids(read_mask(job.folder, frame), (64, 96)) for frame in job.preview.views]
    (places,) = {frozenset((x, y) for x, y in (ADDED, OTHER_ADDED, SQUARE, SMALL) if ids[y, x]) for ids in masks}
    return places


def test_each_correction_holds_in_both_directions_and_in_later_runs(queue, source, correct):
    first = correct(source, time=0.25, hint=[ADDED])
    assert shown(first) == {ADDED, SQUARE, SMALL}
    second = correct(first, time=0.75, exclude=[SMALL])
    assert shown(second) == {ADDED, SQUARE}, "also in and before the frame of the first one"
    queue.remove(first)
    best = correct(second, quality="best")
    assert shown(best) == {ADDED, SQUARE} and best.settings.values["quality"] == "best"
    assert [step.time for step in queue.status(best).corrections] == [0.25, 0.75]


@pytest.mark.parametrize(("object", "id", "exported"), [(3, 3, (3,)), (0, 5, (3,)), (None, 5, (3, 5))])
def test_the_object_of_a_click_on_a_separate_region(queue, source, correct, object, id, exported):
    job = correct(source, time=0.25, hint=[ADDED], object=object)
    assert {decode_ids(read_mask(job.folder, frame), (64, 96))[ADDED[::-1]] for frame in job.preview.views} == {id}
    with queue.reserve("export") as export:
        submit_export(queue, job, export, UploadForm(fields={"options": '{"format": "webm", "objects": [3]}'}))
    assert export.request.options.objects == exported


def test_the_object_of_a_click_must_exist(queue, source):
    with pytest.raises(RequestError, match="the clip has no object 9"):
        submit(queue, source, hint=[ADDED], object=9)


def test_an_added_object_changes_only_its_shot(source, correct):
    source.preview.views = [
        view._replace(is_unsure=index > 8, shot=index // 6) for index, view in enumerate(source.preview.views)
    ]
    job = correct(source, time=0.25, hint=[ADDED])
    old, new = ([read_mask(own.folder, view) for view in own.preview.views] for own in (source, job))
    assert all(decode_ids(mask, (64, 96))[ADDED[::-1]] for mask in new[:6]) and new[6:] == old[6:]
    assert "check frames 9 to 11 (0:00.75)" in job.warnings[0]
    assert (
        all(view.is_unsure for view in job.preview.views[9:])
        and [view.shot for view in job.preview.views] == [0] * 6 + [1] * 6
    )


def replace_masks(source, indices, ids):
    with (source.folder / PREVIEW).open("ab") as file:
        for index in indices:
            frame = Frame(index, index / 12, "", read_image(source.folder, source.preview.views[index])[..., ::-1])
            source.preview.views[index] = write_frame(
                file, result_from_masks(frame, (ids > 0).astype(np.float32), ids), 12
            )


def test_mended_frames_are_changed_and_no_longer_unsure(source, correct):
    ids = decode_ids(read_mask(source.folder, source.preview.views[0]), (64, 96))
    ids[20:40, 50:60] = 0
    replace_masks(source, (4, 5), ids)
    source.preview.views = [
        view._replace(is_unsure=index in (4, 5, 9)) for index, view in enumerate(source.preview.views)
    ]
    job = correct(source, time=4 / 12, marks=[{"points": [(55, 25), (55, 35)], "width": 10}])
    assert [index for index, view in enumerate(job.preview.views) if view.is_changed] == [4, 5]
    assert job.warnings == ["a.mp4: check frame 9 (0:00.75): the masks there are unsure"]
    assert not any(view.is_changed for view in correct(job, hint=[ADDED], replace=True).preview.views)


def test_the_warning_numbers_the_frames_of_a_part_as_in_the_whole_clip(source):
    replace_masks(source, (5, 7, 11), np.zeros((64, 96), np.uint16))
    source.preview.views[11] = source.preview.views[11]._replace(is_changed=True)
    clip = open_clip(source.folder / source.clip, start=0.25, every=2)
    warn_of_frames(clip, source.preview.views[3::2])
    assert [line.partition(": ")[2] for line in clip.warnings] == ["check frames 5 to 7 (0:00.42): there is no object"]


def test_a_stroke_alone_replaces_all_objects(source, correct):
    assert shown(correct(source, time=0.5, marks=[{"points": [ADDED], "width": 14}], replace=True)) == {ADDED}


def test_a_request_without_marks_replaces_nothing_by_a_stroke(source, correct):
    job = correct(source, time=0.5, strokes=[{"points": [ADDED], "width": 14}], replace=True)
    assert shown(job) == {ADDED, SQUARE, SMALL}


def test_clicks_in_several_frames_at_once(source, correct):
    more = [{"time": 0.1, "hint": [ADDED]}, {"time": 0.9, "hint": [OTHER_ADDED]}]
    assert shown(correct(source, time=0.5, exclude=[SMALL], more=more)) == {ADDED, OTHER_ADDED, SQUARE}


def test_another_object_replaces_all_objects_and_corrections(source, correct):
    job = correct(correct(source, time=0.25, hint=[OTHER_ADDED]), time=0.5, hint=[ADDED], replace=True)
    assert shown(job) == {ADDED} and len(job.preview.corrections) == 1


def test_an_earlier_click_does_not_bring_a_removed_object_back(source, correct):
    job = correct(correct(source, time=0.25, hint=[SMALL]), time=0.5, objects=[3], replace=True)
    assert shown(job) == {SQUARE}
    assert shown(correct(job, time=0.75, hint=[ADDED])) == {ADDED, SQUARE}


def test_whole_things_are_listed_added_and_removed(queue, source, correct, monkeypatch):
    maps = np.zeros((4, 64, 96), np.float32)
    maps[0, 4:18, 70:90] = maps[1, 20:40, 40:60] = maps[2, 48:62, 4:24] = maps[3, 44:60, 70:90] = 1
    things = [Detection(own, Kind.OTHER, score, 0) for own, score in zip(maps, (0.9, 0.9, 0.9, 0.4), strict=True)]
    monkeypatch.setattr(ClickNetwork, "detect", lambda self, frame: things)
    part, other = frame_things(queue, source, UploadForm())  # the third is an object, and the last has a low score
    assert (part["object"], other["object"]) == (3, 0)
    job = correct(source, time=0.25, exclude=[part["point"]], whole=True)
    assert shown(job) == {SMALL}
    job = correct(job, time=0.5, hint=[other["point"]], whole=True)
    assert shown(job) == {SMALL, ADDED}
    assert shown(correct(job, time=0.75, hint=[part["point"]], whole=True)) == {SMALL, ADDED, SQUARE}


def test_a_correction_does_not_search_its_frames_again(queue, source, correct, monkeypatch):
    cup, searched = np.zeros((64, 96), np.float32), []
    cup[4:18, 70:90] = 1
    monkeypatch.setattr(ClickNetwork, "detect", lambda *_: searched.append(1) or [Detection(cup, Kind.OTHER, 0.9, 0)])
    (thing,) = frame_things(queue, source, UploadForm())
    job = correct(source, time=0.5, hint=[thing["point"]], whole=True)
    searched.clear()
    assert frame_things(queue, job, UploadForm()) == [] and not searched, "the cup is an object now"


def test_similar_things_in_one_proposal_are_listed_and_added_one_by_one(queue, source, correct, monkeypatch):
    cups = np.zeros((64, 96), np.float32)
    cups[4:18, 70:90] = cups[24:38, 70:90] = cups[44:60, 70:90] = 1
    monkeypatch.setattr(ClickNetwork, "detect", lambda self, frame: [Detection(cups, Kind.OTHER, 0.6, 0)])
    top, _, _ = sorted((thing["point"] for thing in frame_things(queue, source, UploadForm())), key=lambda xy: xy[1])
    assert shown(correct(source, hint=[top], whole=True)) == {ADDED, SQUARE, SMALL}


def test_earlier_frames_can_keep_their_masks(queue, source, correct):
    job = correct(source, time=0.5, hint=[ADDED], keep_earlier=True)
    old, new = ([read_mask(own.folder, frame) for frame in own.preview.views] for own in (source, job))
    assert new[:6] == old[:6] and [decode_ids(mask, (64, 96))[ADDED[::-1]] for mask in new] == [0] * 6 + [5] * 6
    with pytest.raises(RequestError, match="quality runs the whole clip again"):
        submit(queue, source, hint=[ADDED], keep_earlier=True, quality="best")


def test_frames_near_the_click_come_first_without_gsanet(source, correct, monkeypatch):
    monkeypatch.delattr("gsanet.segment.segmenter.Segmenter.stream")
    messages = []
    job = correct(source, time=0.5, hint=[ADDED], on_message=lambda *message: messages.append(message))
    assert [message[1] for message in messages if message[0] == "draft"] == [6, 7, 5, 8, 4, 9, 3, 10, 2, 11, 1, 0]
    assert [file.name for file in job.folder.glob("*.bin")] == [PREVIEW]


def test_only_the_clicked_thing_changes(source, correct, monkeypatch):
    def with_errors(*arguments, **options):
        for result in follow_objects(*arguments, **options):
            ids = result.ids.copy()
            if result.index:  # a similar thing appears, and an object gets lost
                ids[44:60, 70:90], ids[48:62, 4:24] = ids[ADDED[::-1]], 0
            yield result.copy_with(ids=ids, probability=(ids > 0).astype(np.float32))

    monkeypatch.setattr("gsanet.results.correct.directions.follow_objects", with_errors)
    assert shown(correct(source, time=0.5, hint=[ADDED])) == {ADDED, SQUARE, SMALL}


def test_a_running_job_can_be_corrected(source, correct):
    source.state, source.preview.views = "running", source.preview.views[:5]
    assert shown(correct(source, time=0.25, hint=[ADDED])) == {ADDED, SQUARE, SMALL}


def test_an_unfinished_correction_of_an_earlier_release_runs_without_its_source(queue, source, correct):
    job = submit(queue, source, time=0.25, hint=[ADDED])
    job.preview.drafts = []
    (job.folder / "earlier.bin").unlink()
    assert shown(correct(source, job)) == {ADDED, SQUARE, SMALL}


def test_masks_and_their_mattes_are_opaque_images(source):
    """Safari multiplies the colors of other images by their alpha."""
    with Image.open(BytesIO(read_mask(source.folder, source.preview.views[0]))) as mask:
        assert (mask.mode, mask.getpixel(SQUARE)) == ("RGB", (255, 3, 0))
        ((name, content, _),) = mask.private_chunks
    with Image.open(BytesIO(content)) as matte:
        assert (name, matte.mode, matte.getpixel(SQUARE), matte.getpixel(ADDED)) == (b"maTE", "L", 255, 0)


def test_a_correction_must_leave_an_object(source, correct):
    assert correct(source, time=0.5, objects=[]).error.startswith("the correction leaves no object")


def test_clicks_in_one_frame_change_no_job(queue, source):
    before = (source.folder / PREVIEW).read_bytes()

    def mask(**options):
        answer = corrected_mask(queue, source, UploadForm(fields={"options": json.dumps({"time": 0.5, **options})}))
        return cv2.imdecode(np.frombuffer(answer, np.uint8), cv2.IMREAD_COLOR)

    assert [mask()[30, x, 2] for x in (40, 70)] == [255, 0]
    assert [mask(hint=[[70, 30]], exclude=[[40, 30]])[30, x, 2] for x in (40, 70)] == [0, 255]
    assert (source.folder / PREVIEW).read_bytes() == before and queue.counts()["waiting"] == 0


@pytest.mark.parametrize("point", [(10, 30), (45, 30)])
def test_a_click_removes_all_of_a_separate_object(point):
    """The network removes the clicked pixels alone."""
    ids = np.zeros((64, 96), np.uint16)
    ids[20:40, 5:25], ids[20:40, 40:65] = 1, 2
    corrected = corrected_ids(
        FrameFeatures(ClickNetwork(), np.zeros((64, 96, 3), np.uint8)), ids, Correction(exclude=(point,))
    )
    np.testing.assert_array_equal(corrected, np.where(ids == ids[30, point[0]], 0, ids))


def test_the_corrected_preview_stays(queue, source):
    """The client returns to it if it cancels the correction."""
    source.ended = time.time() - 3000
    for job in (submit(queue, source, time=0.5, hint=[[70, 30]]), submit(queue, source, time=0.5, hint=[[72, 30]])):
        queue.remove(job)
    assert queue.find(source.id) is source and (source.folder / PREVIEW).is_file()
    assert queue.status(source).expires_in > 3500


def test_a_frame_without_a_mask_cannot_be_corrected(queue, source):
    source.state = "running"
    with pytest.raises(RequestError, match="no mask yet"):
        submit(queue, source, time=5, hint=[[1, 1]])


def test_times_and_points_outside_the_clip(queue, source):
    with pytest.raises(RequestError, match="the clip ends before 5 s"):
        submit(queue, source, time=5, hint=[[1, 1]])
    with pytest.raises(RequestError, match="hint or exclude must have a point"):
        submit(queue, source, time=0.5)
    with pytest.raises(RequestError, match="900,10 is outside the frame, which has 96x64 pixels"):
        submit(queue, source, time=0.5, hint=[[1, 1]], exclude=[[900, 10]])
