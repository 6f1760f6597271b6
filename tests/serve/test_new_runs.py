"""Each way to cut out a clip again starts from the masks of the chosen objects, and names what it cannot repeat."""

# ruff: noqa: F811 - the tests take imported fixtures

import json
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays
from test_corrections import (  # noqa: F401
    ADDED,
    OTHER_ADDED,
    SMALL,
    SQUARE,
    ClickNetwork,
    correct,
    queue,
    replace_masks,
    shown,
    source,
    submit,
)
from test_stopped_corrections import stop  # noqa: F401
from test_strokes import ids_of, stroke
from two_shots import ColorGSANet

from fake_networks import FakeMatting
from gsanet.preview.correct.chosen_masks import ChosenMask, kept_ids, prompt_indices
from gsanet.preview.correct.losses import LostChoice, compare_masks, describe_losses
from gsanet.preview.correct.marked_shots import MarkedShot, with_unused_ids
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.serve.http.correction_jobs import submit_part
from gsanet.serve.http.submissions import submit_export
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.video import VideoWriter

pytestmark = pytest.mark.fake_networks

quick = settings(max_examples=40, derandomize=True, deadline=None)
each_way = pytest.mark.parametrize("way", [{"commercial": True}, {"quality": "best"}, {"backdrop": "none"}], ids=str)


@pytest.fixture(autouse=True)
def _fake_free_model(monkeypatch):
    monkeypatch.setattr("gsanet.segment.segmenter.load_runtime", lambda model, *_: ColorGSANet(model == "free"))
    monkeypatch.setattr("gsanet.segment.networks.load.load_propagation", lambda *_: None)
    monkeypatch.setattr("gsanet.segment.result.open_matting", lambda *_: FakeMatting())


@pytest.fixture
def see_cup(monkeypatch):
    """Sets whether the detector finds a thing at ADDED."""
    cup = np.zeros((64, 96), np.float32)
    cup[4:18, 70:90] = 1

    def see(sees):
        monkeypatch.setattr(ClickNetwork, "detect", lambda *_: [Detection(cup, Kind.OTHER, 0.9, 0)] * sees)

    see(True)
    return see


@each_way
def test_an_added_thing_stays_although_the_new_run_detects_none(queue, source, correct, see_cup, way):
    corrected = correct(source, time=0.25, hint=[ADDED], whole=True)
    see_cup(False)
    job = correct(corrected, **way)
    assert shown(job) == {ADDED, SQUARE, SMALL} and queue.status(job).not_repeated == []
    assert [ids_of(job, 9)[place[::-1]] for place in (SQUARE, SMALL, ADDED)] == [3, 4, 5]


@each_way
def test_the_subjects_stay_removed_beside_an_added_thing(queue, source, correct, see_cup, way):
    job = correct(correct(source, time=0.25, hint=[ADDED], whole=True, removed=[3]), removed=[4], **way)
    assert shown(job) == {ADDED} and queue.status(job).not_repeated == []
    assert shown(correct(job, backdrop="auto")) == {ADDED}


def test_another_model_draws_each_outline_but_that_of_a_stroke(queue, source, correct, monkeypatch):
    corrected = correct(source, time=0.25, marks=[stroke(ADDED)])
    monkeypatch.setattr(ClickNetwork, "segment", lambda self, crop, mask, *_, **__: np.ones_like(mask))
    job = submit(queue, corrected, commercial=True)
    assert not queue.status(job).can_stop, "the frames of two models must not mix"
    ids = ids_of(correct(corrected, ServedJob.load(job.folder)), 3)
    assert queue.status(job).model == "free" and ids[30, 58:63].tolist() == [3, 3, 3, 0, 0] and ids[ADDED[::-1]]


def test_a_new_backdrop_leaves_the_chosen_masks_but_not_a_stroke(source, correct):
    image = np.full((64, 96, 3), (0, 200, 0), np.uint8)
    image[20:40, 30:52] = image[48:62, 4:24] = 200, 40, 160
    with VideoWriter(source.folder / source.clip, Fraction(12), crf=0) as writer:
        for _ in range(12):
            writer.write(image)
    source.options["backdrop"] = "none"
    job = correct(correct(source, time=0.25, marks=[stroke((60, 22), width=6)], removed=[4]), backdrop="#00c800")
    assert shown(job) == {SQUARE} and ids_of(job, 3)[22, 60]
    assert not any(ids_of(job, index)[35, 57] for index in range(12))


def test_an_object_that_the_corrected_frame_lacks_stays(source, correct):
    ids = ids_of(source, 0)
    replace_masks(source, range(6), ids * (ids == 3))
    job = correct(correct(source, time=0.25, hint=[ADDED]), commercial=True)
    assert [bool(ids_of(job, 11)[place[::-1]]) for place in (ADDED, SQUARE, SMALL)] == [True] * 3


@pytest.mark.parametrize(
    ("options", "places"),
    [
        ({"hint": [ADDED], "more": [{"time": 0.5, "hint": [OTHER_ADDED]}]}, {ADDED, OTHER_ADDED, SQUARE, SMALL}),
        ({"exclude": [SMALL]}, {SQUARE}),
        ({"objects": [4]}, {SMALL}),
        ({"hint": [ADDED], "replace": True}, {ADDED}),
    ],
)
def test_a_stopped_correction_holds_in_all_frames(queue, source, stop, correct, options, places):
    job = correct(stop(source, 2, time=0.25, **options), commercial=True)
    assert shown(job) == places and queue.status(job).not_repeated == []


def test_a_waiting_click_that_finds_no_thing_is_named(queue, source, stop, correct, see_cup):
    stopped = stop(source, 2, time=0.25, hint=[OTHER_ADDED], more=[{"time": 0.5, "hint": [ADDED], "whole": True}])
    see_cup(False)
    job = correct(stopped, commercial=True)
    assert queue.status(job).not_repeated == ["The new run could not repeat your click at 0:00.50."]


@each_way
def test_a_lost_object_is_named_until_the_user_corrects_its_shot(queue, source, correct, monkeypatch, way):
    def losing(*arguments, **options):
        for result in follow_objects(*arguments, **options):
            ids = result.ids * (result.ids != 5) if result.index > 8 else result.ids
            yield result.copy_with(ids=ids, probability=np.float32(ids > 0))

    corrected = correct(source, time=0.25, hint=[ADDED])
    with monkeypatch.context() as patch:
        patch.setattr("gsanet.preview.correct.new_run.follow_objects", losing)
        job = ServedJob.load(correct(corrected, **way).folder)
    sentence = "The new run lacks an object that you chose, at 0:00.83."
    with queue.reserve("export") as export:
        submit_export(queue, job, export, UploadForm(fields={"options": '{"format": "webm"}'}))
    assert queue.status(job).not_repeated == [sentence] and export.warnings == [f"a.mp4: {sentence}"]
    assert queue.status(correct(job, quality="fast")).not_repeated == [sentence]
    assert queue.status(correct(job, time=0.9, hint=[ADDED])).not_repeated == []


def test_corrections_that_are_too_far_from_a_part_are_named_and_kept(queue, source, correct, monkeypatch):
    def part(job, start, end):
        with queue.reserve() as new:
            submit_part(queue, job, new, UploadForm(fields={"options": json.dumps({"start": start, "end": end})}))
        return correct(job, new)

    source.preview.views, source.progress.total = source.preview.views[:3], 3
    source.set_part(0, 0.25)
    monkeypatch.setattr(queue, "limits", type(queue.limits)(max_seconds=0.5))
    distant = part(correct(source, hint=[ADDED]), 0.75, 1)
    (sentence,) = queue.status(distant).not_repeated
    assert sentence.startswith("Your corrections at 0:00.00 are too far from this part")
    back = part(distant, 0, 0.25)
    assert ids_of(back, 2)[ADDED[::-1]] and queue.status(back).not_repeated == []


def test_the_switch_to_free_takes_no_new_marks(queue, source):
    with pytest.raises(RequestError, match="commercial only repeats earlier marks"):
        submit(queue, source, commercial=True, hint=[ADDED])


@pytest.mark.parametrize(
    ("new", "causes"),
    [
        (np.s_[:, :3], []),
        (np.s_[:, :0], ["missing"]),
        (np.s_[:, :6], ["unwanted"]),
        (np.s_[:, 6:], ["missing", "unwanted"]),
    ],
)
def test_the_losses_of_a_frame(new, causes):
    chosen, mask = np.uint16([[1, 1, 1, 1, OTHER, OTHER, 0, 0]]), np.zeros((1, 8), bool)
    mask[new] = True
    assert [loss.cause for loss in compare_masks(0, chosen, mask)] == causes


def test_a_sentence_names_three_times():
    (sentence,) = describe_losses(LostChoice(time, "unwanted") for time in (61.5, 1, 1, 2, 70))
    assert sentence.endswith("at 0:01.00, 0:02.00, 1:01.50 and later.")


labels = arrays(np.uint16, (3, 4), elements=st.sampled_from([0, 1, 2, 7, OTHER]))
masks = st.builds(ChosenMask.encode, st.just(0), labels, st.none() | arrays(bool, (3, 4)))


@quick
@given(labels, arrays(bool, (3, 4)))
def test_a_mask_is_stored_exactly(ids, mend):
    np.testing.assert_array_equal(ChosenMask.encode(0, ids, mend).decode((3, 4)), (ids, mend))


@quick
@given(st.dictionaries(st.integers(0, 9), masks, min_size=1))
def test_the_prompts_have_all_corrected_frames_and_all_objects(shot):
    indices = prompt_indices(shot)
    assert indices and indices >= {index for index, mask in shot.items() if mask.mend}
    assert kept_ids(shot[index] for index in indices) == kept_ids(shot.values())


@quick
@given(masks, st.sets(st.integers(1, 8)))
def test_the_objects_of_another_run_get_unused_ids(mask, used):
    ((new,),) = (shot.masks for shot in with_unused_ids([MarkedShot(0, 1, (mask,), (), ())], used))
    assert not new.kept_ids & used and [*new.objects.values()] == [*mask.objects.values()]
    assert (OTHER in new.objects) == (OTHER in mask.objects)
