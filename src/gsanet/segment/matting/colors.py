"""Cut-outs: the colors of the object without those of the background.

Pixels at the outline mix object and background. The color of the object is estimated there (Forte, "Approximate Fast
Foreground Colour Estimation", ICIP 2021), so the cut-out fits any background.
"""

import math

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.alpha import Region, sample
from gsanet.segment.matting.network import CELL
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import resize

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


def cutout(image: ImageArray, region: Region | None) -> ImageArray:
    """Cuts the object out of a frame (H,W,3): RGBA (H,W,4).

    Colors are not multiplied by alpha. Far from the object, all values are 0.
    """
    rgba = np.zeros((*image.shape[:2], 4), np.uint8)
    if region is not None:
        pixels, alpha = region.small.pixels, region.small.alpha
        size = (len(pixels) // CELL, pixels.shape[1] // CELL)
        cells, in_cells = resize(pixels, size), resize(alpha, size)
        colors = _remove_spill(_object_colors(region, cells, in_cells), cells, in_cells == 0, max(image.shape))
        opacity = cv2.convertScaleAbs(region.alpha, alpha=255)
        region.copy_to(rgba, cv2.insertChannel(opacity, cv2.cvtColor(colors, cv2.COLOR_RGB2RGBA), 3))
    return rgba


def _object_colors(region: Region, cells: ImageArray, in_cells: ProbMap) -> ImageArray:
    """Colors of the object (H,W,3), from the colors (h,w,3) and the alpha (h,w) of the cells. Black far from it."""
    alpha, soft, means = region.alpha, region.soft, cells.astype(np.float32)
    weight = cv2.merge([in_cells] * 3)  # NumPy is slow to broadcast along the last axis
    foreground, background = _mean(means, weight, _WIDE), _mean(means, 1 - weight, _WIDE)
    foreground = _mean(_without_background(means, weight, foreground, background), weight, _NARROW)
    background = _mean(background, 1 - weight, _NARROW)
    foreground *= cv2.dilate(weight, np.ones((2 * _COLORED + 1,) * 2, np.uint8)) > 0
    colors = resize(cv2.convertScaleAbs(foreground), alpha.shape[:2])
    cv2.copyTo(region.image, (alpha == 1).view(np.uint8), colors)
    if len(soft):
        own = region.image.reshape(-1, 3).take(soft, 0).astype(np.float32)
        sides = sample([foreground, background], soft, alpha.shape)
        colors.reshape(-1, 3)[soft] = np.rint(_without_background(own, alpha.take(soft)[:, None], *sides))
    return colors


def _remove_spill(colors: ImageArray, cells: ImageArray, behind: NDArray[np.bool_], long_side: int) -> ImageArray:
    """Removes the tint of a green or blue screen from the rim of the object's *colors* (H,W,3).

    The rim stays as green or blue as the object is further inside. Other backgrounds change nothing.

    Args:
        cells: colors of the frame, (h,w,3).
        behind: the cells without the object, (h,w).
    """
    reach = _SPILL * long_side * len(cells) / len(colors)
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
