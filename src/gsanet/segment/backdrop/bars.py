"""Finds the black bars at the sides of a frame."""

from functools import reduce

import numpy as np

from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, YuvImage

_BLACK, _RINGING = 6, 32
"""Highest mean and highest value in a line of a bar, above black. Encoders leave ringing beside the image."""

_STEP = 12
"""Lowest rise of the brightness at the end of a bar. Half of its pixels have it, unlike those of a black backdrop."""


def area_between_bars(image: Pixels) -> Place:
    """Rows and columns of an *image* (H,W,3) without its black bars."""
    if isinstance(image, YuvImage):
        values, black = image.y[..., None], 0 if image.full_range else 16
    else:
        values, black = image, 0
    top, bottom, left, right = (
        _bar_width(lines, black) for rows in (values, values.swapaxes(0, 1)) for lines in (rows, rows[::-1])
    )
    return np.s_[top : values.shape[0] - bottom, left : values.shape[1] - right]


def without_bars(probability: ProbMap, area: Place, size: tuple[int, ...]) -> ProbMap:
    """A map (h,w) that is 0 outside the *area* between the bars of its frame, which has the *size* (H,W)."""
    area = scaled_place(area, size, probability.shape)
    if probability[area].shape == probability.shape:
        return probability
    inside = np.zeros_like(probability)
    inside[area] = probability[area]
    return inside


def scaled_place(place: Place, size: tuple[int, ...], new_size: tuple[int, ...]) -> Place:
    """The pixels that lie fully in a *place* after its image is resized."""
    rows, columns = (
        slice(-(-own.start * new // old), own.stop * new // old)
        for own, old, new in zip(place, size, new_size, strict=False)
    )
    return rows, columns


def _bar_width(lines: ImageArray, black: int) -> int:
    """Number of black *lines* (n,m,C) at the start. 0 unless they end at a straight edge, before the middle."""
    lines = lines[: len(lines) * 9 // 20, :: max(1, lines.shape[1] // 128)]
    if len(lines) < 3 or lines[0].max() > black + _RINGING:
        return 0
    values = reduce(np.maximum, lines.transpose(2, 0, 1))  # faster than max() along the last axis
    is_black = (values.mean(1) <= black + _BLACK) & (values.max(1) <= black + _RINGING)
    width = int(is_black.argmin())
    return width if np.median(values[width : width + 2].max(0)) > black + _STEP else 0
