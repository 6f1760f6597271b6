"""Cut-outs: the colors of the object without those of the background.

Pixels at the outline mix object and background. The color of the object is estimated there (Forte, "Approximate Fast
Foreground Colour Estimation", ICIP 2021), so the cut-out fits any background.
"""

from dataclasses import replace

import cv2
import numpy as np

from gsanet.segment.matting.alpha import AnyRegion, KeyedRegion, Region, paste, sample
from gsanet.segment.matting.network import CELL
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.yuv import YuvImage, as_rgb, chroma_indices, chroma_place
from gsanet.video.resize import resize

COLORED = 4
"""Distance from the mask at which transparent pixels still have a color, in cells. Video encoders share colors between
two pixels there."""

_WIDE, _NARROW = 12, 3
"""Radii of the two box filters that average the colors of object and background, in cells."""


def cutout(image: ImageArray, region: AnyRegion | None) -> ImageArray:
    """Cuts the object out of a frame (H,W,3): RGBA (H,W,4).

    Colors are not multiplied by alpha. Far from the object, all values are 0.
    """
    rgba = np.zeros((*image.shape[:2], 4), np.uint8)
    if region is not None:
        colors = region.colors if isinstance(region, KeyedRegion) else _rgb_colors(region)
        opacity = cv2.convertScaleAbs(region.alpha, alpha=255)
        paste(cv2.insertChannel(opacity, cv2.cvtColor(colors, cv2.COLOR_RGB2RGBA), 3), rgba, region.place)
    return rgba


def cutout_planes(image: YuvImage, region: AnyRegion | None) -> YuvImage:
    """Like :func:`cutout`, in YUVA. Without a backdrop, the inside of the object has the source's own values."""
    black = image.colors_to_yuv(np.zeros((1, 1, 3), np.uint8))[0, 0]
    y, u, v = (np.full(plane.shape, value, np.uint8) for plane, value in zip(image.yuv, black, strict=True))
    alpha = np.zeros_like(y)
    if region is not None:
        opacity = cv2.convertScaleAbs(region.alpha, alpha=255)
        if isinstance(region, KeyedRegion):  # the tint of a backdrop reaches far into the object
            luma, *full = cv2.split(image.colors_to_yuv(region.colors))
            chroma = [resize(plane, (len(plane) // 2, plane.shape[1] // 2)) for plane in full]
        else:
            luma, *chroma = _yuv_colors(region, opacity)
        paste(opacity, alpha, region.place)
        paste(luma, y, region.place)
        for plane, values in zip((u, v), chroma, strict=True):
            paste(values, plane, chroma_place(region.place))
    return replace(image, y=y, u=u, v=v, alpha=alpha)


def _rgb_colors(region: Region) -> ImageArray:
    """Colors of the object (H,W,3). Black far from it."""
    around, soft = _estimate_colors(region)
    colors = resize(cv2.convertScaleAbs(around), region.alpha.shape[:2])
    cv2.copyTo(as_rgb(region.image), (region.alpha == 1).view(np.uint8), colors)
    colors.reshape(-1, 3)[region.soft] = np.rint(soft)
    return colors


def _yuv_colors(region: Region, opacity: ImageArray) -> list[ImageArray]:
    """The same as three planes. *opacity* (H,W) is alpha from 0 to 255."""
    source, (around, soft) = region.image, _estimate_colors(region)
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


def _estimate_colors(region: Region) -> tuple[Maps, ProbMap]:
    """RGB of the object in the cells (h,w,3), and in the soft pixels (n,3)."""
    pixels = region.small.pixels
    cells = (len(pixels) // CELL, pixels.shape[1] // CELL)
    means = resize(pixels, cells).astype(np.float32)
    weight = cv2.merge([resize(region.small.alpha, cells)] * 3)  # NumPy is slow to broadcast along the last axis
    foreground, background = _mean(means, weight, _WIDE), _mean(means, 1 - weight, _WIDE)
    foreground = _mean(_without_background(means, weight, foreground, background), weight, _NARROW)
    background = _mean(background, 1 - weight, _NARROW)
    foreground *= cv2.dilate(weight, np.ones((2 * COLORED + 1,) * 2, np.uint8)) > 0
    sides = sample([foreground, background], region.soft, region.alpha.shape)
    alpha = region.alpha.take(region.soft).repeat(3).reshape(-1, 3)
    return foreground, _without_background(region.soft_colors, alpha, *sides)


def _mean(values: Maps, weight: Maps, radius: int) -> Maps:
    """Weighted mean of the *values* around each cell."""
    size = (2 * radius + 1,) * 2
    return np.asarray(cv2.blur(values * weight, size) / (cv2.blur(weight, size) + np.float32(1e-5)))


def _without_background(image: Maps, alpha: ProbMap, foreground: Maps, background: Maps) -> Maps:
    """Corrects the mean color of the object by the color of each pixel, which also has some of the background."""
    return np.clip(foreground + alpha * (image - alpha * foreground - (1 - alpha) * background), 0, 255)
