"""Masks of a clip without a network that can follow objects."""

from collections.abc import Callable
from functools import partial

import numpy as np

from gsanet.segment.engine.follower import ObjectFollower
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.load import SecondNetwork
from gsanet.segment.networks.mask_network import MaskNetwork
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import resize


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


def make_follower(
    network: SecondNetwork | None,
    find: Callable[[FrameState], ProbMap],
    input_side: int,
    *,
    is_photo: bool,
) -> Follower:
    """Follows the prominent object of a clip with the second network, if there is one.

    Args:
        find: runs the first network on a frame.
        input_side: of the second network's input (:meth:`MaskNetwork.encode`).
        is_photo: the clip has a single frame.
    """
    if network is None:
        return FrameByFrame(find)
    if not isinstance(network, MaskNetwork):
        return FrameByFrame(find, lambda image, found: network(image, resize(found, (image.shape[0], image.shape[1]))))
    if is_photo:
        return FrameByFrame(find, partial(_refine_photo, network, input_side))
    return ObjectFollower(network, input_side=input_side)


def _refine_photo(network: MaskNetwork, input_side: int, image: ImageArray, found: ProbMap) -> ProbMap:
    """Both networks look for the object, and the second one refines their mean."""
    prominent = network.find_prominent(image)
    expected = np.mean([resize(found, (prominent.shape[0], prominent.shape[1])), prominent], axis=0)
    refined: ProbMap = ObjectFollower(network, input_side=input_side).step(image, expected[None])[0]
    return refined
