"""``gsanet live`` in the real OBS."""

import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from PIL import Image


@pytest.mark.slow
def test_a_media_source_shows_true_alpha(install, red_disk, tmp_path):
    python = install("obsws-python==1.8.0", "obs-studio", "obs-plugins", "libgl1-mesa-dri", "xvfb", "xauth", "iproute2")
    script = [python, Path(__file__).with_name("in_obs.py"), Path(sys.executable).with_name("gsanet"), red_disk]
    subprocess.run(["xvfb-run", "-a", "unshare", "--map-root-user", "--net", *script], cwd=tmp_path, check=True)
    image = np.asarray(Image.open(tmp_path / "obs.png"))[:180, :320, :3]
    assert (image[..., 0] > 100).sum() == pytest.approx(np.pi * 30.5**2, rel=0.1)
    assert (image == (0, 0, 255)).all(2).mean() > 0.9
