"""Tests in real host programs, which they install."""

import fcntl
import subprocess
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest

from gsanet.video import VideoWriter

ROOT = Path(__file__).parents[2]


@pytest.fixture
def install():
    def install(requirement, *debian_packages):
        """Returns a Python with the *requirement*. bpy needs another Python and another NumPy than gsanet."""
        folder = ROOT / "build" / "hosts"
        folder.parent.mkdir(exist_ok=True)
        with folder.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # other workers of pytest install at the same time
            subprocess.run([ROOT / ".ci" / "debian-packages", *debian_packages], check=True)
            if not folder.exists():
                create = ["micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--prefix", folder]
                subprocess.run([*create, "python=3.13", "pip"], check=True)
            subprocess.run([folder / "bin" / "python", "-m", "pip", "install", "--quiet", requirement], check=True)
        return folder / "bin" / "python"

    return install


@pytest.fixture
def red_disk(tmp_path):
    """A clip of 30 frames a second. The disk has a radius of 30, and moves 12 pixels in each frame."""
    with VideoWriter(tmp_path / "clip.mp4", Fraction(30)) as writer:
        for index in range(16):
            white = np.full((180, 320, 3), 255, np.uint8)
            writer.write(cv2.circle(white, (60 + 12 * index, 90), 30, (200, 30, 30), -1, cv2.LINE_AA))
    return tmp_path / "clip.mp4"
