"""Encodes the views of all labelled images once, because the encoder is frozen."""

from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

import numpy as np
import torch

from bundled_weights.things.images import LabelledImage
from bundled_weights.things.views import draw_views
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.mask_network import FULL_FRAME
from gsanet.utils.files import atomic_write
from gsanet.video.resize import resize

CELL = 7
"""Side of a cell of the masks, in pixels: half a patch."""

MAX_THINGS, MIN_CELLS = 12, 2
"""Of a view. Further things and smaller ones do not count."""

VALIDATION = "validation.pt"

Sample = dict[str, torch.Tensor]
"""``features`` (h,w,2C), ``masks`` (K,2h,2w) and ``ignored`` (2h,2w) in uint8, ``kinds`` and ``prominent`` (K,)."""

DrawViews = Callable[[np.random.Generator, LabelledImage, Sequence[LabelledImage]], Iterable[LabelledImage]]


def encode(view: LabelledImage) -> Sample:
    """The features of a view, and its masks in cells."""
    height, width = view.rgb.shape[:2]
    cells = (height // CELL, width // CELL)
    things = sorted(view.things, key=lambda thing: -thing.mask.sum())
    count = min(MAX_THINGS, sum(thing.mask.sum() >= MIN_CELLS * CELL**2 for thing in things))
    ignored = np.any([view.ignored, *(thing.mask for thing in things[count:])], axis=0)
    masks = np.array([resize(thing.mask * np.uint8(255), cells) for thing in things[:count]], np.uint8)
    crop = load_mask_network(device="cpu").encode(view.rgb, FULL_FRAME, round((height * width) ** 0.5))
    return {
        "features": torch.from_numpy(crop.features).half(),
        "masks": torch.from_numpy(masks.reshape(count, *cells)),
        "ignored": torch.from_numpy(resize(ignored * np.uint8(255), cells)),
        "kinds": torch.tensor([thing.kind for thing in things[:count]], dtype=torch.long),
        "prominent": torch.tensor([thing.prominent for thing in things[:count]], dtype=torch.float),
    }


def write_views(file: Path, seed: int, images: Iterable[LabelledImage], draw: DrawViews = draw_views) -> None:
    """Encodes the views that *draw* gives for the *images*, unless the file exists."""
    if not file.exists():
        rng, images = np.random.default_rng(seed), [*images]
        samples = [encode(view) for image in images for view in draw(rng, image, images)]
        with atomic_write(file, parents=True) as temporary:
            torch.save(samples, temporary)
