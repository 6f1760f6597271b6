"""Warps images and maps along optical flow, and measures how reliable the flow is."""

from functools import lru_cache
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.color_wheel import Flow
from gsanet.flow.resize import resize_flow
from gsanet.utils.types import ImageArray, ProbMap

COLOR_DIFFERENCE = 15.0
"""Standard deviation of the color difference, of 255, averaged over the channels and a window of 5 x 5."""

_INVERSION_STEPS = 2
"""More steps change no score, fewer cost half a point."""


def invert_flow(flow: Flow) -> Flow:
    """Approximates the flow (h,w,2) in the opposite direction by fixed-point iteration.

    This saves 12 ms per frame compared with a second flow computation, and costs 0.3 points of J&F. Where no pixel maps
    to, the result is wrong, and :func:`photometric_similarity` gives it a low confidence.
    """
    inverse = -flow
    for _ in range(_INVERSION_STEPS):
        inverse = -warp(flow, inverse)
    return inverse


def warp[Array: (NDArray[np.float32], NDArray[np.uint8])](values: Array, flow: Flow) -> Array:
    """Warps *values* (h,w) or (h,w,K) of another frame to this frame. *flow* (h,w,2) leads from here to there."""
    return cv2.remap(values, flow + pixel_grid(flow.shape), None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)


def warp_labels(labels: NDArray[np.uint16], flow: Flow) -> NDArray[np.uint16]:
    """Warps a label image (h,w) like :func:`warp`, without interpolation. Pixels from outside the image are 0."""
    return cv2.remap(labels, flow + pixel_grid(flow.shape), None, cv2.INTER_NEAREST, borderMode=cv2.BORDER_CONSTANT)


def photometric_similarity(image: ImageArray, other: ImageArray, flow: Flow) -> ProbMap:
    """Compares *image* (h,w,3) with *other* warped by *flow*. Returns a value from 0 to 1 for each pixel, (h,w)."""
    return color_similarity(image, warp(other, flow))


def color_similarity(image: ImageArray, other: ImageArray) -> ProbMap:
    """How much each pixel of an *image* (h,w,3) equals that of an *other* one, from 0 to 1."""
    difference = cv2.transform(cv2.absdiff(image, other), np.full((1, 3), 1 / 3, np.float32))
    squared = np.square(cv2.blur(difference, (5, 5)), dtype=np.float32)
    return cv2.exp(np.float32(-0.5 / COLOR_DIFFERENCE**2) * squared)


class AccumulatedFlow(NamedTuple):
    """Flow from a frame to another one several frames away."""

    flow: Flow
    """(h,w,2)"""
    confidence: ProbMap
    """(h,w)"""

    def warp(self, probability: ProbMap) -> ProbMap:
        """Warps the map (h',w') of the other frame to this one."""
        return warp(probability, resize_flow(self.flow, (probability.shape[0], probability.shape[1])))

    def then(self, further: AccumulatedFlow | None) -> AccumulatedFlow:
        """This flow, continued by that from the other frame to a *further* one."""
        if further is None:
            return self
        flow, confidence = warp(further.flow, self.flow), warp(further.confidence, self.flow)
        return AccumulatedFlow(self.flow + flow, self.confidence * confidence)


@lru_cache(6)
def pixel_grid(shape: tuple[int, ...]) -> Flow:
    """x and y of each pixel, (h,w,2)."""
    return np.dstack(np.meshgrid(np.arange(shape[1], dtype=np.float32), np.arange(shape[0], dtype=np.float32)))
