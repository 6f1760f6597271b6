"""Segments the frames of a camera, with key frames that arrive late (docs/engine.md)."""

import math
from collections import deque
from collections.abc import Callable
from functools import partial
from statistics import fmean
from time import perf_counter
from typing import NamedTuple

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FrameState, Keyframe
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.flow_propagator import FlowPropagator
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.propagation.propagator import Propagator
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import iou_at_least, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

_SMOOTH_FPS = 30
"""A higher frame rate does not make the masks coarser."""


class LateKeyframe(NamedTuple):
    """A key frame that is ready for :meth:`LivePropagator.renew`."""

    probability: ProbMap
    propagator: Propagator | None = None
    """Has it in its memory. None without a network, and without an object."""
    confirms: bool = False
    """Whether its frame has got about the same mask."""


class LivePropagator:
    """Follows all objects as one. The side of the *network* follows its speed and the frame rate *fps*.

    Without a network, the map is warped along the flow.
    """

    def __init__(self, network: PropagationNetwork | None, fps: float, threshold: float) -> None:
        self._network, self._threshold = network, threshold
        self._budget = SETTINGS.camera_load / min(fps, _SMOOTH_FPS)
        self._seconds: deque[float] = deque(maxlen=_SMOOTH_FPS)
        """Of the last steps."""
        self.side = SETTINGS.camera_sides[0]
        self._propagator: Propagator | FlowPropagator | None = None

    @property
    def doubt(self) -> float:
        """The share of the last mask that is uncertain."""
        return self._propagator.doubt if self._propagator else 0

    def step(self, frame: FrameState) -> ProbMap:
        """Map (h,w) of the next frame. It is empty until its shot has a key frame with an object."""
        if frame.link is None or self._propagator is None:
            self._propagator, probability = None, np.zeros(frame.reduced.shape[:2], np.float32)
        else:
            started, probability = perf_counter(), self._propagator.step(frame)
            self._seconds.append(perf_counter() - started)
        self._index, self._last = frame.info.index, MaskedImage(frame.reduced, probability)
        return probability

    def start_keyframe(self) -> Callable[[Keyframe, ProbMap], LateKeyframe]:
        """Makes the last frame a key frame. Another thread calls the returned function with its map."""
        if self._seconds:  # the time grows with the area
            self.side = int(np.clip(self.side * math.sqrt(self._budget / fmean(self._seconds)), *SETTINGS.camera_sides))
            self._seconds.clear()
        earlier = self._propagator if isinstance(self._propagator, Propagator) else None
        return partial(_encode_keyframe, self._network, earlier, self._last, self.side)

    def renew(self, keyframe: LateKeyframe, flow: AccumulatedFlow | None) -> None:
        """Takes the memory of a key frame. The *flow* leads to it from the last frame.

        The last map is more exact than a warped one. So it stays, unless the key frame has other objects.
        """
        image, probability = self._last
        if not (keyframe.confirms and flow):
            probability = flow.warp(keyframe.probability) if flow else keyframe.probability
        self._propagator = keyframe.propagator
        if keyframe.propagator:
            keyframe.propagator.continue_from(MaskedImage(image, probability))
        elif self._network is None:
            self._propagator = FlowPropagator(self._index, probability, self._threshold)


def _encode_keyframe(
    network: PropagationNetwork | None,
    earlier: Propagator | None,
    shown: MaskedImage,
    side: int,
    frame: Keyframe,
    probability: ProbMap,
) -> LateKeyframe:
    """For a key *frame* with its map. It was *shown* with that of the *earlier* propagator."""
    if network is None or not object_mask(probability).any():
        return LateKeyframe(probability)
    warps = SETTINGS.camera_warps
    propagator = earlier or Propagator(network, MaskedImage(frame.image, probability), side, warps=warps)
    mask = object_mask(resize(probability, shown.probability.shape[:2]))
    confirms = iou_at_least(mask, object_mask(shown.probability), SETTINGS.same_mask)
    return LateKeyframe(probability, propagator.with_past_keyframe(frame, probability, side), confirms)
