"""Cut-outs: the colors of the object without those of the background.

Pixels at the outline mix object and background. The color of the object is estimated there (Forte, "Approximate Fast
Foreground Colour Estimation", ICIP 2021), so the cut-out fits any background.
"""

import math
from dataclasses import replace
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.alpha import Region, sample
from gsanet.segment.matting.network import CELL
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.yuv import YuvImage, as_rgb, chroma_indices, chroma_place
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


class _Screen(NamedTuple):
    """A green or blue screen."""

    channel: int
    cells: NDArray[np.bool_]
    strength: float
    """From 0 to 1. It is gradual, so that it cannot flicker."""


class _Cells(NamedTuple):
    """The colors (h,w,3) and the alpha (h,w) of the cells of a region, and the screens behind its object."""

    colors: ImageArray
    alpha: ProbMap
    screens: list[_Screen]

    @classmethod
    def of(cls, region: Region) -> "_Cells":
        pixels = region.small.pixels
        size = (len(pixels) // CELL, pixels.shape[1] // CELL)
        colors, alpha = resize(pixels, size), resize(region.small.alpha, size)
        gradient = cv2.morphologyEx(colors, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
        is_even, behind = cv2.inRange(gradient, (0,) * 3, (7,) * 3) > 0, alpha == 0
        hsv, screens = cv2.cvtColor(colors, cv2.COLOR_RGB2HSV), []
        for channel, limits in _SCREENS.items():
            screen = behind & is_even & (cv2.inRange(hsv, *map(np.array, limits)) > 0)
            if (strength := min(1, 5 * screen.sum() / max(1, behind.sum()) - 1.5)) > 0:
                screens.append(_Screen(channel, screen, strength))
        return cls(colors, alpha, screens)


def cutout(image: ImageArray, region: Region | None) -> ImageArray:
    """Cuts the object out of a frame (H,W,3): RGBA (H,W,4).

    Colors are not multiplied by alpha. Far from the object, all values are 0.
    """
    rgba = np.zeros((*image.shape[:2], 4), np.uint8)
    if region is not None:
        colors = _rgb_colors(region, _Cells.of(region), max(image.shape))
        opacity = cv2.convertScaleAbs(region.alpha, alpha=255)
        region.copy_to(rgba, cv2.insertChannel(opacity, cv2.cvtColor(colors, cv2.COLOR_RGB2RGBA), 3))
    return rgba


def cutout_planes(image: YuvImage, region: Region | None) -> YuvImage:
    """Like :func:`cutout`, in YUVA. The inside of the object has the source's own values."""
    black = image.colors_to_yuv(np.zeros((1, 1, 3), np.uint8))[0, 0]
    y, u, v = (np.full(plane.shape, value, np.uint8) for plane, value in zip(image.yuv, black, strict=True))
    alpha = np.zeros_like(y)
    if region is not None:
        cells, opacity = _Cells.of(region), cv2.convertScaleAbs(region.alpha, alpha=255)
        if cells.screens:  # the tint of a screen reaches far into the object
            luma, *full = cv2.split(image.colors_to_yuv(_rgb_colors(region, cells, max(image.shape))))
            chroma = [resize(plane, (len(plane) // 2, plane.shape[1] // 2)) for plane in full]
        else:
            luma, *chroma = _yuv_colors(region, cells, opacity)
        region.copy_to(alpha, opacity)
        region.copy_to(y, luma)
        for plane, values in zip((u, v), chroma, strict=True):
            target = plane[chroma_place(region.small.place)]
            target[:] = values[: target.shape[0], : target.shape[1]]
    return replace(image, y=y, u=u, v=v, alpha=alpha)


def _rgb_colors(region: Region, cells: _Cells, long_side: int) -> ImageArray:
    """Colors of the object (H,W,3). Black far from it."""
    around, soft = _estimate_colors(region, cells)
    colors = resize(cv2.convertScaleAbs(around), region.alpha.shape[:2])
    cv2.copyTo(as_rgb(region.image), (region.alpha == 1).view(np.uint8), colors)
    colors.reshape(-1, 3)[region.soft] = np.rint(soft)
    for screen in cells.screens:
        colors = _remove_spill(colors, cells, screen, long_side)
    return colors


def _yuv_colors(region: Region, cells: _Cells, opacity: ImageArray) -> list[ImageArray]:
    """The same as three planes. *opacity* (H,W) is alpha from 0 to 255."""
    source, (around, soft) = region.image, _estimate_colors(region, cells)
    assert isinstance(source, YuvImage)
    half = resize(opacity, source.u.shape[:2])
    planes = [
        cv2.copyTo(own, alpha, resize(fill, alpha.shape[:2]))
        for own, fill, alpha in zip(
            source.yuv, cv2.split(source.colors_to_yuv(around)), (opacity, half, half), strict=True
        )
    ]
    if len(soft):
        chroma = chroma_indices(region.soft, source.shape[1])
        for plane, indices, values in zip(
            planes, (region.soft, chroma, chroma), source.colors_to_yuv(soft[None])[0].T, strict=True
        ):
            plane.put(indices, values)
    return planes


def _estimate_colors(region: Region, cells: _Cells) -> tuple[Maps, ProbMap]:
    """RGB of the object in the cells (h,w,3), and in the soft pixels (n,3)."""
    means = cells.colors.astype(np.float32)
    weight = cv2.merge([cells.alpha] * 3)  # NumPy is slow to broadcast along the last axis
    foreground, background = _mean(means, weight, _WIDE), _mean(means, 1 - weight, _WIDE)
    foreground = _mean(_without_background(means, weight, foreground, background), weight, _NARROW)
    background = _mean(background, 1 - weight, _NARROW)
    foreground *= cv2.dilate(weight, np.ones((2 * _COLORED + 1,) * 2, np.uint8)) > 0
    sides = sample([foreground, background], region.soft, region.alpha.shape)
    alpha = region.alpha.take(region.soft).repeat(3).reshape(-1, 3)
    return foreground, _without_background(region.soft_colors, alpha, *sides)


def _remove_spill(colors: ImageArray, cells: _Cells, screen: _Screen, long_side: int) -> ImageArray:
    """Removes the tint of a screen from the rim of the object's *colors* (H,W,3).

    The rim stays as green or blue as the object is further inside.
    """
    reach, channel = _SPILL * long_side * len(cells.alpha) / len(colors), screen.channel
    key, own = cells.colors[screen.cells].mean(0, dtype=np.float32), colors[..., channel].astype(np.float32)
    # The part of the screen's color without which this channel is no longer the largest.
    excess = np.minimum(*((own - colors[..., i]) / max(1, key[channel] - key[i]) for i in (0, 3 - channel)))
    rim = np.clip(3 - 3 * distance_to(screen.cells) / reach, 0, 1)
    inner = _mean(resize(excess.clip(0), rim.shape), (cells.alpha > 0) * (1 - rim), 2 * math.ceil(reach))
    spill = (excess - resize(inner, excess.shape)).clip(0) * resize(rim, excess.shape)
    return cv2.subtract(colors, cv2.transform(spill, screen.strength * (key - key.mean())[:, None]), dtype=cv2.CV_8U)


def _mean(values: Maps, weight: Maps, radius: int) -> Maps:
    """Weighted mean of the *values* around each cell."""
    size = (2 * radius + 1,) * 2
    return np.asarray(cv2.blur(values * weight, size) / (cv2.blur(weight, size) + np.float32(1e-5)))


def _without_background(image: Maps, alpha: ProbMap, foreground: Maps, background: Maps) -> Maps:
    """Corrects the mean color of the object by the color of each pixel, which also has some of the background."""
    return np.clip(foreground + alpha * (image - alpha * foreground - (1 - alpha) * background), 0, 255)
