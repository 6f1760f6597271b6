"""Computes flow on reduced images."""

from collections.abc import Sequence

import cv2

from gsanet.flow.base import FlowMethod, Pair, require_pair
from gsanet.flow.color_wheel import Flow
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.resize import limit_size

SMALLEST = 16
"""Minimum long side in pixels. No method finds motion in smaller images."""


class ScaledFlow(FlowMethod):
    """Runs a flow method on images reduced to *long_side* (area interpolation).

    The flow is resized to the original size (bilinear), and its vectors are scaled to original pixels. Smaller images
    are not resized.
    """

    def __init__(self, method: FlowMethod, long_side: int) -> None:
        if long_side < SMALLEST:
            raise GsanetError(f"the long side for flow must be at least {SMALLEST} pixels, got {long_side}")
        self._method = method
        self.batch, self.parallel = method.batch, method.parallel
        self.long_side = long_side

    def __call__(self, first: ImageArray, second: ImageArray) -> Flow:
        return self.many([(first, second)])[0]

    def many(self, pairs: Sequence[Pair]) -> list[Flow]:
        for pair in pairs:
            require_pair(*pair)
        small = [(limit_size(first, self.long_side), limit_size(second, self.long_side)) for first, second in pairs]
        return [
            resize_flow(flow, first.shape[:2]) for flow, (first, _) in zip(self._method.many(small), pairs, strict=True)
        ]


def resize_flow(flow: Flow, size: tuple[int, int]) -> Flow:
    """Resizes flow (h,w,2) to *size* (H,W), and scales its vectors to pixels of the new size."""
    height, width = size
    if flow.shape[:2] == size:
        return flow
    ratio = (width / flow.shape[1], height / flow.shape[0], 0, 0)
    return cv2.resize(cv2.multiply(flow, ratio), (width, height), interpolation=cv2.INTER_LINEAR)
