"""Crops a clip to another aspect ratio, around its objects."""

from collections.abc import Sequence
from math import ceil, nan

import cv2
import numpy as np

from gsanet.results.edits import Box, steady_box
from gsanet.serve.preview_options import ExportOptions
from gsanet.serve.previews import PreviewFrame
from gsanet.serve.social import SIDES

ASPECTS = {"9:16": 9 / 16, "1:1": 1.0}

_FLOOR = 0.92
"""Lowest place of the objects before an uploaded background, as a fraction of the height of the result."""

_MARGIN = 0.04
"""Space on each side of the objects, relative to their size."""

_SMOOTHING, _ROUNDS = 0.1, 25
"""The path of the crop is smoothed in rounds, each with this standard deviation in seconds. It moves like a calm
camera, and each round moves it back over the objects."""


def crops_around(
    frames: Sequence[PreviewFrame], export: ExportOptions, size: tuple[int, int], pixel_aspect: float, fps: float
) -> list[Box]:
    """The crop of each frame with the *size* (H,W). All have the same size: the largest that fits into the frame, or
    the smallest that holds the objects. It then reaches beyond the frame."""
    height, width = size
    if export.crop:
        return [_steady_crop(frames, export, size, pixel_aspect)] * len(frames)
    aspect = _aspect(export, width / height, pixel_aspect)
    boxes = np.array([_bounds(frame, export.objects) for frame in frames])
    found = ~np.isnan(boxes[:, 0])
    if not found.any():
        boxes[:], found[:] = (width / 2, height / 2) * 2, True
    boxes = np.stack([np.interp(range(len(boxes)), np.flatnonzero(found), edge[found]) for edge in boxes.T], 1)
    margin = _MARGIN * (boxes[:, 2:] - boxes[:, :2]) + export.reach
    low, high = np.floor(boxes[:, :2] - margin).clip(0), np.ceil(boxes[:, 2:] + margin).clip(0, (width, height))
    needed_width, needed_height = (high - low).max(0)
    crop_height = max(min(height, width / aspect), needed_height, needed_width / aspect)
    crop = np.array([ceil(crop_height * aspect - 0.01), ceil(crop_height - 0.01)])
    space = np.array([width, height]) - crop
    path = (low + high - crop) / 2
    for _ in range(_ROUNDS):
        path = cv2.GaussianBlur(path, (1, 0), 0, sigmaY=max(_SMOOTHING * fps, 0.1), borderType=cv2.BORDER_REPLICATE)
        path = path.clip(high - crop, low).clip(0, space.clip(0))
    # A person whom the bottom of the frame cuts off stays at the bottom.
    padding = np.where((False, np.median(boxes[:, 3]) > 0.98 * height), space, space // 2).clip(None, 0)
    if export.background == "file" and space[1] < 0:  # in the middle, the objects would float in its sky
        padding[1] = min(padding[1], max(high[:, 1].max(), boxes[:, 3].max() + (1 - _FLOOR) * crop[1]) - crop[1])
    return [(x, y, *crop.tolist()) for x, y in (path.round().astype(int) + padding).tolist()]


def placed(crop: Box, export: ExportOptions) -> Box:
    """The crop that shows the subject with the options ``scale`` and ``move``. The page uses the same formula."""
    x, y, width, height = crop
    new_width, new_height = width / export.scale, height / export.scale
    left = x + (width - new_width) / 2 - export.move[0] * new_width
    top = y + height - new_height - export.move[1] * new_height
    return round(left), round(top), max(1, round(new_width)), max(1, round(new_height))


def _aspect(export: ExportOptions, own: float, pixel_aspect: float) -> float:
    """Columns per row of the crop, for content that has the ratio *own*."""
    shown, widest = own * pixel_aspect, SIDES[1] / SIDES[0]
    allowed = min(max(shown, 1 / widest), widest) if export.social else shown
    return ASPECTS.get(export.aspect or "", allowed) / pixel_aspect


def _steady_crop(
    frames: Sequence[PreviewFrame], export: ExportOptions, size: tuple[int, int], pixel_aspect: float
) -> Box:
    """The box around the objects of all frames. It grows upward or to both sides to get its aspect ratio."""
    boxes = (box for frame in frames for id, box in frame.boxes if export.objects is None or id in export.objects)
    x, y, width, height = steady_box(boxes, size, export)
    aspect = _aspect(export, width / height, pixel_aspect)
    new_width, new_height = max(width, round(height * aspect)), max(height, round(width / aspect))
    left, top = x - (new_width - width) // 2, y + height - new_height
    if new_width <= size[1] and new_height <= size[0]:
        left, top = min(max(left, 0), size[1] - new_width), max(top, 0)
    return left, top, new_width, new_height


def _bounds(frame: PreviewFrame, objects: Sequence[int] | None) -> tuple[float, ...]:
    """Left, top, right and bottom of the chosen *objects* in a frame; NaN without any."""
    boxes = np.array([box for id, box in frame.boxes if objects is None or id in objects])
    return (*boxes[:, :2].min(0), *(boxes[:, :2] + boxes[:, 2:]).max(0)) if boxes.size else (nan,) * 4
