"""Replaces the propagation network where a run opens no packaged weights."""

import cv2
import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FrameState, Keyframe
from gsanet.utils.masks import object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

_AROUND = np.ones((9, 9), np.uint8)
"""A part that the flow has missed shows in this neighborhood of the mask."""


class FlowPropagator:
    """Warps the last map that a model has given along the links between the frames.

    Its methods are those of :class:`gsanet.segment.propagation.propagator.Propagator`.

    Args:
        index, probability: of the frame before the first one to warp to.
        threshold: of the masks.
    """

    def __init__(self, index: int, probability: ProbMap, threshold: float) -> None:
        self._threshold = threshold
        self._index = self._source_index = index
        self._drift = 0.0
        """The share of the object that the flow misses in one frame, if the next key frame shows it."""
        self._source = self._last = probability
        self._flow: AccumulatedFlow | None = None
        """From the last frame to that of the source. Each further warp would blur the map."""

    def set_keyframe(self, frame: Keyframe, probability: ProbMap) -> None:
        """Sets the key frame of the next frames. If it lies ahead, it shows how far the warped map will drift."""
        self._key_index, self._key_map = frame.info.index, probability
        if (steps := frame.info.index - self._index) > 1:
            expected = resize(frame.from_keyframe(self._source), (probability.shape[0], probability.shape[1]))
            warped, found = (object_mask(own, self._threshold) for own in (expected, probability))
            self._drift = np.count_nonzero(warped ^ found) / (1 + np.count_nonzero(warped | found)) / steps

    @timed("smooth")
    def step(self, frame: FrameState) -> ProbMap:
        """Map (h,w) of the next frame."""
        assert frame.link is not None
        self._flow = frame.link.backward.then(self._flow)
        self._last = self._flow.warp(self._source)
        self._index = frame.info.index
        return self._last

    @property
    def doubt(self) -> float:
        """The share of the last mask in which the flow is unreliable, or that has drifted. It is below 1."""
        if self._flow is None:
            return 0
        confidence = self._flow.confidence
        mask = object_mask(resize(self._last, (confidence.shape[0], confidence.shape[1])), self._threshold)
        failed = float((1 - confidence)[cv2.dilate(mask.view(np.uint8), _AROUND) > 0].sum())
        return float(max(failed / (1 + max(failed, int(mask.sum()))), self._drift * (self._index - self._source_index)))

    def correct(self, probability: ProbMap) -> ProbMap:
        """Replaces the last map, and returns the new one."""
        self._source = self._last = probability
        self._flow, self._source_index = None, self._index
        return probability

    def finish_keyframe(self) -> ProbMap:
        """The map of the key frame, which is the next frame."""
        self._index, self._drift = self._key_index, 0
        return self.correct(self._key_map)
