"""Keeps the alpha of the tiles that have not changed since an earlier frame of a video."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.network import CELL, MULTIPLE, estimate
from gsanet.utils.masks import bounding_box, uncertain_pixels
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.resize import resize, resize_mask

TILE = CELL * MULTIPLE
"""Side of a tile, in pixels of the network's input."""

_COLOR_NOISE, _MAP_NOISE = 3, 0.1
"""Mean differences of a cell up to which it has not changed: of its colors from 0 to 255, and of its map."""

_Arrays = tuple[NDArray[Any], ...]

_AROUND = np.ones((5, 5), np.uint8)
"""The cells around the outline whose colors count."""


class TileCache:
    """Runs the network for edges on the box around the changed tiles.

    Each tile is compared with the frame that its alpha is from, so slow changes cannot pile up.
    """

    def __init__(self) -> None:
        self._place: Place | None = None
        self._image: ImageArray

    def estimate(
        self, place: Place, image: ImageArray, probability: ProbMap, free_weights: bool
    ) -> tuple[ProbMap, ProbMap]:
        """As :func:`gsanet.segment.matting.network.estimate`, for the next frame's *place*."""
        if place != self._place or image.shape != self._image.shape:
            self._place, self._image, self._probability = place, image.copy(), probability.copy()
            self._alpha, self._slopes = estimate(image, probability, free_weights)
        else:
            self._update(image, probability, free_weights)
        return self._alpha.copy(), self._slopes.copy()

    def _update(self, image: ImageArray, probability: ProbMap, free_weights: bool) -> None:
        changed = self._changed_tiles(image, probability)
        if (tiles := bounding_box(changed, margin=1)) is None:  # the network needs the surroundings of a tile
            return
        pixels, cells = _scaled(tiles, TILE), _scaled(tiles, MULTIPLE)
        image, probability = np.ascontiguousarray(image[pixels]), np.ascontiguousarray(probability[pixels])
        alpha, slopes = estimate(image, probability, free_weights)
        old: _Arrays = (self._image[pixels], self._probability[pixels], self._alpha[pixels], self._slopes[cells])
        fresh: _Arrays = (image, probability, alpha, slopes)
        for kept, new in zip(old, fresh, strict=True):
            kept[:] = cv2.copyTo(new, resize_mask(changed[tiles].astype(np.uint8), new.shape[:2]), kept.copy())

    def _changed_tiles(self, image: ImageArray, probability: ProbMap) -> NDArray[np.bool_]:
        rows, columns = len(image) // TILE, image.shape[1] // TILE
        cells = (rows * MULTIPLE, columns * MULTIPLE)
        is_soft = uncertain_pixels(cv2.blur(resize(self._alpha, cells), (3, 3)))
        is_same = cv2.inRange(resize(cv2.absdiff(image, self._image), cells), (0,) * 3, (_COLOR_NOISE,) * 3)
        changed = (is_same == 0) & (cv2.dilate(is_soft.view(np.uint8), _AROUND) > 0)
        changed |= resize(cv2.absdiff(probability, self._probability), cells) > _MAP_NOISE
        return changed.reshape(rows, MULTIPLE, columns, MULTIPLE).any((1, 3))


def _scaled(place: Place, factor: int) -> Place:
    rows, columns = place
    return np.s_[rows.start * factor : rows.stop * factor, columns.start * factor : columns.stop * factor]
