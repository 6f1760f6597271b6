"""Label images, which have the ID of an object at each pixel."""

from collections.abc import Mapping
from functools import reduce

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.masks import bounding_box, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

Ids = NDArray[np.uint16]
"""Label image: the ID of the object at each pixel, 0 for none."""


def visible_ids(ids: NDArray[np.integer]) -> list[int]:
    """The IDs in a label image (H,W), in ascending order."""
    values = ids.ravel()
    run_starts = np.append(values[:1], values[1:][values[1:] != values[:-1]])  # far fewer than pixels
    return [id for id in np.unique(run_starts).tolist() if id]


def most_common_id(ids: NDArray[np.integer]) -> int:
    """The ID that most of some pixels have. It is 0 only if all of them are background."""
    return int(np.bincount(ids[ids > 0], minlength=1).argmax())


def nearest_label(labels: Ids) -> Ids:
    """For each pixel (H,W) the nearest label that is not 0. At least one pixel must have a label."""
    if len(ids := visible_ids(labels)) == 1:
        return np.full(labels.shape, ids[0], np.uint16)
    _, regions = cv2.distanceTransformWithLabels(
        (labels == 0).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_5, labelType=cv2.DIST_LABEL_PIXEL
    )
    table = np.zeros(int(regions.max()) + 1, np.uint16)
    labeled = labels > 0
    table[regions[labeled]] = labels[labeled]
    return np.asarray(table.take(regions))


def label_pixels(mask: NDArray[np.bool_], maps: Mapping[int, ProbMap]) -> Ids:
    """For each pixel of a *mask* (H,W), the ID of the highest of the *maps* (h,w). Outside them, the nearest one."""
    if len(maps) < 2:
        return mask * np.uint16(min(maps, default=1))
    resized = {id: resize(probability, (mask.shape[0], mask.shape[1])) for id, probability in maps.items()}
    is_known, labels = object_mask(reduce(np.add, resized.values())), np.zeros(mask.shape, np.uint16)
    if (place := bounding_box(mask | is_known)) is None:
        return labels
    mask, is_known, ids = mask[place], is_known[place], labels[place]
    highest = np.full(mask.shape, -np.inf, np.float32)
    for id, probability in resized.items():  # argmax is slow along the first axis
        ids[probability[place] > highest] = id
        np.maximum(highest, probability[place], out=highest)
    if is_known.any() and (mask & ~is_known).any():
        ids = nearest_label(ids * is_known)
    labels[place] = ids * mask
    return labels
