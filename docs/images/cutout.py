"""Draws cutout.webp, the animation in the README, from the sample clip: `python docs/images/cutout.py [RESULTS]`.

RESULTS is a folder with the cut-outs of an earlier run. The frames were chosen by eye: look at them after new weights.
"""

import sys
import tempfile
from pathlib import Path

import numpy as np
from panels import on_color
from PIL import Image

import gsanet

FRAMES = range(0, 125, 2)
SIZE = (400, 225)
BACKGROUND = "#fac850"


def animate(cutouts: Path, target: Path) -> None:
    """Shows each frame of the clip next to its cut-out on one color."""
    frames = []
    for number, frame in enumerate(gsanet.open_clip(gsanet.sample_clip())):
        if number in FRAMES:
            with Image.open(cutouts / f"{number:05d}.png") as cutout:
                composite = on_color(cutout, BACKGROUND)
            both = [Image.fromarray(frame.image).resize(SIZE), composite.convert("RGB").resize(SIZE)]
            frames.append(Image.fromarray(np.hstack([np.asarray(image) for image in both])))
    frames[0].save(target, save_all=True, append_images=frames[1:], duration=80, loop=0, quality=45, method=6)


if __name__ == "__main__":
    target = Path(__file__).with_name("cutout.webp")
    if len(sys.argv) > 1:
        animate(Path(sys.argv[1], "cutout"), target)
    else:
        with tempfile.TemporaryDirectory() as folder:
            best = gsanet.Segmenter.from_pretrained(quality="best")
            gsanet.segment_to_folder(gsanet.sample_clip(), folder, segmenter=best, save=("cutout",))
            animate(next(Path(folder).glob("**/cutout")), target)
