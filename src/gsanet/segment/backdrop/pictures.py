"""Recognizes a photograph with a plain margin. It is the scene around its subject, and no drawing on a backdrop."""

import numpy as np

from gsanet.segment.backdrop.drawn import Separation
from gsanet.segment.backdrop.surface import band_width
from gsanet.utils.masks import bounding_box, fill_holes, overlapping_components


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
