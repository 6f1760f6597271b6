"""Crops a clip to another aspect ratio, around its objects."""

from collections.abc import Sequence
from math import ceil, nan

import cv2
import numpy as np

from gsanet.serve.preview_options import ExportOptions
from gsanet.serve.previews import Box, PreviewFrame

ASPECTS = {"9:16": 9 / 16, "1:1": 1.0}

SOCIAL_SIDES = 360, 1920
"""Minimum and maximum side of a video for Instagram and TikTok, in pixels."""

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
    aspect, widest = width / height * pixel_aspect, SOCIAL_SIDES[1] / SOCIAL_SIDES[0]
    aspect = ASPECTS.get(export.aspect or "", min(max(aspect, 1 / widest), widest) if export.social else aspect)
    aspect /= pixel_aspect
    boxes = np.array([_bounds(frame, export.objects) for frame in frames])
    found = ~np.isnan(boxes[:, 0])
    if not found.any():
        boxes[:], found[:] = (width / 2, height / 2) * 2, True
    boxes = np.stack([np.interp(range(len(boxes)), np.flatnonzero(found), edge[found]) for edge in boxes.T], 1)
    margin = _MARGIN * (boxes[:, 2:] - boxes[:, :2])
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
    return [(x, y, *crop.tolist()) for x, y in (path.round().astype(int) + padding).tolist()]


def _bounds(frame: PreviewFrame, objects: Sequence[int] | None) -> tuple[float, ...]:
    """Left, top, right and bottom of the chosen *objects* in a frame; NaN without any."""
    boxes = np.array([box for id, box in frame.boxes if objects is None or id in objects])
    return (*boxes[:, :2].min(0), *(boxes[:, :2] + boxes[:, 2:]).max(0)) if boxes.size else (nan,) * 4
