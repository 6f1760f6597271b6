"""The add-on in the real Blender."""

import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

HERE = Path(__file__).parent


@pytest.mark.slow
@pytest.mark.skipif(sys.version_info[:2] != (3, 11), reason="bpy 5.0 needs Python 3.11")
def test_the_matte_fits_a_trimmed_and_scaled_strip_of_another_frame_rate(install, red_disk, tmp_path):
    python = install("bpy==5.0.1", "libgl1", "libsm6", "libxi6", "libxfixes3", "libxrender1", "libxkbcommon0")
    addon, program = (
        HERE.parents[1] / "integrations/blender/gsanet_blender.py",
        Path(sys.executable).with_name("gsanet"),
    )
    environment = os.environ | {"BLENDER_USER_RESOURCES": str(tmp_path)}
    subprocess.run([python, HERE / "in_blender.py", addon, program], cwd=tmp_path, env=environment, check=True)
    for frame, source in zip(range(104, 109), (4, 5, 6, 8, 9), strict=True):
        image = np.asarray(Image.open(tmp_path / f"frame{frame}.png"))
        opaque = image[..., 3] > 127
        assert opaque.sum() == pytest.approx(np.pi * 61**2, rel=0.05) and np.mean(image[opaque, 1] > 150) < 0.02
        assert np.nonzero(opaque)[1].mean() == pytest.approx(2 * (60 + 12 * source), abs=2)
