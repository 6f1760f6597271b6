"""Masks of a clip without a network that can follow objects."""

from collections.abc import Callable

from gsanet.segment.inference.follower import ObjectFollower
from gsanet.segment.inference.frames import FrameState
from gsanet.utils.types import ImageArray, Maps, ProbMap


class FrameByFrame:
    """Takes what the first network finds in each frame.

    Args:
        find: runs the first network on a frame.
        correct: changes the map of an image, by a network that cannot follow objects.
    """

    objects = slice(None)
    """As :attr:`ObjectFollower.objects`."""

    def __init__(
        self, find: Callable[[FrameState], ProbMap], correct: Callable[[ImageArray, ProbMap], ProbMap] | None = None
    ) -> None:
        self._find, self._correct = find, correct

    def start_shot(self) -> None:
        """There is nothing to forget."""

    def step(self, image: ImageArray, last: Maps, found: ProbMap | None = None, *, is_quiet: bool = False) -> Maps:
        """The map (1,h,w) of a key frame."""
        assert found is not None
        return (found if self._correct is None else self._correct(image, found))[None]

    def segment_between(self, frame: FrameState, image: ImageArray, expected: Maps) -> Maps:
        """The map (1,h,w) of a frame that is no key frame."""
        return self.step(image, expected, self._find(frame))


Follower = ObjectFollower | FrameByFrame
