"""Ground truth in panels."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from gsanet.results.clip_folder import segment_clip
from gsanet.results.render.ground_truth import open_ground_truth
from gsanet.results.resume.clip_jobs import ClipJob, plan_clips, skip_finished
from gsanet.results.resume.settings import result_settings
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb, write_mask
from gsanet.video.inputs.clip_spec import parse_clip
from summaries import summary_with

pytestmark = pytest.mark.fake_networks


def mask(column):
    values = np.zeros((64, 96), bool)
    values[10:30, column : column + 20] = True
    return values


@pytest.mark.parametrize("subfolder", ["", "GT", "tiny", "tiny/GT"])
@pytest.mark.parametrize("name", ["00003", "tiny_00003"])
def test_masks_are_found_by_the_names_of_frames(subfolder, name, tmp_path):
    (tmp_path / subfolder).mkdir(parents=True, exist_ok=True)
    write_mask(tmp_path / subfolder / f"{name}.png", mask(3))
    truth = open_ground_truth(tmp_path, "tiny")
    actual = truth("00003")
    assert actual is not None and (actual == mask(3)).all()
    assert truth("00004") is None


def test_missing_ground_truth_is_an_error(tmp_path):
    with pytest.raises(GsanetError, match=r"no ground-truth masks for tiny: looked in .*GT"):
        open_ground_truth(tmp_path, "tiny")


def test_panels_show_the_ground_truth(segmenter, short_clip, tmp_path):
    (tmp_path / "truth").mkdir()
    write_mask(tmp_path / "truth" / "00003.png", mask(5))  # many datasets annotate only some frames
    panels = []
    for out, truth in (("plain", None), ("true", tmp_path / "truth")):
        (plan,) = plan_clips([short_clip], tmp_path / out)
        segment_clip(segmenter, plan, save=["panel", "panel_video"], truth=truth)
        panels.append(read_rgb(tmp_path / out / "tiny" / "panel" / "00003.png"))
    plain, with_truth = panels
    assert with_truth.shape[0] == plain.shape[0] and with_truth.shape[1] > plain.shape[1]
    added = with_truth[:, plain.shape[1] :]
    white = (added[: added.shape[0] // 2] == 255).all(-1).mean()
    assert 0.05 < white < 0.5  # the caption and the object


def test_resume_notices_changed_ground_truth(segmenter, tmp_path):
    clip = parse_clip("tiny.mp4")

    def is_finished(previous_truth, save="panel"):
        job = ClipJob(clip, Path("out/tiny"))
        settings = result_settings(segmenter, job.source, job.time_range, ["panel"], "blur", job.edits, previous_truth)
        job = replace(job, previous_summary=summary_with(**dict(settings), saved=["masks", "panel"]))
        return skip_finished([job], segmenter, [save], truth=tmp_path)[0].finished

    write_mask(tmp_path / "00005.png", mask(5))
    assert is_finished(tmp_path)
    with pytest.raises(GsanetError, match=r"made with other settings \(truth_hash none there, "):
        is_finished(None)
    assert is_finished(None, "masks")
