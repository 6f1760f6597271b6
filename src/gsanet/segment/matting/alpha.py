"""Image matting: estimates the alpha and the foreground color of each pixel.

The probability map has soft borders and is rarely exactly 0. Used as alpha, it gives haze. In a narrow band around the
border of the mask, alpha follows the colors of the image (:mod:`gsanet.segment.matting.network`). Outside the
band, alpha is 0 or 1.

Pixels in the band mix object and background. The color of the object is estimated there (Forte, "Approximate Fast
Foreground Colour Estimation", ICIP 2021), so the cut-out fits any background.
"""

import math
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.network import CELL, MULTIPLE, estimate
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import resize

LONG_SIDE = 1280
"""Long side of frames whose cells have :data:`CELL` pixels. Cells grow with the frame."""

_MOST_CELLS = 10000
"""Most cells in the bounding box of an object. Cells grow with larger objects, which limits the time."""

BAND = 0.02
"""Half the width of the band in which alpha is estimated, relative to the long side."""

_MARGIN = 32
"""Pixels around the mask that show the background, in frames of :data:`LONG_SIDE`."""

_COLORED = 4
"""Distance from the mask at which transparent pixels still have a color, in cells. Video encoders share colors between
two pixels there."""

_WIDE, _NARROW = 12, 3
"""Radii of the two box filters that average the colors of object and background, in cells."""


class _Region(NamedTuple):
    """Part of a frame around the object. It may reach beyond the frame."""

    place: tuple[slice, slice]
    image: ImageArray
    """(H,W,3)"""
    alpha: ProbMap
    """(H,W)"""
    cells: ImageArray
    """Colors of the cells (h,w,3)."""

    def copy_to(self, frame: NDArray[Any], values: NDArray[Any]) -> None:
        """Copies *values* of the region into a frame."""
        target = frame[self.place]
        target[:] = values[: target.shape[0], : target.shape[1]]


def cutout(image: ImageArray, mask: NDArray[np.bool_], probability: ProbMap, threshold: float) -> ImageArray:
    """Cuts the object out of a frame (H,W,3): RGBA (H,W,4).

    Colors are not multiplied by alpha. Far from the object, all values are 0.
    """
    rgba = np.zeros((*mask.shape, 4), np.uint8)
    region = _estimate_alpha(image, mask, probability, threshold)
    if region is not None:
        alpha = cv2.convertScaleAbs(region.alpha, alpha=255)
        region.copy_to(rgba, cv2.insertChannel(alpha, _object_colors(region), 3))
    return rgba


def matte(image: ImageArray, mask: NDArray[np.bool_], probability: ProbMap, threshold: float) -> NDArray[np.uint16]:
    """Alpha of the cut-out of a frame (H,W,3), from 0 to 65535: (H,W)."""
    values = np.zeros(mask.shape, np.uint16)
    region = _estimate_alpha(image, mask, probability, threshold)
    if region is not None:
        region.copy_to(values, np.rint(region.alpha * np.float32(65535)))
    return values


def _estimate_alpha(
    image: ImageArray, mask: NDArray[np.bool_], probability: ProbMap, threshold: float
) -> _Region | None:
    """None without an object."""
    left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
    if not width:
        return None
    long_side = max(mask.shape)
    scale = max(0.5, long_side / LONG_SIDE)  # pixels of the frame for each pixel of the network's input
    if scale >= 1:  # in steps of a pixel, so that cells rarely change
        scale = max(scale, math.ceil(math.sqrt(width * height / _MOST_CELLS)) / CELL)
    rows, row_cells = _whole_tiles(top, top + height, mask.shape[0], scale)
    columns, column_cells = _whole_tiles(left, left + width, mask.shape[1], scale)
    place, size = (rows, columns), (row_cells, column_cells)
    image, mask, probability = (
        _crop_with_padding(values, place) for values in (image, mask.view(np.uint8), probability)
    )
    method = cv2.INTER_AREA if scale > 2 else cv2.INTER_LINEAR  # which is faster, and as good down to half the size
    pixels = cv2.resize(image, (CELL * column_cells, CELL * row_cells), interpolation=method)
    cells = resize(pixels, size)
    # The border is at 0.5 for every threshold.
    centered = np.interp(resize(probability, size), (0, threshold, 1), (0, 0.5, 1)).astype(np.float32)
    if centered.max() <= 0.5:  # the object is smaller than a cell
        return _Region(place, image, mask.astype(np.float32), cells)
    coefficients, corrections = estimate(pixels, centered)
    *slopes, intercepts = cv2.split(coefficients)
    alpha = resize(corrections, mask.shape) + resize(intercepts, mask.shape)
    for slope, channel in zip(slopes, cv2.split(image), strict=True):
        cv2.accumulateProduct(resize(slope / 255, mask.shape), channel.astype(np.float32), alpha)
    # Far from the border, alpha is that of the mask.
    reach = max(2.0, BAND * long_side / (CELL * scale) - 1)
    inside = centered > 0.5
    lowest, highest = (np.clip(reach - distance_to(side), 0, 1) for side in (~inside, inside))
    cv2.max(cv2.min(alpha, resize(highest, mask.shape), alpha), resize(1 - lowest, mask.shape), alpha)
    _remove_specks(alpha, mask)
    return _Region(place, image, alpha, cells)


def _crop_with_padding(frame: NDArray[Any], place: tuple[slice, slice]) -> NDArray[Any]:
    """Part of a *frame*. Beyond the frame, its last pixels are repeated."""
    rows, columns = (max(0, part.stop - side) for part, side in zip(place, frame.shape, strict=False))
    if not (rows or columns):
        return frame[place]
    return cv2.copyMakeBorder(frame[place], 0, rows, 0, columns, cv2.BORDER_REPLICATE)


def _remove_specks(alpha: ProbMap, mask: NDArray[Any]) -> None:
    """Clears faint spots beside the object. They are noise of dark places, where small differences decide on alpha."""
    visible = alpha > 0.03
    _, labels = cv2.connectedComponents(visible.view(np.uint8))
    soft = np.flatnonzero(visible & (alpha < 1))
    parts, pixels = labels.reshape(-1)[soft], alpha.reshape(-1)
    solid = (pixels[soft] > 0.5) | (mask.take(soft) > 0)
    pixels[soft[np.bincount(parts, solid)[parts] == 0]] = 0


def _whole_tiles(start: int, end: int, side: int, scale: float) -> tuple[slice, int]:
    """Pixels of the tiles from *start* to *end* and around them, and the number of their cells.

    Tiles are fixed, so the cells of an object that moves a little stay the same.
    """
    tile = MULTIPLE * CELL * scale
    first = int(max(0, start - _MARGIN * scale) / tile)
    last = max(first + 2, math.ceil(min(side, end + _MARGIN * scale) / tile))  # the network needs two
    return slice(round(first * tile), round(last * tile)), (last - first) * MULTIPLE


def _object_colors(region: _Region) -> ImageArray:
    """Colors of the object (H,W,4). Black far from it. The fourth channel is free for alpha."""
    alpha, cells = region.alpha, np.moveaxis(region.cells, 2, 0).astype(np.float32, order="C")
    small_alpha = resize(alpha, cells.shape[1:])
    foreground, background = _mean_colors(small_alpha, cells, cells, _WIDE)
    foreground = _without_background(cells, small_alpha, foreground, background)
    foreground, background = _mean_colors(small_alpha, foreground, background, _NARROW)
    foreground *= cv2.dilate(small_alpha, np.ones((2 * _COLORED + 1,) * 2, np.uint8)) > 0
    pixels = cv2.cvtColor(region.image, cv2.COLOR_RGB2RGBA)
    colors, behind = (resize(_to_rgba(planes), alpha.shape[:2]) for planes in (foreground, background))
    soft = np.flatnonzero((alpha > 0) & (alpha < 1))  # faster than a mask as the index
    if len(soft):
        own, *sides = (_gather_colors(image, soft) for image in (pixels, colors, behind))
        unmixed = _without_background(own, alpha.take(soft), *sides)
        colors.view(np.uint32).put(soft, _to_rgba(unmixed).view(np.uint32))
    return np.asarray(cv2.copyTo(pixels, (alpha == 1).view(np.uint8), colors))


def _to_rgba(planes: Maps) -> ImageArray:
    """Pixels (...,4) of three color *planes* (3,...). OpenCV and NumPy are faster with four bytes for a pixel."""
    red, green, blue = map(cv2.convertScaleAbs, planes)
    return np.asarray(cv2.merge([red, green, blue, blue]))


def _gather_colors(rgba: ImageArray, indices: NDArray[np.intp]) -> Maps:
    """Colors (3,n) of the pixels of an image (H,W,4) at flat *indices*."""
    return rgba.view(np.uint32).take(indices).view(np.uint8).reshape(-1, 4).T[:3].astype(np.float32, order="C")


def _mean_colors(alpha: ProbMap, foreground: Maps, background: Maps, radius: int) -> tuple[Maps, Maps]:
    """Averages the colors (3,h,w) of object and background around each cell."""

    def mean(planes: Maps, weight: ProbMap) -> Maps:
        total, *sums = (cv2.blur(plane, (2 * radius + 1,) * 2) for plane in (weight, *(planes * weight)))
        return np.stack(sums) / (total + np.float32(1e-5))

    return mean(foreground, alpha), mean(background, 1 - alpha)


def _without_background(image: Maps, alpha: ProbMap, foreground: Maps, background: Maps) -> Maps:
    """Corrects the mean color of the object by the color of each pixel, which also has some of the background."""
    return np.clip(foreground + alpha * (image - alpha * foreground - (1 - alpha) * background), 0, 255)
