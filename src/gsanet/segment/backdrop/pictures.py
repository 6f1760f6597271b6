"""Photographs with a plain margin. Alone, one is the scene around its subject. Beside a title, it is a logo."""

import cv2
import numpy as np

from gsanet.segment.backdrop.drawn import STRONG, Separation
from gsanet.segment.backdrop.surface import TOLERANCE, band_width
from gsanet.utils.masks import (
    bounding_box,
    convex_hull,
    dilated,
    eroded,
    fill_holes,
    large_components,
    overlapping_components,
)
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

_ROUND, _FILLED = 0.93, 0.75
"""Lowest share of its enclosing circle that the hull of a round picture has, and that differs from the backdrop."""

_MIN_PART = 0.05
"""Lowest area of a title, and of the pale parts that tell a photograph from a drawing, relative to the picture."""


def round_picture_with_title(distance: ImageArray) -> Mask | None:
    """The disk (h,w) of such a picture, from the *distance* (h,w) to the backdrop. Parts may have the same color."""
    if not (pieces := large_components(dilated(eroded(distance > TOLERANCE // 2, 1), 1), 1)):  # without ringing
        return None
    disk = convex_hull(pieces[0])
    (outline, *_), _ = cv2.findContours(disk.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    area = np.pi * cv2.minEnclosingCircle(outline)[1] ** 2
    if disk.sum() < _ROUND * area or pieces[0].sum() < _FILLED * area:
        return None
    title, pale = (distance >= STRONG) & ~dilated(disk, 1), eroded(pieces[0] & (distance < STRONG), 1)
    return eroded(disk, 1) if min(title.sum(), pale.sum()) >= _MIN_PART * area else None  # rule "round logo"


def is_scene(things: Separation) -> bool:
    """Whether the other things are a scene around the subject, as in a round or square photograph with a margin."""
    rest = things.others | things.shadows
    whole = fill_holes(overlapping_components(rest | things.subject, things.subject))
    inner, outer = bounding_box(things.subject, band_width(rest.shape)), bounding_box(whole)
    if inner is None or outer is None or (rest & whole).mean() < 0.1:
        return False
    sides = sum((out.start < own.start) + (own.stop < out.stop) for own, out in zip(inner, outer, strict=True))
    y, x = np.meshgrid(*(np.linspace(-1, 1, side) for side in whole[outer].shape), indexing="ij")
    is_regular = any(np.mean(whole[outer] == shape) > 0.95 for shape in (True, np.hypot(x, y) <= 1))
    return sides >= (2 if is_regular else 4)
