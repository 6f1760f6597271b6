"""Corrections of a preview by the strokes of a brush."""

# ruff: noqa: F811 - the tests take imported fixtures

import json
from io import BytesIO

import numpy as np
import pytest
from PIL import Image
from serve_client import post, wait_for_job
from test_corrections import ADDED, SMALL, SQUARE, ClickNetwork, correct, queue, shown, source, submit  # noqa: F401 - fixtures

from gsanet.preview.correct.request import MASKS
from gsanet.preview.frames import decode_ids, read_mask
from gsanet.results.correct.corrected_masks import read_corrected
from gsanet.results.correct.marks import corrected_ids
from gsanet.results.correct.options import Correction, Mark, Stroke
from gsanet.results.correct.strokes import paint
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.serve.jobs.job import ServedJob
from gsanet.utils.errors import GsanetError

pytestmark = pytest.mark.fake_networks

SIZE = (64, 96)


def stroke(*points, width=12, keep=True):
    return {"points": points, "width": width, "keep": keep}


def covered(*points, width=12):
    return paint(np.zeros(SIZE, bool), Mark(points, width))


def ids_of(job, index):
    return decode_ids(read_mask(job.folder, job.preview.views[index]), SIZE)


@pytest.mark.parametrize("width", [1, 2, 5, 12, 31])
@pytest.mark.parametrize("end", [30.5, 60.5])
def test_a_stroke_covers_the_pixels_near_its_line(width, end):
    y, x = np.indices(SIZE) + 0.5
    distance = np.hypot(x - x.clip(30.5, end), y - 30.5)
    mask = covered((30.5, 30.5), (end, 30.5), width=width)
    assert mask[distance <= width / 2 - 0.5].all() and not mask[distance > width / 2 + 0.5].any()


def test_a_stroke_joins_the_object_that_it_touches_and_covers_earlier_ones(source):
    strokes = Stroke((SQUARE, (80, 30)), 8), Stroke((ADDED,), 8), Stroke(((80, 30),), 4, keep=False)
    frame = FrameFeatures(None, np.zeros((*SIZE, 3), np.uint8))
    ids = corrected_ids(frame, ids_of(source, 0), Correction(strokes=strokes))
    assert (ids[30, 70], ids[ADDED[::-1]], ids[30, 80]) == (3, 5, 0)
    assert corrected_ids(frame, ids_of(source, 0), Correction(strokes=strokes, object=4))[ADDED[::-1]] == 4


def test_strokes_hold_exactly_and_are_followed(source, correct):
    more = [{"time": 0.75, "strokes": [stroke(SQUARE, keep=False)]}]
    job = correct(source, time=0.25, strokes=[stroke(ADDED)], more=more)
    assert shown(job) == {ADDED, SMALL}
    assert ids_of(job, 3)[covered(ADDED)].all() and not ids_of(job, 9)[covered(SQUARE)].any()
    assert ServedJob.load(job.folder).preview.corrections == job.preview.corrections


def test_a_stroke_holds_after_a_correction_of_another_frame_and_in_a_better_run(source, correct):
    first = correct(source, time=0.25, strokes=[stroke(SQUARE, keep=False)])
    second = correct(first, time=0.75, strokes=[stroke(SQUARE, width=16)])
    for job in (second, correct(second, quality="best")):
        assert not ids_of(job, 3)[covered(SQUARE)].any() and ids_of(job, 9)[covered(SQUARE)].all()


def test_a_stroke_holds_after_frames_were_added_before_it(source, correct):
    job = correct(source, time=0.25, strokes=[stroke(SQUARE, keep=False)])
    job.preview.corrections, job.preview.masks_start = [(1, job.preview.corrections[0][1])], job.preview.views[2].time
    np.savez(job.folder / MASKS, [1], ids_of(job, 3))
    later = correct(job, time=0.75, strokes=[stroke(SQUARE, width=16)])
    assert not ids_of(later, 3)[covered(SQUARE)].any()


@pytest.mark.process
@pytest.mark.parametrize("quality", ["fast", "balanced"])
def test_thin_strokes_hold_in_the_alpha_of_a_download(client, rabbit, quality):
    def run(job, route, **options):
        answer = client.post(f"/v1/jobs/{job['id']}/{route}", files={"options": (None, json.dumps(options))})
        return wait_for_job(client, answer.json()["id"])

    job = wait_for_job(client, post(client, rabbit, {"quality": quality}, preview=(None, "true")).json()["id"])
    kept, removed = job["height"] // 3, job["height"] // 2
    strokes = [stroke((0, row), (job["width"], row), width=3, keep=row == kept) for row in (kept, removed)]
    export = run(run(job, "corrections", time=0.04, strokes=strokes), "exports", format="png", start=0.04)
    alpha = np.asarray(Image.open(BytesIO(client.get(export["results"][0]["url"]).content)))[..., 3]
    assert (alpha[kept] == 255).all() and not alpha[removed].any()


def test_only_a_click_on_a_stroke_changes_its_pixels(source, correct):
    job = correct(source, time=0.25, strokes=[stroke(SQUARE, width=4)])
    beside = ids_of(correct(job, time=0.25, exclude=[(48, 30)]), 3)
    assert beside[covered(SQUARE, width=4)].all() and not beside[30, 48]
    assert not ids_of(correct(job, time=0.25, exclude=[SQUARE]), 3)[SQUARE[::-1]]


@pytest.mark.parametrize("removal", [{"objects": [3]}, {"exclude": [SMALL]}])
def test_a_removed_object_takes_its_strokes_with_it(source, correct, removal):
    job = correct(source, time=0.25, strokes=[stroke(SMALL, width=6)])
    assert shown(correct(job, time=0.75, **removal)) == {SQUARE}


@pytest.mark.parametrize("time", [0.25, 0.75], ids=["same frame", "other frame"])
@pytest.mark.parametrize("click", [{"hint": [(70, 22)]}, {"marks": [{"points": [(70, 22)]}]}], ids=["hint", "marks"])
def test_a_stroke_cuts_no_hole_into_a_thing_that_is_added_later(source, correct, monkeypatch, time, click):
    bed = np.zeros(SIZE, np.float32)
    bed[18:44, 62:90] = 1
    monkeypatch.setattr(ClickNetwork, "detect", lambda *_: [Detection(bed, Kind.OTHER, 0.9, 0)])
    erased = correct(source, time=0.25, marks=[stroke((52, 34), (80, 34), width=6, keep=False)])
    ids = ids_of(correct(erased, time=time, whole=True, **click), 3)
    assert (ids[32:36, 66:84] == 5).all() and not ids[33:35, 52:59].any()


def test_a_thin_removed_part_is_followed_as_a_distractor(source, correct):
    """Otherwise, a shadow grows back."""
    job = correct(source, strokes=[stroke((30, 20.5), (70, 20.5), width=1, keep=False)])
    mask = read_corrected(job.folder / MASKS)[0].ids
    assert (mask[20, 30:60] == OTHER).all() and np.count_nonzero(mask == OTHER) == 30


def test_a_click_removes_the_part_that_a_stroke_cuts_off(source, correct):
    job = correct(source, strokes=[stroke((50, 10), (50, 50), width=3, keep=False)], exclude=[(56, 30)])
    assert not ids_of(job, 0)[:, 50:].any() and ids_of(job, 0)[20:40, 30:48].all()


@pytest.mark.parametrize(
    ("strokes", "message"),
    [
        ([stroke()], r"strokes\[0\].points should have at least 1 item"),
        ([stroke(ADDED, width=1e9)], "width should be less than or equal to 4000"),
        ([stroke(ADDED, (900, 10))], "900,10 is outside the frame"),
        ([stroke(*[ADDED] * 2501)] * 2, "strokes must hold at most 5000 points"),
        ([stroke(ADDED) | {"kep": False}], "did you mean keep"),
    ],
)
def test_wrong_strokes(queue, source, strokes, message):
    with pytest.raises(GsanetError, match=message):
        submit(queue, source, strokes=strokes)


def test_a_stroke_overrules_the_tracker_also_in_a_better_run(source, correct, monkeypatch):
    def with_hole(*arguments, **options):
        for result in follow_objects(*arguments, **options):
            ids = result.ids * ~covered(SQUARE, width=8) if result.index else result.ids
            yield result.copy_with(ids=ids, probability=(ids > 0).astype(np.float32))

    with_holes = correct(source, strokes=[stroke(SQUARE, keep=False)])
    for module in ("results.correct.directions", "preview.correct.new_run"):
        monkeypatch.setattr(f"gsanet.{module}.follow_objects", with_hole)
    job = correct(with_holes, marks=[stroke(SQUARE, width=14)])
    assert shown(job) == shown(correct(job, quality="best")) == {SQUARE, SMALL}


def test_separate_strokes_form_one_new_object(source, correct):
    ids = ids_of(correct(source, strokes=[stroke(ADDED), stroke((80, 50))]), 0)
    assert ids[ADDED[::-1]] == ids[50, 80] == 5
