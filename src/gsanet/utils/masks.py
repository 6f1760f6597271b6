"""Converts probabilities to masks, and compares masks."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.limits import THRESHOLD as THRESHOLD

CERTAIN = 0.1
"""Maximum difference of a certain probability from 0 or 1."""


def object_mask(probability: NDArray[np.floating], threshold: float = THRESHOLD) -> NDArray[np.bool_]:
    """Mask of the foreground: True where *probability* (any shape) is above *threshold*."""
    return probability > threshold


def iou_at_least(a: NDArray[np.bool_], b: NDArray[np.bool_], overlap: float) -> bool:
    """Whether two masks (h,w) have at least this intersection over union. Two empty masks are equal."""
    union = int(np.count_nonzero(a | b))
    return union == 0 or int(np.count_nonzero(a & b)) >= overlap * union


def uncertain_pixels(probability: NDArray[np.float32]) -> NDArray[np.bool_]:
    """Pixels of maps (...,h,w) that are neither object nor background."""
    return (probability > CERTAIN) & (probability < 1 - CERTAIN)


def weighted_mean(values: NDArray[np.float32], weights: NDArray[np.float32]) -> float:
    """Mean of a map (h,w) where another one has an object; its plain mean if there is none."""
    return float(np.average(values, weights=weights + 1e-9))


def bounding_box(mask: NDArray[np.bool_], margin: int = 0) -> tuple[slice, slice] | None:
    """Rows and columns of a *mask* (h,w) and of a *margin* around it. None if it is empty."""
    left, top, width, height = cv2.boundingRect(mask.view("uint8"))
    if not width:
        return None
    rows = slice(max(0, top - margin), min(mask.shape[0], top + height + margin))
    return rows, slice(max(0, left - margin), min(mask.shape[1], left + width + margin))


def convex_hull(mask: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """The filled convex hull of a *mask* (h,w)."""
    hull = np.zeros(mask.shape, np.uint8)
    if mask.any():
        cv2.fillConvexPoly(hull, cv2.convexHull(cv2.findNonZero(mask.view(np.uint8))), 1)
    return hull > 0


def fill_holes(mask: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """A *mask* (h,w) with all pixels that it encloses."""
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    return cv2.drawContours(np.zeros(mask.shape, np.uint8), outlines, -1, 1, cv2.FILLED) > 0


def distance_to(mask: NDArray[np.bool_]) -> NDArray[np.float32]:
    """Distance of each pixel to the nearest pixel of *mask* (h,w)."""
    return cv2.distanceTransform((~mask).view("uint8"), cv2.DIST_L2, cv2.DIST_MASK_5)


def label_components(mask: NDArray[np.bool_], connectivity: int = 8) -> tuple[NDArray[np.int32], NDArray[np.intp]]:
    """The label of each pixel's connected component in *mask* (h,w), and the area of each label. 0 is the background.

    ``connectedComponentsWithStats`` takes three times as long, because it also computes boxes and centroids.
    """
    _, labels = cv2.connectedComponents(mask.view(np.uint8), connectivity=connectivity)
    return labels, np.bincount(labels.ravel())


def large_components(mask: NDArray[np.bool_], min_area: float) -> list[NDArray[np.bool_]]:
    """The connected components of *mask* (h,w) with this area relative to the largest one, or more. Largest first."""
    labels, areas = label_components(mask)
    areas = areas[1:]
    return [labels == index + 1 for index in (-areas).argsort(kind="stable") if areas[index] >= min_area * areas.max()]


def overlapping_components(mask: NDArray[np.bool_], pixels: NDArray[np.bool_]) -> NDArray[np.bool_]:
    """The connected components of *mask* (h,w) that have any of the *pixels* (h,w)."""
    count, labels = cv2.connectedComponents(mask.view(np.uint8))
    overlaps = np.zeros(count, bool)
    overlaps[labels[mask & pixels]] = True
    return overlaps.take(labels)


def wide_parts(mask: NDArray[np.bool_], width: float) -> NDArray[np.bool_]:
    """The parts of *mask* (h,w) that are at least this wide, relative to the frame."""
    side = max(3, round(width * mask.shape[1])) | 1  # OpenCV moves the result of an even kernel
    return cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, np.ones((side, side), np.uint8)).view(np.bool_)


def dilated(mask: NDArray[np.bool_], radius: int) -> NDArray[np.bool_]:
    """A *mask* (h,w) with all pixels that are at most *radius* rows and columns from it."""
    return cv2.dilate(mask.view(np.uint8), np.ones((2 * radius + 1,) * 2, np.uint8)).view(np.bool_)


def eroded(mask: NDArray[np.bool_], radius: int) -> NDArray[np.bool_]:
    """A *mask* (h,w) without the pixels within *radius* of its outline. The border of the image is no outline."""
    return ~dilated(~mask, radius)


def random_pixel(rng: np.random.Generator, mask: NDArray[np.bool_]) -> tuple[int, int]:
    """Row and column of a random pixel of the *mask* (h,w), which must not be empty."""
    pixels = np.flatnonzero(mask)
    row, column = divmod(int(pixels[rng.integers(len(pixels))]), mask.shape[1])
    return row, column
