"""Removes moving light stripes from a frame before its optical flow is computed.

LED lamps flicker, and a rolling shutter turns this into bright and dark stripes that move across the video. Optical
flow follows the stripes, so still ground looks like a moving object.

On six clips of DAVIS train with added stripes of 30 %, the mean J falls from 92.3 to 86.9. With this correction it
falls to 91.9.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray

_MIN_CHANGE = 0.05
"""Change of brightness above which there are stripes: the median over rows, as a logarithm. In the thirty videos of
DAVIS train it is at most 0.032. Stripes that change the brightness by an eighth give 0.13."""

_SAMPLES = 64
"""Pixels that measure the brightness of a row."""

_MIN_EXPLAINED = 0.05
"""Fraction by which stripes reduce the differences between the frames. Motion of a fine texture reduces them less."""

_SMOOTHING = 30
"""Stripes are wider than this fraction of the image."""

_NOISE = 8
"""Added to all values in 0..255, so that noise in dark areas counts less."""


def match_brightness(image: ImageArray, other: ImageArray) -> ImageArray:
    """Gives each row of *other* the brightness that it has in *image*, if stripes have changed it.

    In videos of a phone that was held upright, the stripes are columns.

    Args:
        image, other: neighboring frames, RGB (H,W,3).

    Returns:
        *other* itself if there are no stripes.
    """
    if (gain := _row_gain(image, other)) is not None:
        return _apply_gain(other, gain[:, None, None])
    if (gain := _row_gain(image.transpose(1, 0, 2), other.transpose(1, 0, 2))) is not None:
        return _apply_gain(other, gain[None, :, None])
    return other


def _row_gain(image: ImageArray, other: ImageArray) -> NDArray[np.float32] | None:
    """Factor (H,) for each row of *other*. None without stripes.

    It is a median, so objects that cover less than half a row do not count.
    """
    step = max(1, image.shape[1] // _SAMPLES)
    first, second = (frame[:, ::step, 1] + np.float32(_NOISE) for frame in (image, other))  # green, for brightness
    is_steady = np.abs(np.log(second.sum(axis=1) / first.sum(axis=1))) < _MIN_CHANGE
    if 2 * np.count_nonzero(is_steady) > len(is_steady):  # quick, and nearly always true
        return None
    difference = np.log(second / first)
    row_change = np.median(difference, axis=1)
    row_change = cv2.blur(row_change[:, None], (1, len(row_change) // _SMOOTHING + 1))
    explained = 1 - np.abs(difference - row_change).mean() / np.abs(difference).mean()
    if np.median(np.abs(row_change)) < _MIN_CHANGE or explained < _MIN_EXPLAINED:
        return None
    return np.exp(-row_change[:, 0])


def _apply_gain(image: ImageArray, gain: NDArray[np.float32]) -> ImageArray:
    values = (image + np.float32(_NOISE)) * gain - _NOISE
    return np.clip(values, 0, 255).astype(np.uint8)
