"""A data folder with optical flow, as a released revision prepares it.

Run it with the source of that release, and never edit what it wrote:

    PYTHONPATH=RELEASE/src python tests/released/make_prepared.py tests/released/REVISION/data
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import cv2
import numpy as np

CLIPS = {"left": -4, "right": 4}
"""Pixels that the square of each clip moves in a frame."""

FRAMES = 3


def square(clip: str, frame: int) -> np.ndarray:
    """The mask of a frame."""
    mask, left = np.zeros((64, 64), bool), 20 + CLIPS[clip] * frame
    mask[20:44, left : left + 24] = True
    return mask


def main(out: Path) -> None:
    """Store the dataset ``mine`` in *out*."""
    with tempfile.TemporaryDirectory() as place:
        os.chdir(place)
        for clip in CLIPS:
            for frame in range(FRAMES):
                mask = square(clip, frame).astype(np.uint8)
                for kind, pixels in (("images", np.dstack([40 + 160 * mask] * 3)), ("masks", 255 * mask)):
                    Path("clips", clip, kind).mkdir(parents=True, exist_ok=True)
                    cv2.imwrite(f"clips/{clip}/{kind}/{frame:05d}.png", pixels)
        for command in ("prepare folder clips -o data --name mine", "flow data/mine --method dis-fast"):
            subprocess.run([sys.executable, "-m", "gsanet", *command.split()], check=True)
        shutil.copytree("data", out)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
