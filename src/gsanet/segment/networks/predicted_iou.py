"""Predicts the intersection over union of each mask with the true one, so that users know which frames to check.

A regression weighs how certain the second network is, and how well it agrees with the first one and with the flow.
"""

import numpy as np
from numpy.typing import NDArray

from gsanet.flow.warping import warp
from gsanet.segment.motion.frames import FlowLink
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.resize import limit_size, resize

WEIGHTS = np.array([1.0, 0.1, 0.12, 1.17])
"""Of :meth:`IouPredictor.features`. ``python -m training.predicted_iou`` fits them."""

UNSURE = 0.82
"""Frames with a lower predicted IoU are worth a look. The same command finds this value."""

OFFSET = 1.02
"""Shares enter the regression as the logarithm of their distance from this value."""


class IouPredictor:
    """Call it with the frames of one clip, in order."""

    def __init__(self) -> None:
        self._last: ProbMap | None = None
        self._found = 1.0
        """The share of the last key frame's mask that the first network has found."""

    def __call__(self, probability: ProbMap, link: FlowLink | None, found: ProbMap | None = None) -> float:
        """The predicted IoU of the mask of a map (h,w). *found* is what the first network found in a key frame."""
        return float(np.clip(OFFSET - np.exp(self.features(probability, link, found) @ WEIGHTS), 0, 1))

    def features(self, probability: ProbMap, link: FlowLink | None, found: ProbMap | None) -> NDArray[np.float64]:
        """The evidence of a frame, (4,)."""
        small = limit_size(probability, 448) if link is None else resize(probability, link.backward_flow.shape[:2])
        last = (
            small if link is None or self._last is None else warp(resize(self._last, small.shape), link.backward_flow)
        )
        self._last, mask, before = small, object_mask(small), object_mask(last)
        if found is not None:
            self._found = _area_ratio(mask & object_mask(resize(found, small.shape)), mask)
        mean = float(small[mask].mean()) if mask.any() else 1 - float(small.max())
        shares = [mean, _area_ratio(mask & before, mask | before), self._found]
        return np.append(np.log(OFFSET - np.array(shares)), 1)


def _area_ratio(part: NDArray[np.bool_], whole: NDArray[np.bool_]) -> float:
    return (np.count_nonzero(part) + 1) / (np.count_nonzero(whole) + 1)
