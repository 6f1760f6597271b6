"""What the propagation network remembers of a key frame: features and colors of the object and of its surroundings."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.graph import Features
from gsanet.segment.propagation.background import MaskedImage
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray, Maps, Place, ProbMap
from gsanet.video.resize import resize

STRIDE = 4
"""Side of a cell, in pixels."""

CELLS = 192
"""Cells that are remembered of the object, and of the background."""

_BINS, _RANGES = [16] * 3, [0, 256] * 3

_FAR = 100
"""Position of cells that stand in for a side that the frame does not show. Nothing matches them."""


class KeyframeMemory(NamedTuple):
    """The first axis of each field has the object and the background."""

    features: Maps
    """Features of the encoder and colors, (2,CELLS,C)."""
    positions: Maps
    """x and y from the object's centroid, as fractions of the frame, (2,CELLS,2)."""
    histograms: Maps
    """Pixels of each color, (2,16,16,16)."""


def remember(frame: MaskedImage, place: Place, features: Sequence[Features]) -> KeyframeMemory:
    """Memory of a *place* in a frame, which has these *features* (C,h,w) at several strides."""
    image, probability = frame.image[place], frame.probability[place]
    size = (image.shape[0] // STRIDE, image.shape[1] // STRIDE)
    in_cells = resize(probability, size)
    sides = (in_cells > 0.7, in_cells < 0.3)
    rows, columns = np.unravel_index(np.stack([_choose_cells(side) for side in sides]), size)
    levels = [
        resize(np.ascontiguousarray(np.asarray(level, np.float32).transpose(1, 2, 0)), size) for level in features
    ]
    levels.append(resize(image, size).astype(np.float32) / 127.5 - 1)
    pixels = STRIDE * (np.stack([columns, rows], -1) + 0.5) + (place[1].start, place[0].start)
    positions = (pixels - centroid(frame.probability)) / frame.probability.shape[::-1]
    positions[[not side.any() for side in sides]] = _FAR
    masks = (probability > 0.7, probability < 0.3)
    return KeyframeMemory(
        np.concatenate([level[rows, columns] for level in levels], -1),
        positions.astype(np.float32),
        np.stack([cv2.calcHist([image], [0, 1, 2], mask.view(np.uint8), _BINS, _RANGES) for mask in masks]),
    )


def _choose_cells(side: NDArray[np.bool_]) -> NDArray[np.intp]:
    """Flat indices of cells in a mask (h,w). They are denser at its outline, so that thin parts have some."""
    total = np.cumsum(side / (2 + distance_to(~side).clip(max=16)), dtype=np.float64)
    return np.searchsorted(total, (np.arange(CELLS) + 0.5) / CELLS * total[-1])


def centroid(probability: ProbMap) -> NDArray[np.float64]:
    """x and y of the object in a map (H,W), in pixels. Without an object, it is the middle of the map."""
    moments = cv2.moments(probability)
    if moments["m00"] < 1:
        return np.array(probability.shape[::-1]) / 2
    return np.array([moments["m10"], moments["m01"]]) / moments["m00"]


def color_odds(memories: Sequence[KeyframeMemory]) -> ImageArray:
    """Log odds that a color is the object's, (16,16,16). 128 is even."""
    on_object, beside = np.sum([memory.histograms for memory in memories], 0) + 2
    return np.asarray(128 + 20 * np.log(on_object / beside)).clip(0, 255).astype(np.uint8)


def look_up(table: ImageArray, image: ImageArray) -> ImageArray:
    """The entries (h,w) of a *table* (16,16,16) for the colors of an *image* (h,w,3)."""
    red, green, blue = cv2.split(image >> 4)
    return table.take(red.astype(np.uint16) << 8 | green << 4 | blue)
