"""Segments of the background, such as a wall, and parts of things, such as a shirt or one dog of a pack.

The labels have only whole things, but users click on all. SAM 2.1 finds the segments, so they are model-labelled.
"""

from functools import cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from bundled_weights.labels.photographs import with_belongings
from bundled_weights.precision import mixed_precision
from bundled_weights.views import StoredViews
from gsanet.data.mask_errors import random_pixel
from gsanet.segment.backdrop.things import border_of
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

if TYPE_CHECKING:
    from bundled_weights.labels.sam import Sam

POINTS = 6
"""Prompts in a view, at most."""

MIN_AREA, MAX_AREA = 0.004, 0.4
"""Of a segment, relative to its view."""

MAX_PART = 0.6
"""Area of a part, relative to the whole."""

MIN_FREE = 0.85
"""Share of a segment that lies in its region, and on no other segment."""


class Segments(NamedTuple):
    """Those in one view of a clip."""

    masks: NDArray[np.bool_]
    """(K,H,W). K may be 0."""


def find_segments(rng: Generator, stored: StoredViews) -> Segments:
    """Segments of the background in the first view, which is a whole frame."""
    view = stored.view(0)
    return _segments_in(rng, view.rgb, view.ids == 0, MAX_AREA)


def find_parts(rng: Generator, stored: StoredViews) -> Segments:
    """Parts of the :func:`main_things` in the second view, which is a crop."""
    view = stored.view(1)
    whole = np.isin(view.ids, main_things(stored))
    return _segments_in(rng, view.rgb, whole, MAX_PART * whole.mean())


def main_things(stored: StoredViews) -> list[int]:
    """The IDs of the thing in the middle of the crop, of the prominent things, and of their belongings."""
    things = stored.things
    return with_belongings(things, [id for id in things if id == stored.focus or things[id].prominent == 1])


def _segments_in(rng: Generator, image: ImageArray, region: Mask, max_area: float) -> Segments:
    """The largest certain mask at each of some random points in a *region* (H,W) of an *image*."""
    sam, free, untried = load_sam(), region, region.copy()
    with mixed_precision():
        sam.set_image(image)
    masks: list[Mask] = []
    for _ in range(POINTS):
        if untried.mean() < MIN_AREA:
            break
        depth = distance_to(~untried | border_of(free.shape))
        row, column = random_pixel(rng, depth >= 0.2 * depth.max())
        with mixed_precision():
            candidates = sam.masks_at(np.array([column / free.shape[1], row / free.shape[0]]))
        fitting = [own for own in candidates if MIN_AREA <= own.mean() <= max_area and free[own].mean() >= MIN_FREE]
        if fitting:
            masks.append(max(fitting, key=np.count_nonzero) & free)
            free = free & ~masks[-1]
        untried &= free
        untried[row, column] = False
    return Segments(np.array(masks, bool).reshape(-1, *free.shape))


@cache
def load_sam() -> "Sam":
    """SAM 2.1. Only this part of a run needs ``transformers``."""
    from bundled_weights.labels.sam import Sam

    return Sam()
