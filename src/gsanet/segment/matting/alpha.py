"""Image matting: estimates the alpha of each pixel.

The probability map has soft borders and is rarely exactly 0. Used as alpha, it gives haze. In a band around the border
of the mask, alpha follows the colors of the image (:mod:`gsanet.segment.matting.network`). Outside the band, alpha is 0
or 1.
"""

import math
from collections.abc import Iterable
from functools import partial
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.graph import Graph
from gsanet.segment.backdrop.bars import area_between_bars
from gsanet.segment.matting.network import CELL, FAINT, estimate, shift_alpha
from gsanet.segment.matting.tiles import TILE, TileCache
from gsanet.utils.masks import bounding_box, distance_to, object_mask
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, YuvImage, as_rgb, colors_at, padded_crop, reduce_quickly, resized_rgb
from gsanet.video.resize import limit_size, resize

LONG_SIDE = 1280
"""Long side of frames whose cells have :data:`CELL` pixels. Cells grow with the frame."""

_MOST_CELLS = 10000
"""Most cells in the bounding box of an object. Cells grow with larger objects, which limits the time."""

BAND = 0.02
"""Half the width of the band in which alpha is estimated, relative to the long side."""

VISIBLE = 0.03
"""Alpha above which a speck shows."""

_MARGIN = 32
"""Pixels around the mask that show the background, in frames of :data:`LONG_SIDE`."""


class Estimate(NamedTuple):
    """Part of a frame at the size of the network's input."""

    place: Place
    pixels: ImageArray
    """(4h,4w,3)"""
    alpha: ProbMap
    """(4h,4w), or the size of the part if that is smaller."""


class Region(NamedTuple):
    """Part of a frame around the object, in its own pixels."""

    small: Estimate
    image: Pixels
    alpha: ProbMap
    """(H,W)"""
    soft: NDArray[np.intp]
    """Flat indices of the pixels that may be partly transparent."""
    soft_colors: ProbMap
    """Their RGB, (n,3)."""

    @property
    def place(self) -> Place:
        """In the frame."""
        return self.small.place


class KeyedRegion(NamedTuple):
    """Part of a frame around an object before a known backdrop (:mod:`gsanet.segment.matting.key`)."""

    place: Place
    alpha: ProbMap
    """(H,W)"""
    colors: ImageArray
    """Of the object, (H,W,3)."""


class FilteredRegion(NamedTuple):
    """Part of a frame around an object, after :mod:`gsanet.segment.matting.guided_filter`."""

    place: Place
    alpha: ProbMap
    """(H,W)"""
    image: Pixels
    cells: ImageArray
    """The reduced image in its own color space, (h,w,3)."""
    purity: ImageArray
    """Share of each pixel's own color in the cut-out, from 0 to 255, of any size. Pure neighbors give the rest."""


type AnyRegion = Region | KeyedRegion | FilteredRegion


def paste(values: NDArray[Any], frame: NDArray[Any], place: Place) -> None:
    """Copies the *values* of a *place* into a frame."""
    target = frame[place]
    target[:] = values[: target.shape[0], : target.shape[1]]


def limit_alpha(region: AnyRegion, image: Pixels, source_alpha: ImageArray | None) -> AnyRegion:
    """A *region* that is transparent in the black bars of its *image*, and at most as opaque as the source (H,W)."""
    for lines, inside, own in zip((region.alpha, region.alpha.T), area_between_bars(image), region.place, strict=True):
        lines[: max(0, inside.start - own.start)] = lines[max(0, inside.stop - own.start) :] = 0
    if source_alpha is None:
        return region
    limit = as_rgb(padded_crop(source_alpha, region.place)).astype(np.float32) / 255
    return with_alpha(region, np.minimum(region.alpha, limit))


def hold_mask(region: AnyRegion, mask: NDArray[np.bool_], pixels: NDArray[np.bool_]) -> AnyRegion:
    """A *region* whose alpha equals the *mask* (H,W) of its frame in these *pixels* (H,W)."""
    held, values = (as_rgb(padded_crop(own.view(np.uint8), region.place)) for own in (pixels, mask))
    return with_alpha(region, np.where(held, values, region.alpha))


def with_alpha(region: AnyRegion, alpha: ProbMap) -> AnyRegion:
    """A *region* with another *alpha*."""
    if not isinstance(region, Region):
        return region._replace(alpha=alpha)
    soft = np.flatnonzero((alpha > 0) & (alpha < 1))
    return region._replace(alpha=alpha, soft=soft, soft_colors=colors_at(region.image, soft).astype(np.float32))


def matte(image: Pixels, region: AnyRegion | None) -> NDArray[np.uint16]:
    """Alpha of the cut-out of a frame (H,W,3), from 0 to 65535: (H,W)."""
    values = np.zeros(image.shape[:2], np.uint16)
    if region is not None:
        paste(np.rint(region.alpha * np.float32(65535)), values, region.place)
    return values


def estimate_alpha(
    image: Pixels, probability: ProbMap, threshold: float, *, network: Graph, tiles: TileCache | None = None
) -> Region | None:
    """Alpha of the object in a frame (H,W,3), whose map (h,w) may have any size. None without an object.

    Args:
        network: from :func:`gsanet.segment.matting.network.open_matting`.
        tiles: of the earlier frames of a video. Large frames reuse them, and small frames get larger cells.
            Without them, alpha depends only on this frame.
    """
    if (box := bounding_box(object_mask(probability, threshold))) is None:
        return None
    (height, width), long_side = image.shape[:2], max(image.shape[:2])
    top, bottom = (row * height / probability.shape[0] for row in (box[0].start, box[0].stop))
    left, right = (column * width / probability.shape[1] for column in (box[1].start, box[1].stop))
    scale = max(0.5, long_side / LONG_SIDE)  # pixels of the frame for each pixel of the network's input
    # In steps of a pixel, so that cells rarely change.
    affordable = math.ceil(math.sqrt((bottom - top) * (right - left) / _MOST_CELLS)) / CELL
    if scale >= 1:
        scale = max(scale, affordable)
    elif tiles:  # in a small video, only small objects are enlarged
        scale = max(scale, min(1, affordable))
    (rows, rows_in), (columns, columns_in) = _tiles(top, bottom, height, scale), _tiles(left, right, width, scale)
    place, size = (rows, columns), (rows_in, columns_in)
    image = padded_crop(image, place)
    pixels = resized_rgb(image, size) if isinstance(image, YuvImage) else reduce_quickly(image, size)
    probability = resample(limit_size(probability, round(long_side / scale)), np.s_[0:height, 0:width], place, size)
    if threshold != 0.5:  # the border is at 0.5 for every threshold
        probability = np.interp(probability, (0, threshold, 1), (0, 0.5, 1)).astype(np.float32)
    inside = resize(probability, (size[0] // CELL, size[1] // CELL)) > 0.5
    if inside.any():
        run = partial(tiles.estimate, place) if tiles and long_side >= LONG_SIDE else estimate
        alpha, slopes = run(pixels, probability, network)
        _limit_to_band(alpha, inside, max(2.0, BAND * long_side / (CELL * scale) - 1))
    else:  # the object is smaller than a cell
        alpha = (probability >= min(0.5, float(probability.max()))).astype(np.float32)
        slopes = np.zeros((*inside.shape, 3), np.float32)
    if image.shape[0] < len(pixels):  # reducing alpha may split off specks, so it comes first
        alpha, probability = (resize(values, image.shape[:2]) for values in (alpha, probability))
    _remove_specks(alpha, probability > 0.5)
    return _enlarge(Estimate(place, pixels, alpha), slopes, image)


def _tiles(start: float, end: float, side: int, scale: float) -> tuple[slice, int]:
    """Pixels of the tiles from *start* to *end* and around them, and their number in the network's input.

    Tiles are fixed, so the cells of an object that moves a little stay the same. Their limits are even, as those of
    chroma planes are.
    """
    tile = TILE * scale
    first = int(max(0, start - _MARGIN * scale) / tile)
    last = max(first + 2, math.ceil(min(side, end + _MARGIN * scale) / tile))  # the network needs two
    return slice(2 * round(first * tile / 2), 2 * round(last * tile / 2)), (last - first) * TILE


def resample[Array: (NDArray[np.uint8], NDArray[np.float32])](
    values: Array, source: Place, target: Place, size: tuple[int, ...]
) -> Array:
    """Resamples *values* that cover the place *source* to those of the place *target*, with *size* (h,w)."""
    matrix = np.zeros((2, 3))
    for axis, (old, new) in enumerate(zip(source, target, strict=True)):
        density = values.shape[axis] / (old.stop - old.start)
        step = density * (new.stop - new.start) / size[axis]
        matrix[1 - axis, [1 - axis, 2]] = step, density * (new.start - old.start) + (step - 1) / 2
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(values, matrix, (size[1], size[0]), flags=flags, borderMode=cv2.BORDER_REPLICATE)


def _limit_to_band(alpha: ProbMap, inside: NDArray[np.bool_], reach: float) -> None:
    """Clips *alpha* (4h,4w). More than *reach* cells from the border of the cells *inside* the mask, it is 0 or 1."""
    lowest, highest = (resize(np.clip(reach - distance_to(side), 0, 1), alpha.shape) for side in (~inside, inside))
    cv2.max(cv2.min(alpha, highest, alpha), 1 - lowest, alpha)
    alpha[:] = (alpha * np.float32(1 + 2 * FAINT) - np.float32(FAINT)).clip(0, 1)


def _remove_specks(alpha: ProbMap, mask: NDArray[np.bool_]) -> None:
    """Clears faint spots beside the object. They are noise of dark places, where small differences decide on alpha."""
    visible = alpha > VISIBLE
    _, labels = cv2.connectedComponents(visible.view(np.uint8))
    soft = np.flatnonzero(visible & (alpha < 1))
    parts, pixels = labels.reshape(-1)[soft], alpha.reshape(-1)
    solid = (pixels[soft] > 0.5) | mask.take(soft)
    pixels[soft[np.bincount(parts, solid)[parts] == 0]] = 0


def _enlarge(small: Estimate, slopes: ProbMap, image: Pixels) -> Region:
    """Resizes alpha to the *image* (H,W,3). Where it is soft, the *slopes* (h,w,3) add the detail of a larger image."""
    alpha = resize(small.alpha, image.shape[:2])
    soft = np.flatnonzero((alpha > 0) & (alpha < 1))  # faster than a mask as the index
    colors = colors_at(image, soft).astype(np.float32)
    if len(soft) and image.shape[0] > len(small.pixels):
        slopes, coarse = sample([slopes, small.pixels], soft, alpha.shape)
        alpha.reshape(-1)[soft] = shift_alpha(alpha.take(soft), slopes, colors - coarse)  # faster than put()
    return Region(small, image, alpha, soft, colors)


def sample(images: Iterable[NDArray[Any]], indices: NDArray[np.intp], size: tuple[int, ...]) -> list[NDArray[Any]]:
    """Values (n,3) that each of the *images* (h,w,3) would have at flat *indices*, if it were resized to *size*."""
    square = np.resize(indices.astype(np.int32), (math.isqrt(len(indices)) + 1,) * 2)  # OpenCV limits the sides
    rows = square // size[1]
    y, x = (rows.astype(np.float32) + 0.5) / size[0], ((square - rows * size[1]).astype(np.float32) + 0.5) / size[1]
    maps = ((image, x * image.shape[1] - 0.5, y * image.shape[0] - 0.5) for image in images)
    sampled = (cv2.remap(*own, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE) for own in maps)
    return [values.reshape(-1, 3)[: len(indices)] for values in sampled]
