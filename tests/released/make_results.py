"""Write the result folders of one release, for ``test_results.py``. Run once a release, and never edit what it wrote.

With the sources of the release: ``PYTHONPATH=src:tests python make_results.py FOLDER``
"""

from __future__ import annotations

import os
import subprocess
import sys
from fractions import Fraction
from pathlib import Path

import torch
from PIL import Image

from gsanet.model_files.checkpoint import save_model
from gsanet.video import VideoWriter
from tiny import moving_square

COMMANDS = {
    "default": ["a.mp4"],
    "best": ["a.mp4", "--quality", "best"],
    "options": ["a.mp4", "--size", "64", "--flow", "dis-fast", "--flow-size", "96", "--online", "--no-smooth"],
    "images": ["frame_1.png", "frame_2.png"],
    "folder": ["photos"],
}
"""Output folder -> what is typed after ``gsanet segment``."""


def main(folder: Path) -> None:
    """Make clips and miniature weights, and segment the clips."""
    import conftest  # of the release

    folder.mkdir(parents=True)
    os.chdir(folder)
    frames = moving_square(4, 64, 96)
    for name in ("a.mp4", "b.mp4"):
        with VideoWriter(Path(name), Fraction(12)) as writer:
            for frame in frames if name == "a.mp4" else frames[::-1]:
                writer.write(frame)
    Path("photos").mkdir()
    for i in (0, 1):
        Image.fromarray(frames[i]).save(f"frame_{i + 1}.png")
        exif = Image.Exif()
        exif.get_ifd(0x8769)[0x9003] = f"2024:07:01 12:0{i}:00"  # DateTimeOriginal
        Image.fromarray(frames[i]).save(f"photos/IMG_000{i + 1}.jpg", exif=exif)
    model = conftest.tiny_model
    model = getattr(model, "__wrapped__", None) or model.__pytest_wrapped__.obj
    save_model(model(), Path("tiny.safetensors"), dtype=torch.float16)
    for out, words in COMMANDS.items():
        command = [sys.executable, "-m", "gsanet", "segment", *words, "-o", out, "--save", "masks"]
        subprocess.run([*command, "--model", "tiny.safetensors", "--device", "cpu"], check=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]).absolute())
