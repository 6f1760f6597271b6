"""Draws the images of wrong-mask.md from the sample clip: `python docs/images/wrong.py [RESULTS]`.

RESULTS is a folder with the results of an earlier run. The frames were chosen by eye: look at them after new weights.
"""

import subprocess
import sys
import tempfile
from pathlib import Path

import cv2
import numpy as np

import gsanet
from gsanet.segment.matting.overlay import overlay

END = ("--start", "4.2")
"""The part of the clip in which `fast` cuts into an ear."""
STANDING = ("--start", "2", "--duration", "0.2")
HEAD, LEFT = (slice(30, 150), slice(130, 330)), (slice(60, 320), slice(0, 400))
STONE = (slice(175, 295), slice(0, 180))


def segment(folder: Path, name: str, *options: str) -> None:
    """Segments a part of the sample clip, if *folder* does not have it yet."""
    if not (folder / name).exists():
        command = [sys.executable, "-m", "gsanet", "segment", str(gsanet.sample_clip()), "-o", str(folder / name)]
        subprocess.run([*command, *options], check=True)


def draw(folder: Path, target: str, names: tuple[str, str], index: int, part: tuple[slice, slice]) -> None:
    """Writes the same part of a frame with the masks of two results."""
    image = next(frame.image for frame in gsanet.open_clip(gsanet.sample_clip()) if frame.index == index)
    shown = []
    for name in names:
        (file,) = (folder / name).glob(f"*/masks/{index:05d}.png")
        drawn = overlay(image, cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) > 0)[part]
        shown.append(cv2.resize(drawn, (320, 320 * drawn.shape[0] // drawn.shape[1]), interpolation=cv2.INTER_CUBIC))
    both = np.hstack([shown[0], np.full_like(shown[0][:, :8], 255), shown[1]])
    cv2.imwrite(str(Path(__file__).with_name(target)), both[..., ::-1], [cv2.IMWRITE_JPEG_QUALITY, 85])


def main(folder: Path) -> None:
    """Segments what is missing in *folder*, and draws all images."""
    segment(folder, "fast", "--quality", "fast", *END)
    segment(folder, "best", "--quality", "best", *END)
    segment(folder, "default", *STANDING)
    segment(folder, "hint", "--hint", "80,255@2", *STANDING)
    segment(folder, "click", "--hint", "80,255@2", "--exclude", "116,205@2", *STANDING)
    draw(folder, "wrong-preset.jpg", ("fast", "best"), 124, HEAD)
    draw(folder, "wrong-hint.jpg", ("default", "hint"), 50, LEFT)
    draw(folder, "wrong-click.jpg", ("hint", "click"), 50, STONE)


if __name__ == "__main__":
    if len(sys.argv) > 1:
        main(Path(sys.argv[1]))
    else:
        with tempfile.TemporaryDirectory() as temporary:
            main(Path(temporary))
