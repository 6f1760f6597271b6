"""Finds real photographs with even backgrounds in DUTS. A key must do no harm there."""

from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np

from gsanet.data.mask_rules import read_mask_annotation
from gsanet.utils.masks import dilated
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize, resize_mask

_SIZE = (96, 96)

_STEP, _SHARE = 8, 0.9
"""A background is even if this share of its pixels differs by no more than this step from its neighbors."""


def even_photos(folder: Path) -> Iterator[tuple[Path, Path]]:
    """Image and label of each such photograph in a part of DUTS, by name."""
    for file in sorted((folder / "RGB").iterdir()):
        label = folder / "GT" / f"{file.stem}.png"
        steps = cv2.morphologyEx(resize(read_rgb(file), _SIZE), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).max(2)
        background = ~dilated(resize_mask(read_mask_annotation(label), _SIZE), 2)
        if background.mean() > 0.2 and np.mean(steps[background] <= _STEP) >= _SHARE:
            yield file, label
