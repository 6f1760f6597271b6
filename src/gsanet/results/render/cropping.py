"""Crops an image to a box, and scales it."""

from collections.abc import Sequence
from math import ceil, floor
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.edits import Box
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import planes_of, with_planes
from gsanet.video.resize import resize


def fit_inside(box: Box, size: tuple[int, int]) -> tuple[int, int, int, int]:
    """A *box*, reduced around its center and moved until it lies on whole pixels in a frame of *size* (H,W)."""
    x, y, width, height = box
    scale = min(1, size[1] / width, size[0] / height)
    new_width, new_height = max(1, round(width * scale)), max(1, round(height * scale))
    left = min(max(round(x) + (width - new_width) // 2, 0), size[1] - new_width)
    top = min(max(round(y) + (height - new_height) // 2, 0), size[0] - new_height)
    return left, top, new_width, new_height


def crop_image(image: NDArray[Any], box: Box | None, size: tuple[int, int] | None = None) -> NDArray[Any]:
    """A part of an image (H,W) or (H,W,C), scaled to *size* (h,w) if given. Beyond the image it is 0.

    Without a *box*, the result is the image itself. Otherwise it is a copy.
    """
    if box is None:
        return image
    (x, y, width, height), (rows, columns) = box, image.shape[:2]
    size = size or (height, width)
    part = _resample(image, box, size)
    left, right = (max(0, round((side - x) * size[1] / width)) for side in (0, columns))
    top, bottom = (max(0, round((side - y) * size[0] / height)) for side in (0, rows))
    part[:top] = part[bottom:] = part[:, :left] = part[:, right:] = 0
    return part


def crop_layer(layer: Layer, box: Box, size: tuple[int, int]) -> Layer:
    """Like :func:`crop_image`. Planes need an even *size*."""
    first, *chroma = planes_of(layer.colors)
    halves = (_resample(plane, [value / 2 for value in box], (size[0] // 2, size[1] // 2)) for plane in chroma)
    return Layer(with_planes(layer.colors, (_resample(first, box, size), *halves)), crop_image(layer.alpha, box, size))


def _resample(image: NDArray[Any], box: Sequence[float], size: tuple[int, int]) -> NDArray[Any]:
    """Repeats the border of the *image*, because a constant one would darken its outermost pixels."""
    x, y, width, height = box
    step = np.divide((width, height), size[::-1])
    if size[0] < height:  # interpolation alone would skip pixels
        rows = _source_slice(y, height, step[1], image.shape[0])
        columns = _source_slice(x, width, step[0], image.shape[1])
        part, x, y = image[rows, columns], x - columns.start, y - rows.start
        image = resize(part, (max(1, round(part.shape[0] / step[1])), max(1, round(part.shape[1] / step[0]))))
        reduction = np.divide(image.shape[1::-1], part.shape[1::-1])
        step, (x, y) = reduction * step, reduction * (x, y)
    matrix = np.column_stack([np.diag(step), np.add((x, y), (step - 1) / 2)])
    flags = cv2.WARP_INVERSE_MAP | (cv2.INTER_LINEAR if (matrix % 1).any() else cv2.INTER_NEAREST)
    return cv2.warpAffine(image, matrix, size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)


def _source_slice(start: float, length: float, step: float, side: int) -> slice:
    """The pixels on one *side* of an image that a crop reads with this *step* between its pixels; at least one."""
    first = min(max(0, floor(start - step)), side - 1)
    return slice(first, max(first + 1, ceil(start + length + step)))
