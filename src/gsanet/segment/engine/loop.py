"""Follows objects through a clip: the object that the first network finds, or those that the user has shown.

The second network runs on key frames. It gets the masks of the last key frame, warped along the optical flow, what the
first network finds, and a memory of earlier frames. The frames between two key frames get the mean of their masks,
warped along the flow. If these two disagree, the network runs on the middle frame, too, and each half is tried again.
So a quiet scene takes little work, and a scene with fast motion takes more.

Key frames are an old idea of video networks (Zhu et al., "Deep Feature Flow for Video Recognition", CVPR 2017). That
both sides must agree is ours.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from types import MappingProxyType

import numpy as np

from gsanet.runtime.interface import Timer, untimed
from gsanet.segment.engine.agreement import agree_on_object
from gsanet.segment.engine.follower import START_KEYFRAMES, ObjectFollower
from gsanet.segment.engine.frame_by_frame import Follower
from gsanet.segment.engine.whole_objects import whole_objects
from gsanet.segment.motion.frames import FlowLink, FrameInfo, FrameState
from gsanet.segment.motion.keyframes import (
    KeyframeInterval,
    flows_to_keyframes,
    group_start_of_shots,
    interpolate_maps,
    masks_agree,
    split_at_keyframes,
    total_backward_flow,
    total_forward_flow,
)
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.utils.masks import THRESHOLD
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.clip import Frame
from gsanet.video.resize import limit_size

INTERVAL = 2
"""Distance of the key frames without the first network."""

FLOW_SIZE = 448
"""Long side of the frames between which flow is computed."""

_QUIET = 0.965
"""Minimum mean confidence of the flow in a quiet scene. Videos of fast sports have up to 0.95."""

MAX_IMAGE_SIDE = 2560
"""Of the images of the first key frames, which are in memory together. No crop of the network needs more."""

ImageOf = Callable[[FrameInfo], ImageArray]
"""Returns the image (H,W,3) of a frame. It is called in frame order, except for frames between key frames."""


def link_frames(
    frames: Iterable[Frame], known: Callable[[FrameInfo], ProbMap | None] | None = None
) -> Iterator[FrameState]:
    """Frames for :func:`propagate` without the first network. Every second one is a key frame.

    Args:
        known: returns the map of a key frame in earlier results, if it has one. It takes the place of what the first
            network finds.
    """
    linker = FlowLinker(lookahead=True)
    for frame in with_neighbors(frames, lookahead=True, size=FLOW_SIZE):
        is_keyframe = not frame.info.index % INTERVAL
        state = FrameState(frame.info, None, linker(frame), frame.duplicates, is_keyframe=is_keyframe)
        if is_keyframe and known is not None:
            state.found = known(frame.info)
        yield state


def propagate(
    frames: Iterable[FrameState],
    follower: Follower,
    given: Mapping[int, Maps] = MappingProxyType({}),
    *,
    overlap: float = 0,
    threshold: float = THRESHOLD,
    image_of: ImageOf = attrgetter("image"),
    timer: Timer = untimed,
) -> Iterator[tuple[FrameState, Maps]]:
    """Yields all *frames* with the maps (K,h,w) of their objects.

    Args:
        frames: in order, with forward flow in their links.
        given: maps (K,H,W) by index of the frame. They hold exactly. Without them, there is one object: what the first
            network finds.
        overlap: minimum intersection over union of the masks that follow from two key frames. If it is smaller, the
            network runs on a frame between them.
        threshold: minimum probability of a pixel in these masks.
        timer: for the stages ``refine`` and ``smooth``.
    """

    def fill(between: Sequence[FrameState], links: Sequence[FlowLink], start: Maps, end: Maps) -> Iterator[Maps]:
        if not between:
            return
        with timer("smooth"):
            flows = flows_to_keyframes(links)
            pairs = zip(start[follower.objects], end[follower.objects], strict=True)
            agree = all(masks_agree(*pair, flows, overlap, threshold) for pair in pairs)
            middle = len(between) // 2
            interpolated = list(interpolate_maps(start, end, flows if agree else flows[middle : middle + 1]))
        if agree:
            yield from interpolated
            return
        with timer("refine"):
            (expected,) = interpolated
            in_middle = follower.segment_between(between[middle], image_of(between[middle].info), expected)
        yield from fill(between[:middle], links[: middle + 1], start, in_middle)
        yield in_middle
        yield from fill(between[middle + 1 :], links[middle + 1 :], in_middle, end)

    intervals = split_at_keyframes(frames, lambda frame: frame.is_keyframe or frame.info.index in given)
    start = np.zeros((0, 0, 0), np.float32)
    count = START_KEYFRAMES if isinstance(follower, ObjectFollower) and not given else 1
    for group in group_start_of_shots(intervals, count):
        with timer("refine"):
            keyframe = group[0].keyframe
            if keyframe.info.index in given:
                segmented = [given[keyframe.info.index]]
            elif isinstance(follower, ObjectFollower) and len(group) > 1:
                segmented = _segment_start(group, follower, image_of)
            else:
                segmented = [follow(follower, keyframe, image_of(keyframe.info), start, group[0].links)]
        while group:  # frees each interval as soon as possible
            interval, end = group.pop(0), segmented.pop(0)
            yield from zip(interval.between, fill(interval.between, interval.links, start, end), strict=True)
            yield interval.keyframe, end
            start = end


def _segment_start(group: Sequence[KeyframeInterval], follower: ObjectFollower, image_of: ImageOf) -> list[Maps]:
    """Maps (1,h,w) of the first key frames of a shot. They decide together what the object is."""
    keyframes = [interval.keyframe for interval in group]
    images = [limit_size(image_of(frame.info), MAX_IMAGE_SIDE) for frame in keyframes]
    forward = [total_forward_flow(interval.links) for interval in group[1:]]
    found = [frame.found for frame in keyframes if frame.found is not None]  # the last frame of a shot may have none
    if whole := whole_objects(follower.network, images[: len(found)], found):
        found = whole
        segmented = [follower.start_with(images[0], found[0])]
    else:
        found = agree_on_object(found, [total_backward_flow(interval.links) for interval in group[1:]], forward)
        follower.start_shot()
        segmented = [follower.step(images[0], np.zeros_like(found[0])[None], found[0])]
    for frame, probability in zip(keyframes, found, strict=False):
        frame.found = probability
    for interval, image in zip(group[1:], images[1:], strict=True):
        segmented.append(follow(follower, interval.keyframe, image, segmented[-1], interval.links))
    for number in reversed(range(len(forward))):
        later, _ = forward[number].warp(segmented[number + 1][0])
        segmented[number] = follower.revise(number, segmented[number][0], later)[None]
    return segmented


def follow(follower: Follower, frame: FrameState, image: ImageArray, last: Maps, links: Sequence[FlowLink]) -> Maps:
    """Maps (K,h,w) of a key frame.

    Args:
        last: maps of the last key frame.
        links: of the frames since then; none at the start of a shot.
    """
    if links:
        total = total_backward_flow(links)
        expected = np.stack([total.warp(probability)[0] for probability in last])
        if frame.found is None and not frame.is_keyframe:  # the last frame of a shot
            return follower.segment_between(frame, image, expected)
        is_quiet = np.mean([link.backward_confidence.mean() for link in links]) > _QUIET
        return follower.step(image, expected, frame.found, is_quiet=bool(is_quiet))
    follower.start_shot()
    size = last.shape if frame.found is None else (max(1, len(last)), *frame.found.shape)
    return follower.step(image, np.zeros(size, np.float32), frame.found)
