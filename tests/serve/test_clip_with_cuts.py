"""One clip with two cuts takes every way into the engine. The first and the last shot show the same object."""

import json
from fractions import Fraction

import cv2
import numpy as np
import pytest
from serve_client import preview_job
from test_corrections import correct, queue  # noqa: F401 - fixtures
from typer.testing import CliRunner

from fake_networks import FakeTracker
from gsanet import Segmenter, open_clip
from gsanet.cli.app import app
from gsanet.preview.frames import PREVIEW, decode_ids, read_mask, write_frame
from gsanet.segment.engine import pipeline
from gsanet.segment.resume_point import ResumePoint
from gsanet.serve.http.correction_jobs import submit_part
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.probe import MediaInfo
from gsanet.video import VideoWriter

pytestmark = pytest.mark.fake_networks

SIZE, SHOT = (96, 160), 6
CENTER, CORNER = (80, 48), (66, 32)
"""Pixels of the object in all frames."""

SUBJECTS, FIRST_OBJECT = [True] * 3, [True, False, True]
"""The shots with an object."""


class Credulous(FakeTracker):
    """Takes any bright object for a lost one, as the real tracker takes a stranger of the same kind."""

    def segment(self, crop, mask, clicks=(), memory=()):
        if memory and mask.max() <= 0.5:
            return (crop.rgb.min(2) > 140).astype(np.float32)
        return super().segment(crop, mask, clicks)


def square(index):
    mask = np.zeros(SIZE, bool)
    mask[26:70, 56 + index % SHOT : 100 + index % SHOT] = True
    return mask


@pytest.fixture
def clip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("fake_networks.FakeTracker", Credulous)
    noise = cv2.resize(np.random.default_rng(0).integers(0, 50, (12, 20, 3), np.uint8), SIZE[::-1])
    walls, colors = [(190, 0, 0), (0, 190, 0), (0, 0, 190)], [(240, 240, 190), (190, 190, 240), (240, 240, 190)]
    with VideoWriter(tmp_path / "clip.mp4", Fraction(12), crf=0) as writer:
        for index in range(3 * SHOT):
            wall, color = np.uint8(walls[index // SHOT]), np.uint8(colors[index // SHOT])
            writer.write(np.where(square(index)[..., None], color, wall + noise))
    cv2.imwrite("object.png", 255 * np.uint8(square(2)))
    return tmp_path / "clip.mp4"


def run(line):
    result = CliRunner().invoke(app, line.split(), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return np.stack([cv2.imread(f"out/clip/masks/{index:05d}.png", 0) > 0 for index in range(3 * SHOT)])


def by_shot(masks, pixel):
    """Whether each shot has this pixel. All its frames must agree."""
    shots = masks[:, pixel[1], pixel[0]].reshape(3, SHOT)
    assert (shots == shots[:, :1]).all(), shots
    return shots[:, 0].tolist()


def assert_that_a_correction_changes_only_its_shot(before):
    painted = before[14].copy()
    painted[70:90, 70:90] = True
    cv2.imwrite("out/clip/masks/00014.png", 255 * np.uint8(painted))
    after = run("correct out/clip")
    np.testing.assert_array_equal(after[: 2 * SHOT], before[: 2 * SHOT])
    assert (after[14] == painted).all() and by_shot(after, (80, 80)) == [False, False, True]


@pytest.mark.parametrize(
    ("options", "centers", "corners"),
    [
        ("", SUBJECTS, SUBJECTS),
        ("--online", SUBJECTS, SUBJECTS),
        ("--hint 80,48", FIRST_OBJECT, FIRST_OBJECT),
        ("--mask object.png@0.167", FIRST_OBJECT, FIRST_OBJECT),
        ("--mask object.png@1.167", FIRST_OBJECT, FIRST_OBJECT),
        ("--mask object.png@0.167 --online", FIRST_OBJECT, FIRST_OBJECT),
        ("--exclude 64,32", SUBJECTS, [False, True, True]),
        ("--exclude 66,32@0.75", SUBJECTS, [True, False, True]),
        ("--exclude 66,32@0.25 --exclude 66,32@0.75", SUBJECTS, [False, False, True]),
    ],
)
def test_each_command_knows_the_shots(clip, options, centers, corners):
    masks = run(f"segment clip.mp4 -o out --save masks --backdrop none {options}")
    summary = json.loads((clip.parent / "out/clip/summary.json").read_text())
    assert [shot["first_frame"] for shot in summary["shots"]] == ["00000", "00006", "00012"]
    assert (by_shot(masks, CENTER), by_shot(masks, CORNER)) == (centers, corners)
    assert any("shots from 0.50 s" in line for line in summary["warnings"]) == (centers == FIRST_OBJECT)
    assert_that_a_correction_changes_only_its_shot(masks)


@pytest.mark.process
@pytest.mark.fake_networks(False)
def test_the_propagation_network_follows_a_later_mask_online(clip):
    options = {"masks": {2: square(2)}, "online": True, "backdrop": "none", "refine_size": 112}
    masks = Segmenter.from_pretrained(device="cpu", **options).segment(open_clip(clip, end=0.5))
    assert masks[2:, CENTER[1], CENTER[0]].all() and len(masks) == SHOT


def test_results_that_an_earlier_release_stored_as_one_shot(clip):
    masks = run("segment clip.mp4 -o out --save masks --backdrop none --exclude 64,32")
    file = clip.parent / "out/clip/summary.json"
    summary = json.loads(file.read_text())
    one_shot = summary["shots"][-1] | {"first_frame": "00000", "start": 0}
    del summary["format"]
    file.write_text(json.dumps(summary | {"shots": [one_shot], "versions": {"gsanet": "0.4.0"}}))
    assert_that_a_correction_changes_only_its_shot(masks)
    assert json.loads(file.read_text())["shots"] == summary["shots"]


@pytest.mark.parametrize(("finished", "options"), [(18, {}), (18, {"quality": "best"}), (5, {})])
def test_a_click_on_the_page_changes_only_its_shot(clip, queue, correct, finished, options):  # noqa: F811
    media = MediaInfo(".mp4", *SIZE[::-1], 1.5)
    source = preview_job(queue.root / "a", media, total=3 * SHOT)
    source.folder.mkdir()
    results = Segmenter.from_pretrained(object="all").stream(clip.rename(source.folder / "clip.mp4"))
    with (source.folder / PREVIEW).open("wb") as file:
        source.preview.views = [write_frame(file, result, source.progress.total) for result in results][:finished]
    source.state = "done" if finished == source.progress.total else "running"
    queue.submit(source)
    job = correct(source, time=0.25, exclude=[CORNER], **options)
    masks = np.stack([decode_ids(read_mask(job.folder, view), SIZE) > 0 for view in job.preview.views])
    assert [view.shot for view in job.preview.views] == [index // SHOT for index in range(3 * SHOT)]
    assert by_shot(masks, CENTER) == SUBJECTS
    assert not masks[3][CORNER[::-1]] and masks[SHOT:, CORNER[1], CORNER[0]].all()


@pytest.mark.parametrize("is_corrected", [False, True])
def test_a_wider_part_on_the_page_finds_the_shots_on_both_sides(clip, queue, correct, is_corrected):  # noqa: F811
    media, options = MediaInfo(".mp4", *SIZE[::-1], 1.5), {"start": 0.6, "end": 0.8, "backdrop": "none"}
    source = preview_job(queue.root / "a", media, options=options)
    source.folder.mkdir()
    clip.rename(source.folder / "clip.mp4")
    correct(None, source)
    if is_corrected:
        source = correct(source, time=0.75, exclude=[CORNER])
    with queue.reserve() as job:
        submit_part(queue, source, job, UploadForm())
    masks = np.stack([decode_ids(read_mask(job.folder, view), SIZE) > 0 for view in correct(source, job).preview.views])
    assert [view.shot for view in job.preview.views] == [index // SHOT for index in range(3 * SHOT)]
    assert (by_shot(masks, CENTER), by_shot(masks, CORNER)) == (SUBJECTS, [True, not is_corrected, True])


@pytest.mark.parametrize("stop", [3, 9])
@pytest.mark.parametrize(
    "options",
    [{"object": "all"}, {"object": 1}, {"hint": CENTER}, {"masks": {4: square(4)}}],
    ids=["all", "id", "hint", "mask"],
)
def test_a_stopped_run_keeps_its_objects_and_segments_only_the_rest(clip, monkeypatch, options, stop):
    segmenter, starts, read = Segmenter.from_pretrained(backdrop="none", **options), [], pipeline.frames_from
    *_, last = finished = (whole := [*segmenter.stream(clip)])[: stop + 1]
    views = {item.id: result for result in finished for item in result.objects if item.picked}
    resume = ResumePoint(last, views, max(item.id for result in finished for item in result.objects))
    monkeypatch.setattr(pipeline, "frames_from", lambda *where: starts.append(next(read(*where)).name) or read(*where))
    for new, old in zip(segmenter.stream(clip, resume=resume), whole[stop + 1 :], strict=True):
        assert (new.index, new.time, new.shot) == (old.index, old.time, old.shot)
        assert new.ids[CENTER[::-1]] == old.ids[CENTER[::-1]]
    assert min(starts) == last.name
