"""Measures all connected components of a mask at once."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.video.images.io import Mask


class MaskParts:
    """The connected components of a *mask* (h,w). Arrays have a value for the background, and one for each part."""

    def __init__(self, mask: Mask) -> None:
        _, self._labels, stats, centers = cv2.connectedComponentsWithStats(mask.view(np.uint8))
        self._pixels = np.flatnonzero(mask)
        self._own_labels = self._labels.take(self._pixels)
        self.areas, self.rows = stats[:, cv2.CC_STAT_AREA].clip(1), centers[:, 1]

    def share(self, where: Mask) -> NDArray[np.float64]:
        """The share of each part that lies in a mask (h,w)."""
        return np.asarray(np.bincount(self._own_labels, where.take(self._pixels), len(self.areas)) / self.areas)

    def mask(self, is_chosen: NDArray[np.bool_]) -> Mask:
        """The pixels (h,w) of some parts."""
        mask = np.zeros(self._labels.shape, bool)
        mask.put(self._pixels, is_chosen.take(self._own_labels))
        return mask
