"""Write result folders of one release with its bundled weights, for ``test_cutouts.py``. Never edit what it wrote.

With the sources of the release: ``PYTHONPATH=src python make_cutouts.py FOLDER``
"""

import json
import os
import subprocess
import sys
from fractions import Fraction
from pathlib import Path

import cv2

from gsanet import open_clip, sample_clip
from gsanet.video import VideoWriter

COMMANDS = {
    "objects": "--save masks,ids,exr,coco --object all",
    "composite": "--save masks,composite --background blur",
    "cropped": "--save masks,cutout,matte --crop --grow -1 --feather 2",
    "inverted": "--save masks,matte,composite --invert --grow 4 --background blur",
    "sticker": "--save masks,cutout --aspect 1:1 --outline white --outline-width 3 --matting none",
    "free": "--save masks,matte --model free --quality balanced",
}
"""Output folder -> its options. A release skips those with options that it lacks."""


def arguments(out: str) -> list[str]:
    """What is typed after ``gsanet`` for one of the folders."""
    return ["segment", "rabbit.mp4", "-o", out, "--quality", "fast", *COMMANDS[out].split()]


def write_rabbit(path: Path) -> None:
    """Three frames of the bundled clip, with 160x90 pixels."""
    with VideoWriter(path, Fraction(25)) as writer:
        for frame in open_clip(sample_clip(), start=1.6, end=1.72):
            writer.write(cv2.resize(frame.image, (160, 90), interpolation=cv2.INTER_AREA))


def main(folder: Path) -> None:
    """Make the clip, and segment it."""
    folder.mkdir(parents=True)
    os.chdir(folder)
    write_rabbit(Path("rabbit.mp4"))
    gsanet = [sys.executable, "-m", "gsanet"]
    known = subprocess.run([*gsanet, "segment", "--help"], check=True, capture_output=True, text=True).stdout
    for out, options in COMMANDS.items():
        if all(word in known for word in options.split() if word.startswith("--")):
            subprocess.run([*gsanet, *arguments(out)], check=True)
    for file in Path().glob("*/*/summary.json"):  # other machines have other folders
        file.write_text(file.read_text().replace(json.dumps(str(folder))[1:-1], "/released"))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
