"""``gsanet live`` in the real OBS."""

import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

CLOCK = """
import time
import numpy as np
from gsanet.live.stream import LiveImage, serve_frames
from gsanet.utils.latest import LatestValue

with serve_frames(frames := LatestValue(), 30, 0) as address:
    print(address, flush=True)
    while True:
        time.sleep(1 / 30)
        now = time.monotonic()
        color = (int(now * 1000) % 2**24).to_bytes(3, "big")
        frames.put(LiveImage(np.frombuffer(color * 360 * 640, np.uint8).reshape(360, 640, 3), now))
"""
"""Serves frames whose color is the time in milliseconds."""


@pytest.fixture
def in_obs(install, tmp_path):
    python = install("obsws-python==1.8.0", "obs-studio", "obs-plugins", "libgl1-mesa-dri", "xvfb", "xauth", "iproute2")
    command = ["xvfb-run", "-a", "unshare", "--map-root-user", "--net", python, Path(__file__).with_name("in_obs.py")]
    return lambda *arguments: subprocess.run([*command, *arguments], cwd=tmp_path, check=True)


@pytest.mark.slow
def test_a_switch_of_scenes_leaves_no_delay(in_obs, tmp_path):
    in_obs("delay", sys.executable, "-c", CLOCK)
    shown = {int(file.stem): int.from_bytes(Image.open(file).tobytes()[:3], "big") for file in tmp_path.glob("*.png")}
    delays = [now % 2**24 - painted for now, painted in shown.items()]
    assert np.median(np.abs(delays)) < 700  # milliseconds; a gap that is played out gives over 2000


@pytest.mark.slow
def test_a_media_source_shows_true_alpha(in_obs, red_disk, tmp_path):
    in_obs("alpha", Path(sys.executable).with_name("gsanet"), "live", red_disk, "--backdrop", "white")
    image = np.asarray(Image.open(tmp_path / "obs.png"))[:180, :320, :3]
    assert (image[..., 0] > 100).sum() == pytest.approx(np.pi * 30.5**2, rel=0.1)
    assert (image == (0, 0, 255)).all(2).mean() > 0.9
