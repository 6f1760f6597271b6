"""Alpha without a network (He and Sun, "Fast Guided Filter", 2015).

In each window on the outline, a linear function of color is fitted to the mask. The fit runs on cells of a few pixels.
Its coefficients are enlarged, and the color of each pixel then gives its alpha.
"""

from collections.abc import Sequence
from itertools import combinations_with_replacement

import cv2
import numpy as np

from gsanet.segment.matting.alpha import VISIBLE, FilteredRegion, resample
from gsanet.utils.masks import bounding_box, object_mask
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.yuv import Pixels, YuvImage, padded_crop, planes_of, reduce_quickly
from gsanet.video.resize import limited_size, resize

_CELLS = 320
"""Cells along the long side of a frame. A cell has at least 2x2 pixels."""

_WINDOW = 5
"""Side of a window, in cells. A larger one gains fur, and takes in more of a cluttered background."""

_HALVED_CELL = 6
"""From this side of a cell on, as at 1080p, alpha is computed at the resolution of chroma."""

_EPSILON = 60
"""Variance of colors from 0 to 255 below which there is no edge."""

_YUV_GAINS = (2.0, 2.1, 1.9)
"""Distance in RGB of one step in Y, U and V. With them, planes get about the alpha of their RGB image."""

_MAP_CONTRAST, _ALPHA_CONTRAST = 6, 1.4
"""Gains around the border, before and after the filter. They remove haze."""

_MIXED, _PURE = 0.85, 1.17
"""Alpha before clipping up to which a pixel gets the color of its neighbors, and from which it keeps its own. The
contrast makes slightly mixed pixels opaque. Their own colors would show as a rim."""


def filter_alpha(image: Pixels, probability: ProbMap, threshold: float) -> FilteredRegion | None:
    """Alpha of the object in a frame (H,W,3), whose map (h,w) may have any size. None without an object."""
    if (box := bounding_box(object_mask(probability, threshold))) is None:
        return None
    height, width = image.shape[:2]
    cell = max(2, (max(height, width) + _CELLS // 2) // _CELLS)
    place = _around(box[0], len(probability), height, cell), _around(box[1], probability.shape[1], width, cell)
    image, frame = padded_crop(image, place), np.s_[0:height, 0:width]
    rows, columns = cells = image.shape[0] // cell, image.shape[1] // cell
    planes = planes_of(image)
    if cell >= _HALVED_CELL:
        planes = [resize(plane, (image.shape[0] // 2, image.shape[1] // 2)) for plane in planes]
    colors = cv2.merge([reduce_quickly(plane, cells) for plane in planes])
    reduced = probability
    if max(probability.shape) > 4 * _CELLS:  # resampling would skip pixels
        reduced = reduce_quickly(probability, limited_size(probability.shape, 2 * _CELLS))
    mask = resize(_sharpened(resample(reduced, frame, place, (2 * rows, 2 * columns)), threshold), cells)
    alpha = _apply(_fit(colors, mask, _YUV_GAINS if isinstance(image, YuvImage) else (1, 1, 1)), planes)
    _remove_specks(alpha, mask)
    gain = 255 / (_PURE - _MIXED)
    purity = cv2.addWeighted(alpha, gain, alpha, 0, -gain * _MIXED, dtype=cv2.CV_8U)
    if purity.max() == 0:  # the filter has faded a tiny object
        alpha = resample(object_mask(probability, threshold).astype(np.float32), frame, place, image.shape)
        purity[:] = 255
    alpha = resize(alpha, image.shape[:2])  # before the clipping, which keeps the outline sharp
    return FilteredRegion(place, alpha.clip(0, 1, alpha), image, colors, purity)


def _around(lines: slice, map_side: int, side: int, cell: int) -> slice:
    """Rows or columns of a frame for these *lines* of its map, with a margin of a window.

    Their limits lie on a fixed grid, so the cells of an object that moves stay the same.
    """
    step, margin = 4 * cell, _WINDOW * cell  # luma and chroma can be halved
    start, stop = max(0, lines.start * side // map_side - margin), min(side, lines.stop * side // map_side + margin)
    return slice(start - start % step, stop + -stop % step)


def _sharpened(probability: ProbMap, threshold: float) -> ProbMap:
    """A map that rises from 0 to 1 around the *threshold*."""
    threshold = min(max(threshold, 1e-4), 1 - 1e-4)
    gain = _MAP_CONTRAST / (2 * min(threshold, 1 - threshold))
    return ((probability - threshold) * gain + 0.5).clip(0, 1)


def _fit(colors: ImageArray, mask: ProbMap, gains: Sequence[float]) -> list[ProbMap]:
    """Three slopes and the intercept of alpha in each cell (h,w), by ridge regression on the *colors* (h,w,3)."""
    channels = [plane.astype(np.float32) for plane in cv2.split(colors)]
    share = box_mean(mask, _WINDOW)
    outline = np.flatnonzero((share > 1e-3) & (share < 1 - 1e-3))  # elsewhere, the slopes are 0

    def mean(values: ProbMap) -> ProbMap:
        return box_mean(values, _WINDOW).take(outline)

    means = np.stack([mean(channel) for channel in channels])
    covariance = [
        mean(channels[i] * channels[j]) - means[i] * means[j] + (i == j) * _EPSILON / gains[i] ** 2
        for i, j in combinations_with_replacement(range(3), 2)
    ]
    with_mask = np.stack([mean(channel * mask) for channel in channels]) - means * share.take(outline)
    slopes = _ALPHA_CONTRAST * _solve(covariance, with_mask)
    coefficients = np.zeros((4, *mask.shape), np.float32)
    for plane, values in zip(coefficients, (*slopes, -(slopes * means).sum(0)), strict=True):
        plane.reshape(-1)[outline] = values
    coefficients[3] += _ALPHA_CONTRAST * (share - 0.5) + 0.5
    return [box_mean(plane, 3) for plane in coefficients]


def _solve(upper_triangle: Sequence[ProbMap], right: ProbMap) -> ProbMap:
    """Solves n positive definite systems for their *right* sides (3,n), by elimination. LAPACK is slow at this size."""
    (a, b, c, d, e, f), (p, q, r) = upper_triangle, right
    d, e, q = d - b / a * b, e - b / a * c, q - b / a * p
    z = (r - c / a * p - e / d * q) / (f - c / a * c - e / d * e)
    y = (q - e * z) / d
    return np.stack([(p - b * y - c * z) / a, y, z])


def _apply(coefficients: Sequence[ProbMap], planes: Sequence[ImageArray]) -> ProbMap:
    """Alpha (H,W) of the *planes* of an image, not clipped. Chroma is added first, at its own size."""
    *slopes, alpha = coefficients
    channels = planes if len(planes) > 1 else cv2.split(planes[0])
    for slope, channel in zip(slopes[::-1], channels[::-1], strict=True):
        alpha, term = resize(alpha, channel.shape), resize(slope, channel.shape)
        term *= channel
        alpha += term
    return alpha


def _remove_specks(alpha: ProbMap, mask: ProbMap) -> None:
    """Clears small spots of *alpha* (H,W) beside the *mask* of the cells. They come from noise or texture."""
    cell = len(alpha) / len(mask)
    outlines, _ = cv2.findContours((alpha > VISIBLE).view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    for outline in outlines:
        if 0 <= -cv2.contourArea(outline, oriented=True) < (2 * cell) ** 2:  # holes have the other orientation
            x, y, width, height = cv2.boundingRect(outline)
            if mask[int((y + height // 2) / cell), int((x + width // 2) / cell)] < 0.5:
                cv2.drawContours(alpha, [outline], 0, 0, cv2.FILLED)


def box_mean(values: Maps, side: int) -> Maps:
    """Mean of the square around each pixel. For a small one, this is faster than ``cv2.blur``."""
    kernel = np.full(side, 1 / side, np.float32)
    return cv2.sepFilter2D(values, -1, kernel, kernel)
