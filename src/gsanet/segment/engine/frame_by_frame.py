"""Masks of a clip without a network that can follow objects."""

from collections.abc import Callable

from gsanet.segment.engine.follower import Follower
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.networks.load import ImageRefiner
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize


class FrameByFrame(Follower):
    """Takes what GSA-Net finds in each frame.

    Args:
        find: runs GSA-Net on a frame.
        correct: changes the map of an image.
    """

    def __init__(self, find: Callable[[FrameState], ProbMap], correct: ImageRefiner | None = None) -> None:
        self._find, self._correct = find, correct

    def step(self, frame: FrameState) -> ObjectMaps:
        found = self._find(frame)
        if self._correct is not None:
            found = self._correct(frame.image, resize(found, frame.pixels.shape[:2]))
        return {1: found}

    def segment_between(self, frame: FrameState, expected: ObjectMaps) -> ObjectMaps:
        return self.step(frame)
