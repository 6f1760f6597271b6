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

_SCREENS = {1: ((52, 100, 50), (85, 255, 255)), 2: ((107, 170, 50), (128, 255, 255))}
"""Channel of a green or blue screen -> limits of its hue, saturation and value in OpenCV. Grass is more yellow, and the
sky is paler."""

_SPILL = 0.06
"""Depth to which a screen tints the object, relative to the long side."""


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
        colors = cv2.cvtColor(_remove_spill(region, _object_colors(region), max(mask.shape)), cv2.COLOR_RGB2RGBA)
        region.copy_to(rgba, cv2.insertChannel(cv2.convertScaleAbs(region.alpha, alpha=255), colors, 3))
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
    """Colors of the object (H,W,3). Black far from it."""
    alpha, cells = region.alpha, region.cells.astype(np.float32)
    small_alpha = resize(alpha, cells.shape[:2])
    weight = cv2.merge([small_alpha] * 3)  # NumPy is slow to broadcast along the last axis
    foreground, background = _mean(cells, weight, _WIDE), _mean(cells, 1 - weight, _WIDE)
    foreground = _mean(_without_background(cells, weight, foreground, background), weight, _NARROW)
    background = _mean(background, 1 - weight, _NARROW)
    foreground *= cv2.dilate(weight, np.ones((2 * _COLORED + 1,) * 2, np.uint8)) > 0
    colors, behind = (resize(cv2.convertScaleAbs(side), alpha.shape[:2]) for side in (foreground, background))
    soft = np.flatnonzero((alpha > 0) & (alpha < 1))  # faster than a mask as the index
    own, *sides = (rgb.reshape(-1, 3).take(soft, 0).astype(np.float32) for rgb in (region.image, colors, behind))
    colors.reshape(-1, 3)[soft] = np.rint(_without_background(own, alpha.take(soft)[:, None], *sides))
    return np.asarray(cv2.copyTo(region.image, (alpha == 1).view(np.uint8), colors))


def _remove_spill(region: _Region, colors: ImageArray, long_side: int) -> ImageArray:
    """Removes the tint of a green or blue screen from the rim of the object's *colors* (H,W,3).

    The rim stays as green or blue as the object is further inside. Other backgrounds change nothing.
    """
    cells, reach = region.cells, _SPILL * long_side * len(region.cells) / len(colors)
    behind = resize(region.alpha, cells.shape[:2]) == 0
    is_even = cv2.morphologyEx(cells, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).max(2) < 8
    for channel, limits in _SCREENS.items():
        screen = behind & is_even & (cv2.inRange(cv2.cvtColor(cells, cv2.COLOR_RGB2HSV), *map(np.array, limits)) > 0)
        strength = min(1, 5 * screen.sum() / max(1, behind.sum()) - 1.5)  # gradual, so that it cannot flicker
        if strength > 0:
            key, own = cells[screen].mean(0, dtype=np.float32), colors[..., channel].astype(np.float32)
            # The part of the screen's color without which this channel is no longer the largest.
            excess = np.minimum(*((own - colors[..., i]) / max(1, key[channel] - key[i]) for i in (0, 3 - channel)))
            rim = np.clip(3 - 3 * distance_to(screen) / reach, 0, 1)
            inner = _mean(resize(excess.clip(0), rim.shape), ~behind * (1 - rim), 2 * math.ceil(reach))
            spill = (excess - resize(inner, excess.shape)).clip(0) * resize(rim, excess.shape)
            colors = cv2.subtract(colors, cv2.transform(spill, strength * (key - key.mean())[:, None]), dtype=cv2.CV_8U)
    return colors


def _mean(values: Maps, weight: Maps, radius: int) -> Maps:
    """Weighted mean of the *values* around each cell."""
    size = (2 * radius + 1,) * 2
    return np.asarray(cv2.blur(values * weight, size) / (cv2.blur(weight, size) + np.float32(1e-5)))


def _without_background(image: Maps, alpha: ProbMap, foreground: Maps, background: Maps) -> Maps:
    """Corrects the mean color of the object by the color of each pixel, which also has some of the background."""
    return np.clip(foreground + alpha * (image - alpha * foreground - (1 - alpha) * background), 0, 255)
