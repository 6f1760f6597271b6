"""Keeps the alpha of the tiles that have hardly changed since an earlier frame of a video."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.graph import Graph
from gsanet.segment.matting.network import CELL, FAINT, MULTIPLE, estimate, shift_alpha
from gsanet.utils.masks import bounding_box, uncertain_pixels
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.resize import resize

TILE = CELL * MULTIPLE
"""Side of a tile, in pixels of the network's input."""

_COLOR_CHANGE, _MAP_CHANGE = 20, 0.2
"""Largest mean differences of a cell that keeps its alpha: of its colors from 0 to 255, and of its map. The outline has
then moved by less than a pixel of the network's input."""

_AROUND = np.ones((5, 5), np.uint8)
"""The cells around the outline whose colors count."""


class TileCache:
    """Runs the matting network on the box around the changed tiles.

    In a cell, alpha is a linear function of color. So the stored slopes follow small changes without the network. Each
    tile is compared with the frame that its alpha is from, so slow changes cannot pile up.
    """

    def __init__(self) -> None:
        self._place: Place | None = None
        self._image: ImageArray

    def estimate(
        self, place: Place, image: ImageArray, probability: ProbMap, network: Graph
    ) -> tuple[ProbMap, ProbMap]:
        """As :func:`gsanet.segment.matting.network.estimate`, for the next frame's *place*."""
        if place != self._place or image.shape != self._image.shape:
            self._place, self._image, self._probability = place, image.copy(), probability.copy()
            self._alpha, self._slopes = estimate(image, probability, network)
        elif (changed := self._changed_tiles(image, probability)).any():
            self._update(changed, image, probability, network)
        return self._alpha_for(image), self._slopes.copy()

    def _changed_tiles(self, image: ImageArray, probability: ProbMap) -> NDArray[np.bool_]:
        rows, columns = len(image) // TILE, image.shape[1] // TILE
        cells = (rows * MULTIPLE, columns * MULTIPLE)
        is_soft = uncertain_pixels(cv2.blur(resize(self._alpha, cells), (3, 3)))
        is_same = cv2.inRange(resize(cv2.absdiff(image, self._image), cells), (0,) * 3, (_COLOR_CHANGE,) * 3)
        changed = (is_same == 0) & (cv2.dilate(is_soft.view(np.uint8), _AROUND) > 0)
        changed |= resize(cv2.absdiff(probability, self._probability), cells) > _MAP_CHANGE
        return changed.reshape(rows, MULTIPLE, columns, MULTIPLE).any((1, 3))

    def _update(self, changed: NDArray[np.bool_], image: ImageArray, probability: ProbMap, network: Graph) -> None:
        """Renews the whole box around the *changed* tiles. The network gets one more tile on each side."""
        box, around = bounding_box(changed), bounding_box(changed, margin=1)
        assert box and around
        alpha, slopes = np.empty_like(self._alpha), np.empty_like(self._slopes)
        pixels, cells = _scaled(around, TILE), _scaled(around, MULTIPLE)
        inputs = np.ascontiguousarray(image[pixels]), np.ascontiguousarray(probability[pixels])
        alpha[pixels], slopes[cells] = estimate(*inputs, network)
        pixels, cells = _scaled(box, TILE), _scaled(box, MULTIPLE)
        self._image[pixels], self._probability[pixels] = image[pixels], probability[pixels]
        self._alpha[pixels], self._slopes[cells] = alpha[pixels], slopes[cells]

    def _alpha_for(self, image: ImageArray) -> ProbMap:
        """The stored alpha, moved along the slopes to the colors of an *image*. Only soft pixels change."""
        alpha = self._alpha.copy()
        soft = np.flatnonzero((alpha > FAINT) & (alpha < 1 - FAINT))
        rows, columns = np.divmod(soft, alpha.shape[1])
        new, old = (own.reshape(-1, 3).take(soft, 0).astype(np.float32) for own in (image, self._image))
        alpha.put(soft, shift_alpha(alpha.take(soft), self._slopes[rows // CELL, columns // CELL], new - old))
        return alpha


def _scaled(place: Place, factor: int) -> Place:
    rows, columns = place
    return np.s_[rows.start * factor : rows.stop * factor, columns.start * factor : columns.stop * factor]
