"""Clicks, boxes and expected masks, drawn as the tracker gets them in training and in clips."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ProbMap

_IN_BOX = 0.6
"""Probability of the pixels in a box."""

_TRUST = 0.35
"""Share of its certainty that an expected map keeps. The network decides by its memory where the two disagree."""

CLICK_RADIUS = 0.015
"""Radius of a click, as a fraction of the mean side of the crop."""


def add_click(clicks: NDArray[np.int8], row: int, column: int, *, on_object: bool) -> None:
    """Draws a click into a map of clicks (h,w), in place."""
    radius = max(2, round(CLICK_RADIUS * sum(clicks.shape) / 2))
    cv2.circle(clicks.view(np.uint8), (column, row), radius, 1 if on_object else 255, cv2.FILLED)


def draw_clicks(mask: ProbMap, clicks: NDArray[np.int8]) -> ProbMap:
    """The *mask* (h,w) with 1 at clicks on the object, and 0 at clicks beside it."""
    return np.where(clicks == 0, mask, (clicks > 0).astype(np.float32))


def draw_box(box: tuple[float, ...], size: tuple[int, ...]) -> ProbMap:
    """Map of this *size* (h,w) for an object in a *box*: x, y, width and height."""
    x, y, width, height = box
    drawn = np.zeros(size, np.float32)
    drawn[max(0, int(y)) : round(y + height), max(0, int(x)) : round(x + width)] = _IN_BOX
    return drawn


def less_certain(probability: NDArray[np.float32]) -> NDArray[np.float32]:
    """Maps with :data:`_TRUST` of their certainty."""
    return np.float32(0.5) + np.float32(_TRUST) * (probability - np.float32(0.5))
