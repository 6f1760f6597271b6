"""Things that the object holds in front of itself, such as a kettle or a ball.

If they lie still in the first frame, the memory takes them for background. They would then cut a hole into every mask.
"""

import cv2
import numpy as np

from gsanet.segment.engine.cleaning import remove_specks
from gsanet.segment.networks.mask_network import EncodedCrop, MaskNetwork
from gsanet.utils.masks import THRESHOLD, object_mask, wide_parts
from gsanet.utils.types import ProbMap

_FOUND = 0.7
"""Minimum probability of a held thing, by the first network."""

_CONFIRMED = 0.9
"""Its minimum mean probability, by the second network without a memory. Gaps between legs have up to 0.5."""

_MIN_WIDTH = 0.1
"""Of a held thing, relative to the side of a square with the area of the object."""

_MIN_AREA, _MAX_AREA = 0.03, 0.5
"""Of a held thing, relative to the object. A larger one passes in front of the object, and hides it."""


def with_held_objects(network: MaskNetwork, crop: EncodedCrop, probability: ProbMap, found: ProbMap) -> ProbMap | None:
    """Map (h,w) of the object with what both networks find inside its convex hull. None if there is nothing new.

    A thing that lies mostly outside the hull is a neighbor.

    Args:
        probability: map of the object in the *crop*, (h,w).
        found: what the first network finds in the crop, (h,w).
    """
    mask = object_mask(remove_specks(probability, THRESHOLD))  # a speck would widen the hull
    if not (area := np.count_nonzero(mask)):
        return None
    corners = cv2.convexHull(cv2.findNonZero(mask.view(np.uint8)))
    hull = cv2.fillConvexPoly(np.zeros(mask.shape, np.uint8), corners, 1) > 0
    held = wide_parts((cv2.blur(found, (9, 9)) > _FOUND) & hull & ~mask, _MIN_WIDTH * area**0.5 / mask.shape[1])
    if np.count_nonzero(held) < _MIN_AREA * area:
        return None
    whole = network.segment(crop, np.maximum(probability, found))
    added = object_mask(whole) & ~mask
    is_held = np.count_nonzero(added) <= min(_MAX_AREA * area, 2 * np.count_nonzero(added & hull))
    return whole if is_held and whole[held].mean() >= _CONFIRMED else None
