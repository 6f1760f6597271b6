"""Draws edges.jpg: edges of cut-outs at an earlier revision, and those of this one: `python docs/images/edges.py`.

Both start from the masks of the sample clip. The places were chosen by eye.
"""

import subprocess
from pathlib import Path
from types import ModuleType

import cv2
import numpy as np
from PIL import Image

import gsanet
from gsanet.results.background import CHROMA_GREEN, composite
from gsanet.segment.matting import alpha as matting

BEFORE = "bc546ce0:src/gsanet/segment/matting/alpha.py"
"""The guided filter."""

START = 1.2
"""Time of the first mask in the clip, in seconds."""

PLACES = (
    (0, 248, 56), (0, 79, 127), (0, 278, 160), (12, 169, 29), (12, 244, 11),
    (24, 102, 85), (24, 221, 28), (36, 175, 273), (36, 169, 32), (0, 146, 247),
)  # fmt: skip
"""Number of the frame, x and y."""

SIZE, SCALE = (48, 72), 4
"""Height and width of a crop, and its enlargement."""


def main() -> None:
    """Draws three images for each place: the frame, the cut-out before, and that of this revision."""
    before = ModuleType("before")
    exec(subprocess.run(["git", "show", BEFORE], capture_output=True, check=True).stdout, vars(before))
    masks = gsanet.open_clip(gsanet.sample_clip().with_name("bunny-masks.mp4"))
    frames = list(zip(gsanet.open_clip(gsanet.sample_clip(), start=START), masks, strict=False))
    tiles = []
    for number, x, y in PLACES:
        image, probability = frames[number][0].image, frames[number][1].image[..., 0] / np.float32(255)
        cutouts = (module.cutout(image, probability > 0.5, probability, 0.5) for module in (before, matting))
        plain = np.full(image.shape, CHROMA_GREEN, np.uint8)
        images = (image, *(composite(cutout, plain) for cutout in cutouts))
        row = np.hstack([image[y : y + SIZE[0], x : x + SIZE[1]] for image in images])
        tiles.append(cv2.resize(row, None, fx=SCALE, fy=SCALE, interpolation=cv2.INTER_CUBIC))
    half = len(tiles) // 2
    sheet = Image.fromarray(np.hstack([np.vstack(tiles[:half]), np.vstack(tiles[half:])]))
    sheet.save(Path(__file__).with_name("edges.jpg"), quality=75)


if __name__ == "__main__":
    main()
