"""The add-on in the real Blender."""

import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from hosts.blender_inputs import ADDON, write_clip, write_program

pytestmark = pytest.mark.slow


@pytest.fixture
def blender(install, tmp_path):
    python = install("bpy==5.3.1", "libgl1", "libsm6", "libxi6", "libxfixes3", "libxrender1", "libxkbcommon0")

    def run(script, program):
        environment = os.environ | {"BLENDER_USER_RESOURCES": str(tmp_path)}
        command = [python, Path(__file__).with_name(script), ADDON, program]
        subprocess.run(command, cwd=tmp_path, env=environment, check=True)

    return run


def test_the_matte_fits_for_each_timing_and_placement(blender, tmp_path, capfd):
    write_clip(tmp_path / "even.mp4", 15360, [512] * 7)
    write_clip(tmp_path / "uneven.mov", 600, [21, 23, 19, 20, 21] * 3)
    write_clip(tmp_path / "uneven.mp4", 90000, [3020, 3100, 2890, 2990] * 4)
    write_clip(tmp_path / "uneven.mkv", 1000, [33, 34, 40, 30, 30] * 3)
    write_clip(tmp_path / "pause.mp4", 15360, [512] * 4 + [10240] + [512] * 8)
    blender("blender_edits.py", write_program(tmp_path))
    assert "Traceback" not in capfd.readouterr().err  # Blender only prints the errors of handlers
    files = [file for file in sorted(tmp_path.glob("*/*.png")) if file.parent.name != "original"]
    assert len(files) == 84
    for file in files:
        image = np.asarray(Image.open(file))
        opaque = image[..., 3] > 127
        # The matte of a neighboring frame shows 16 % of white.
        assert opaque.sum() == pytest.approx(np.pi * 16**2, rel=0.03) and np.mean(image[opaque, 1] > 150) < 0.02, file


def test_the_matte_fits_a_trimmed_and_scaled_strip_of_another_frame_rate(blender, red_disk, tmp_path):
    blender("in_blender.py", Path(sys.executable).with_name("gsanet"))
    for frame, source in zip(range(104, 109), (4, 5, 6, 8, 9), strict=True):
        image = np.asarray(Image.open(tmp_path / f"frame{frame}.png"))
        opaque = image[..., 3] > 127
        assert opaque.sum() == pytest.approx(np.pi * 61**2, rel=0.05) and np.mean(image[opaque, 1] > 150) < 0.02
        assert np.nonzero(opaque)[1].mean() == pytest.approx(2 * (60 + 12 * source), abs=2)
