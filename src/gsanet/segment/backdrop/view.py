"""A reduced frame without its black bars, and the way from its key back to the whole frame."""

from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.backdrop.bars import scaled_place
from gsanet.segment.backdrop.drawn import FAINT
from gsanet.segment.backdrop.surface import (
    Backdrop,
    difference,
)
from gsanet.utils.masks import dilated, object_mask, uncertain_pixels
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size, resize


class KeyedFrame(NamedTuple):
    """A frame after :meth:`gsanet.segment.backdrop.finder.BackdropFinder.key`."""

    probability: ProbMap
    backdrop: Backdrop | None = None
    by_color: float = 0
    """The share of the mask that its colors prove."""

    def corrected_iou(self, predicted: float | None) -> float | None:
        """The IoU that the tracker has *predicted*, without its doubt about this share."""
        return None if predicted is None else predicted + (1 - predicted) * self.by_color


class FrameView:
    """The part of a frame between its black bars, with the mask of the networks. The frame has the long *side*."""

    def __init__(self, pixels: Pixels, area: Place, probability: ProbMap, threshold: float, side: int) -> None:
        self._whole = limited_size(pixels.shape[:2], side)
        self._area = scaled_place(area, pixels.shape, self._whole)
        self._pixels, self._probability, self._threshold = pixels, probability, threshold
        rows, columns = self._area
        self.size = (rows.stop - rows.start, columns.stop - columns.start)

    @cached_property
    def image(self) -> ImageArray:
        """RGB (h,w,3). Most frames of a shot without a backdrop never need it."""
        return np.ascontiguousarray(resized_rgb(self._pixels, self._whole)[self._area])

    @cached_property
    def mask(self) -> Mask:
        """Of the networks, (h,w)."""
        return np.ascontiguousarray(object_mask(resize(self._probability, self._whole), self._threshold)[self._area])

    @cached_property
    def sure(self) -> Mask:
        """The part of the mask of which the networks are sure."""
        return self.mask & ~uncertain_pixels(resize(self._probability, self._whole))[self._area]

    @cached_property
    def ring(self) -> Mask:
        """Around the subject of a thumbnail, beyond its hair. Without one, it is all that is not in the mask."""
        ring = dilated(self.mask, 5) & ~dilated(self.mask, 2)
        return ring if ring.any() else ~self.mask

    def keyed(self, mask: Mask, backdrop: Backdrop) -> KeyedFrame:
        """The whole frame, from the *mask* and the *backdrop* of this part."""
        by_color = share(difference(self.image, backdrop.plate) >= FAINT, mask) if backdrop.alpha is None else 1
        noise = None if backdrop.noise is None else self.pad(backdrop.noise)
        whole = replace(backdrop, plate=self.pad(backdrop.plate), noise=noise)
        return KeyedFrame(self.pad(mask.astype(np.float32)), whole, by_color)

    def crop(self, alpha: ImageArray) -> ImageArray:
        """The same part of a plane (H,W)."""
        return np.ascontiguousarray(resize(alpha, self._whole)[self._area])

    def pad[Values: np.generic](self, values: NDArray[Values]) -> NDArray[Values]:
        """*values* (h,w) or (h,w,3) of this part, with black bars."""
        whole = np.zeros((*self._whole, *values.shape[2:]), values.dtype)
        whole[self._area] = values
        return whole


def share(mask: Mask, where: Mask) -> float:
    """The share of the pixels *where* that are in a *mask*; 1 without such pixels."""
    return float(mask[where].mean()) if where.any() else 1.0
