"""Cut-outs: the colors of the object without those of the background.

Pixels at the outline mix object and background. The color of the object is estimated there (Forte, "Approximate Fast
Foreground Colour Estimation", ICIP 2021), so the cut-out fits any background. After the guided filter, they only fade
into the colors of opaque neighbors, which is faster.
"""

import cv2
import numpy as np

from gsanet.segment.matting.alpha import AnyRegion, FilteredRegion, KeyedRegion, Region, paste, sample
from gsanet.segment.matting.guided_filter import box_mean
from gsanet.segment.matting.network import CELL
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import (
    Pixels,
    YuvImage,
    as_rgb,
    chroma_indices,
    chroma_place,
    filled_like,
    padded_crop,
    planes_of,
    reduce_quickly,
)
from gsanet.video.resize import resize

_WIDE, _NARROW = 12, 3
"""Radii of the two box filters that average the colors of object and background, in cells."""

_NEIGHBORS = 3
"""Side of the square that gives its colors to a pixel, in pairs of cells of the guided filter."""


def cut_out(image: Pixels, region: AnyRegion | None) -> Layer:
    """The object of a frame, in the kind of its *image*. Without a backdrop, its inside has the source's own values."""
    layer = Layer(filled_like(image, (0, 0, 0)), np.zeros(image.shape[:2], np.uint8))
    if region is None:
        return layer
    opacity = cv2.convertScaleAbs(region.alpha, alpha=255)
    if isinstance(region, FilteredRegion):
        planes = _faded_colors(image, region)
    elif not isinstance(image, YuvImage):
        planes = [region.colors if isinstance(region, KeyedRegion) else _rgb_colors(region, opacity)]
    elif isinstance(region, KeyedRegion):  # the tint of a backdrop reaches far into the object
        luma, *chroma = cv2.split(image.colors_to_yuv(region.colors))
        planes = [luma, *(resize(plane, (len(plane) // 2, plane.shape[1] // 2)) for plane in chroma)]
    else:
        planes = _yuv_colors(region, opacity)
    paste(opacity, layer.alpha, region.place)
    for number, (values, plane) in enumerate(zip(planes, planes_of(layer.colors), strict=True)):
        paste(values, plane, chroma_place(region.place) if number else region.place)
    return layer


def _faded_colors(image: Pixels, region: FilteredRegion) -> list[ImageArray]:
    """Planes of the object, in the kind of an *image*."""
    share, size = region.purity, (len(region.cells) // 2, region.cells.shape[1] // 2)
    cells = resize(region.cells, size)
    weight = np.square(np.square(reduce_quickly(share, size).astype(np.float32) / 255)) + 1e-6
    total = box_mean(weight, _NEIGHBORS)
    fills = [cv2.convertScaleAbs(box_mean(own * weight, _NEIGHBORS) / total) for own in cv2.split(cells)]
    if isinstance(image, YuvImage):
        return [_fade(plane, fill, share) for plane, fill in zip(planes_of(region.image), fills, strict=True)]
    fill = region.image.colors_to_rgb(cv2.merge(fills)) if isinstance(region.image, YuvImage) else cv2.merge(fills)
    return [_fade(as_rgb(padded_crop(image, region.place)), fill, cv2.merge([share] * 3))]


def _fade(plane: ImageArray, fill: ImageArray, share: ImageArray) -> ImageArray:
    """Mixes a *share* from 0 to 255 of a *plane* with a smaller *fill*."""
    size = plane.shape[:2]
    share = resize(share, size) if len(share) > len(plane) else share
    rest = cv2.multiply(resize(fill, share.shape[:2]), ~share, scale=1 / 255)
    return cv2.add(cv2.multiply(plane, resize(share, size), scale=1 / 255), resize(rest, size))


def _rgb_colors(region: Region, opacity: ImageArray) -> ImageArray:
    """Colors of the object (H,W,3). *opacity* (H,W) is alpha from 0 to 255."""
    around, soft = _estimate_colors(region)
    colors = resize(cv2.convertScaleAbs(around), region.alpha.shape[:2])
    cv2.copyTo(as_rgb(region.image), opacity, colors)
    colors.view("V3").put(region.soft, np.rint(soft).astype(np.uint8).view("V3"))  # whole pixels are copied faster
    return colors


def _yuv_colors(region: Region, opacity: ImageArray) -> list[ImageArray]:
    """The same as three planes."""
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
            plane.reshape(-1)[indices] = values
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
    sides = sample([foreground, background], region.soft, region.alpha.shape)
    alpha = region.alpha.take(region.soft).repeat(3).reshape(-1, 3)
    return foreground, _without_background(region.soft_colors, alpha, *sides)


def _mean(values: Maps, weight: Maps, radius: int) -> Maps:
    """Weighted mean of the *values* around each cell."""
    size = (2 * radius + 1,) * 2
    return np.asarray(cv2.blur(values * weight, size) / (cv2.blur(weight, size) + np.float32(1e-5)))


def _without_background(image: Maps, alpha: ProbMap, foreground: Maps, background: Maps) -> Maps:
    """Corrects the mean color of the object by the color of each pixel, which also has some of the background."""
    return np.clip(foreground + alpha * (image - background - alpha * (foreground - background)), 0, 255)
