"""Follows the prominent object without later frames, as with a live camera."""

from collections.abc import Iterable, Iterator

import numpy as np

from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import warp
from gsanet.runtime.interface import Timer
from gsanet.segment.inference.follower import START_KEYFRAMES, ObjectFollower
from gsanet.segment.inference.frame_by_frame import Follower
from gsanet.segment.inference.frames import FlowLink, FrameState
from gsanet.segment.inference.propagation import MAX_IMAGE_SIDE, ImageOf, follow
from gsanet.segment.inference.whole_objects import is_uncertain, whole_objects
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limit_size, resize


def propagate_online(
    frames: Iterable[FrameState], follower: Follower, image_of: ImageOf, timer: Timer
) -> Iterator[tuple[FrameState, Maps]]:
    """Yields each of the *frames* with its map (1,h,w) at once. The first network has run on all of them.

    The correction of a key frame, the difference between both networks, moves with the object to the frames after it.
    """
    maps = correction = np.zeros((0, 0, 0), np.float32)
    links: list[FlowLink] = []
    for frame in frames:
        assert frame.found is not None
        if frame.link is None:
            links, shot = [], _ShotSegmenter(follower)
        else:
            links.append(frame.link)
        if frame.is_keyframe or not links:
            with timer("refine"):
                maps = shot.segment(frame, image_of(frame.info), maps, links)
            correction, links = maps[0] - resize(frame.found, (maps.shape[1], maps.shape[2])), []
            yield frame, maps
        else:
            size = (correction.shape[0], correction.shape[1])
            correction = warp(correction, resize_flow(links[-1].backward_flow, size))
            correction *= resize(links[-1].backward_confidence, size)
            yield frame, np.clip(resize(frame.found, size) + correction, 0, 1)[None]


class _ShotSegmenter:
    """Segments the key frames of one shot.

    Its first frame shows no motion, so the next key frame with an object starts anew. If the first network is
    uncertain, a few more do, and decide with those before them.
    """

    def __init__(self, follower: Follower) -> None:
        self._follower = follower
        self._images: list[ImageArray] = []
        self._found: list[ProbMap] = []

    def segment(self, frame: FrameState, image: ImageArray, last: Maps, links: list[FlowLink]) -> Maps:
        """The map (1,h,w) of the next key frame. Arguments as for :func:`follow`."""
        assert frame.found is not None
        follower, is_start = self._follower, len(self._found) < START_KEYFRAMES
        if isinstance(follower, ObjectFollower) and links and is_start and object_mask(frame.found).any():
            self._images.append(limit_size(image, MAX_IMAGE_SIDE).copy())  # a camera may reuse its array
            self._found.append(frame.found)
            if is_uncertain(self._found):
                return follower.start_with(image, whole_objects(follower.network, self._images, self._found)[-1])
            if len(self._found) == 1:
                links = []
        return follow(follower, frame, image, last, links)
