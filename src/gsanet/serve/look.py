"""Draws a frame of a download as the page shows it: edits, crop, tint, outline and background."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import ImageColor

from gsanet.results.background import BLUR, GRAYSCALE, Background, composite
from gsanet.results.edits import Box
from gsanet.results.render import FrameRenderer
from gsanet.segment import FrameResult
from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.serve.preview_options import ExportOptions
from gsanet.utils.types import ImageArray
from gsanet.video.readers.source_colors import SourceColors, add_remainder
from gsanet.video.resize import resize

_OUTLINE = 1 / 300
"""Width of the outline, as a fraction of the long side. The shader of the page uses the same value."""


def styled(
    result: FrameResult,
    export: ExportOptions,
    background: Background | None,
    crop: Box,
    size: tuple[int, int],
    source: SourceColors | None = None,
) -> NDArray[Any]:
    """A *crop* of the frame, scaled to *size* (h,w): RGBA if the background is transparent, else RGB.

    With the colors of a *source*, it is RGBA with 16 bits.
    """
    cutout = FrameRenderer(result, edits=export).cutout
    image = _cut(cutout, crop, size)
    if export.tint is not None:
        tint = np.array(ImageColor.getrgb(export.tint)[:3], np.float32)
        image[..., :3] = image[..., :3] * np.float32(1 - TINT_WEIGHT) + tint * np.float32(TINT_WEIGHT)
    if export.outline is not None:
        width = max(cutout.shape[:2]) * _OUTLINE * size[0] / crop[3]
        _draw_outline(image, ImageColor.getrgb(export.outline)[:3], width)
    alpha = image[..., 3]
    if background is not None and export.background not in (BLUR, GRAYSCALE):  # it fills the crop
        image = composite(image, background(result.copy_with(image=image[..., :3]), alpha))
    elif export.background != "transparent":
        behind = result.image if background is None else background(result, cutout[..., 3])
        image = composite(image, _cut(behind, crop, size, replicate=export.background == BLUR))
    if source is None:
        return image
    return add_remainder(image, alpha, _cut(source.remainder(result.name, result.image), crop, size))


def _cut(image: NDArray[Any], crop: Box, size: tuple[int, int], *, replicate: bool = False) -> NDArray[Any]:
    """A copy of a part of an image (H,W,C), scaled to *size* (h,w). Beyond the image it is 0, or repeats its border."""
    x, y, width, height = crop
    rows, columns = image.shape[:2]
    if size[0] < height:  # interpolation alone would skip pixels
        image = resize(image, (max(1, round(rows * size[0] / height)), max(1, round(columns * size[1] / width))))
    reduction = np.divide(image.shape[1::-1], (columns, rows))
    step = reduction * (width, height) / size[::-1]
    matrix = np.column_stack([np.diag(step), reduction * (x, y) + (step - 1) / 2])
    flags = cv2.WARP_INVERSE_MAP | (cv2.INTER_NEAREST if size == (height, width) else cv2.INTER_LINEAR)
    part: NDArray[Any] = cv2.warpAffine(image, matrix, size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)
    if not replicate:  # a constant border would darken the outermost pixels of an enlarged image
        left, right = (max(0, round((side - x) * size[1] / width)) for side in (0, columns))
        top, bottom = (max(0, round((side - y) * size[0] / height)) for side in (0, rows))
        part[:top] = part[bottom:] = part[:, :left] = part[:, right:] = 0
    return part


def _draw_outline(image: ImageArray, color: tuple[int, ...], width: float) -> None:
    """Draw a soft line around the alpha of an RGBA image (H,W,4). Its *width* may be a fraction of pixels."""
    alpha, radius = np.ascontiguousarray(image[..., 3]), int(width)
    distance = np.hypot(*np.mgrid[-radius - 1 : radius + 2, -radius - 1 : radius + 2])
    inner, outer = (cv2.dilate(alpha, (distance < reach + 0.3).view(np.uint8)) for reach in (radius, radius + 1))
    at = (outer > 0) & (alpha < 255)
    line = (inner[at] + (outer[at] - inner[at]) * (width - radius)) / 255 * (1 - alpha[at] / 255)
    own = alpha[at] / 255 * (1 - line)
    mixed = (image[at, :3] * own[:, None] + np.outer(line, color)) / np.maximum(own + line, 1e-6)[:, None]
    image[at] = np.rint(np.column_stack([mixed, 255 * (own + line)]))
