"""A run that an earlier release has stopped continues."""

import shutil
from pathlib import Path

import pytest

from gsanet import segment_to_folder

pytestmark = pytest.mark.fake_networks


@pytest.mark.parametrize("release", ["c9621f02"])
def test_the_finished_frames_are_used(release, tmp_path):
    out = shutil.copytree(Path(__file__).with_name(release) / "journal", tmp_path / "out")
    folder = segment_to_folder(out / "rabbit.mp4", out, save="masks", existing="resume")
    assert "continues a stopped run" in (folder / "summary.json").read_text()
    assert len([*folder.glob("masks/*")]) == 3 and not (out / ".rabbit.resume").exists()
