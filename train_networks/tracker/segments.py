"""Segments of the background, such as a wall, a road or a branch. The labels have only things, but users click on all.

SAM 2.1 finds them in the stored views, so they are model-labelled.
"""

from functools import cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.segment.backdrop.surface import border_of
from gsanet.utils.masks import distance_to, random_pixel
from gsanet.video.images.io import Mask
from train_networks.precision import mixed_precision
from train_networks.views import StoredViews

if TYPE_CHECKING:
    from train_networks.labels.sam import Sam

POINTS = 6
"""Prompts in a view, at most."""

MIN_AREA, MAX_AREA = 0.004, 0.4
"""Of a segment, relative to its view."""

MIN_FREE = 0.85
"""Share of a segment that lies on no thing and no other segment."""


class Segments(NamedTuple):
    """Those in the first view of a clip, which is a whole frame."""

    masks: NDArray[np.bool_]
    """(K,H,W). K may be 0."""


def find_segments(rng: Generator, stored: StoredViews) -> Segments:
    """The largest certain mask at each of some random points in the background of the first view."""
    view, sam = stored.view(0), load_sam()
    sam.set_image(view.rgb)
    free, untried = view.ids == 0, view.ids == 0
    masks: list[Mask] = []
    for _ in range(POINTS):
        if untried.mean() < MIN_AREA:
            break
        depth = distance_to(~untried | border_of(free.shape))
        row, column = random_pixel(rng, depth >= 0.2 * depth.max())
        with mixed_precision():
            candidates = sam.masks_at(np.array([column / free.shape[1], row / free.shape[0]]))
        fitting = [own for own in candidates if MIN_AREA <= own.mean() <= MAX_AREA and free[own].mean() >= MIN_FREE]
        if fitting:
            masks.append(max(fitting, key=np.count_nonzero) & free)
            free = free & ~masks[-1]
        untried &= free
        untried[row, column] = False
    return Segments(np.array(masks, bool).reshape(-1, *free.shape))


@cache
def load_sam() -> Sam:
    """SAM 2.1. Only this part of a run needs ``transformers``."""
    from train_networks.labels.sam import Sam

    return Sam()
