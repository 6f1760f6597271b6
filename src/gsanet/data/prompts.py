"""Clicks, boxes and expected masks, drawn as the tracker gets them in training and in clips."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_errors import random_pixel
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask

_IN_BOX = 0.6
"""Probability of the pixels in a box."""

_TRUST = 0.35
"""Share of its certainty that an expected map keeps. The network decides by its memory where the two disagree."""

CLICK_RADIUS = 0.015
"""Radius of a click, as a fraction of the mean side of the crop."""


def click_on_errors(rng: np.random.Generator, mask: ProbMap, truth: Mask) -> NDArray[np.int8]:
    """Up to three clicks like those of a user: in the middle of the largest errors of *mask* (h,w).

    Returns:
        (h,w): 1 at clicks on the object, -1 at clicks beside it, and 0 elsewhere.
    """
    clicks = np.zeros(truth.shape, np.int8)
    missing, added = truth & (mask <= 0.5), ~truth & (mask > 0.5)
    for _ in range(int(rng.integers(1, 4))):
        distances = [
            cv2.distanceTransform(np.pad(error, 1).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_5)[1:-1, 1:-1]
            for error in (missing, added)
        ]
        error = int(distances[1].max() > distances[0].max())
        distance = distances[error]
        if distance.max() < 2:
            break
        row, column = random_pixel(rng, distance > 0.7 * distance.max())
        add_click(clicks, row, column, on_object=not error)
        (missing, added)[error][distance > 0] = False
    return clicks


def add_click(clicks: NDArray[np.int8], row: int, column: int, *, on_object: bool) -> None:
    """Draws a click into a map of clicks (h,w), in place."""
    radius = max(2, round(CLICK_RADIUS * sum(clicks.shape) / 2))
    cv2.circle(clicks.view(np.uint8), (column, row), radius, 1 if on_object else 255, cv2.FILLED)


def draw_clicks(mask: ProbMap, clicks: NDArray[np.int8]) -> ProbMap:
    """The *mask* (h,w) with 1 at clicks on the object, and 0 at clicks beside it."""
    return np.where(clicks == 0, mask, (clicks > 0).astype(np.float32))


def random_box(rng: np.random.Generator, mask: Mask) -> tuple[float, ...]:
    """A box that a user draws around the object in *mask* (h,w): x, y, width and height."""
    box = np.array(cv2.boundingRect(mask.view(np.uint8)), float)
    before, after = rng.normal(0.04, 0.05, (2, 2)) * box[2:]
    return (*(box[:2] - before), *(box[2:] + before + after))


def draw_box(box: tuple[float, ...], size: tuple[int, ...]) -> ProbMap:
    """Map of this *size* (h,w) for an object in a *box*: x, y, width and height."""
    x, y, width, height = box
    drawn = np.zeros(size, np.float32)
    drawn[max(0, int(y)) : round(y + height), max(0, int(x)) : round(x + width)] = _IN_BOX
    return drawn


def less_certain(probability: NDArray[np.float32]) -> NDArray[np.float32]:
    """Maps with :data:`_TRUST` of their certainty."""
    return np.float32(0.5) + np.float32(_TRUST) * (probability - np.float32(0.5))
