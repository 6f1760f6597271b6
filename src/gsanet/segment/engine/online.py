"""Follows the prominent object without later frames, as with a live camera."""

from collections.abc import Callable, Iterable, Iterator

import cv2
import numpy as np

from gsanet.runtime.interface import Timer, untimed
from gsanet.segment.engine.follower import START_KEYFRAMES, ObjectFollower
from gsanet.segment.engine.frame_by_frame import Follower
from gsanet.segment.engine.loop import MAX_IMAGE_SIDE, ImageOf, follow
from gsanet.segment.engine.whole_objects import whole_objects
from gsanet.segment.motion.frames import FlowLink, FrameState
from gsanet.segment.motion.keyframes import total_backward_flow
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limit_size, resize

_AROUND = np.ones((9, 9), np.uint8)
"""The surroundings of a pixel of the flow. A part of the object that the flow has missed shows beside its mask."""


def propagate_online(
    frames: Iterable[FrameState],
    follower: Follower,
    find: Callable[[FrameState], ProbMap],
    image_of: ImageOf,
    overlap: float = 0,
    timer: Timer = untimed,
) -> Iterator[tuple[FrameState, Maps]]:
    """Yields each of the *frames* with its map (1,h,w) at once.

    A frame between key frames gets the last map of the networks, warped along the flow.

    Args:
        find: runs the first network on a frame.
        overlap: minimum part of the object in which the flow is reliable. If it is smaller, the networks run.
    """
    maps = np.zeros((0, 0, 0), np.float32)
    links: list[FlowLink] = []
    for frame in frames:
        if frame.link is None:
            links, shot = [], _ShotSegmenter(follower)
        else:
            links.append(frame.link)
        if frame.is_keyframe or not shot.has_object:
            frame.found = find(frame)
            with timer("refine"):
                maps = shot.segment(frame, image_of(frame.info), maps, links)
        else:
            with timer("smooth"):
                total = total_backward_flow(links)
                warped, _ = total.warp(maps[0])
                is_reliable = _reliable_flow_fraction(warped, total.confidence) >= overlap
            if is_reliable:
                yield frame, warped[None]
                continue
            expected = np.float32(0.5) * (warped + resize(find(frame), (warped.shape[0], warped.shape[1])))
            with timer("refine"):
                maps = follower.segment_between(frame, image_of(frame.info), expected[None])
        links = []
        yield frame, maps


def _reliable_flow_fraction(probability: ProbMap, confidence: ProbMap) -> float:
    """The part of a warped object in which the flow is reliable, from 0 to 1. Both maps may have any size."""
    mask = object_mask(resize(probability, (confidence.shape[0], confidence.shape[1]))).view(np.uint8)
    unreliable = float((1 - confidence)[cv2.dilate(mask, _AROUND) > 0].sum())
    return max(0, 1 - unreliable / max(1, cv2.countNonZero(mask)))


class _ShotSegmenter:
    """Segments the key frames of one shot.

    Its first frame shows no motion, so the next frame with an object starts anew. If the first network is uncertain, a
    few more key frames do, and decide with those before them.
    """

    def __init__(self, follower: Follower) -> None:
        self._follower = follower
        self._images: list[ImageArray] = []
        self._found: list[ProbMap] = []

    @property
    def has_object(self) -> bool:
        """Whether the first network has found an object after the first frame. Until then, each frame is segmented."""
        return bool(self._found)

    def segment(self, frame: FrameState, image: ImageArray, last: Maps, links: list[FlowLink]) -> Maps:
        """The map (1,h,w) of the next key frame. Arguments as for :func:`follow`."""
        assert frame.found is not None
        if links and len(self._found) < START_KEYFRAMES and object_mask(frame.found).any():
            self._found.append(frame.found)
            if isinstance(self._follower, ObjectFollower):
                self._images.append(limit_size(image, MAX_IMAGE_SIDE).copy())  # a camera may reuse its array
                if whole := whole_objects(self._follower.network, self._images, self._found):
                    return self._follower.start_with(image, whole[-1])
            if len(self._found) == 1:
                links = []
        return follow(self._follower, frame, image, last, links)
