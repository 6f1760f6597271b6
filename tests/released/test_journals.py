"""A run that an earlier release has stopped continues."""

import shutil
from pathlib import Path

import numpy as np
import pytest

from gsanet import Segmenter, segment_to_folder
from gsanet.results.resume.journal import all_records
from gsanet.video.images.io import read_mask

pytestmark = pytest.mark.fake_networks


@pytest.mark.parametrize("release", ["c9621f02"])
def test_the_finished_frames_are_used(release, tmp_path):
    out = shutil.copytree(Path(__file__).with_name(release) / "journal", tmp_path / "out")
    folder = segment_to_folder(out / "rabbit.mp4", out, save="masks", existing="resume")
    assert "continues a stopped run" in (folder / "summary.json").read_text()
    assert len([*folder.glob("masks/*")]) == 3 and not (out / ".rabbit.resume").exists()


@pytest.mark.process
def test_a_run_of_free_keeps_its_masks_and_continues_with_new_weights(tmp_path, monkeypatch):
    out = shutil.copytree(Path(__file__).with_name("65e2c66a") / "journal", tmp_path / "out")
    with (out / ".rabbit.resume").open("rb") as journal:
        finished = [record.result().mask for record in all_records(journal)]
    segmenter = Segmenter.from_pretrained("free")
    monkeypatch.setattr(segmenter.runtime, "weights", "retrained")
    folder = segment_to_folder(out / "rabbit.mp4", out, segmenter=segmenter, save="masks")
    assert f"continues a stopped run after {len(finished)} of 3" in (folder / "summary.json").read_text()
    masks = [*map(read_mask, sorted(folder.glob("masks/*")))]
    assert len(masks) == 3 and finished[0].any() and np.array_equal(masks[: len(finished)], finished)
