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

from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import warp
from gsanet.runtime.interface import Timer, untimed
from gsanet.segment.inference.agreement import agree_on_object
from gsanet.segment.inference.frame_by_frame import Follower
from gsanet.segment.inference.frames import FlowLink, FrameInfo, FrameState
from gsanet.segment.inference.keyframes import (
    KeyframeInterval,
    flows_to_keyframes,
    group_start_of_shots,
    interpolate_maps,
    masks_agree,
    split_at_keyframes,
    total_backward_flow,
    total_forward_flow,
)
from gsanet.segment.inference.links import FlowLinker
from gsanet.segment.inference.neighbors import with_neighbors
from gsanet.utils.masks import THRESHOLD
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.clip import Frame
from gsanet.video.resize import resize

INTERVAL = 2
"""Distance of the key frames without the first network."""

FLOW_SIZE = 448
"""Long side of the frames between which flow is computed."""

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
            agree = masks_agree(start.max(0), end.max(0), flows, overlap, threshold)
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
    for group in group_start_of_shots(intervals, 1 if given else follower.revised):
        with timer("refine"):
            segmented = _segment_keyframes(group, follower, start, given, image_of)
        while group:  # frees each interval as soon as possible
            interval, end = group.pop(0), segmented.pop(0)
            yield from zip(interval.between, fill(interval.between, interval.links, start, end), strict=True)
            yield interval.keyframe, end
            start = end


def _segment_keyframes(
    group: Sequence[KeyframeInterval], follower: Follower, maps: Maps, given: Mapping[int, Maps], image_of: ImageOf
) -> list[Maps]:
    """Maps (K,h,w) of consecutive key frames. Several are the start of a shot, and are revised from last to first.

    Args:
        maps: of the key frame before them.
    """
    forward = [total_forward_flow(interval.links) for interval in group[1:]]
    agree_on_object(group, forward)
    segmented = []
    for interval in group:
        info = interval.keyframe.info
        if info.index in given:
            maps = given[info.index]
        else:
            maps = follow(follower, interval.keyframe, image_of(info), maps, interval.links)
        segmented.append(maps)
    for number in reversed(range(len(forward))):
        later, _ = forward[number].warp(segmented[number + 1][0])
        segmented[number] = follower.revise(number, segmented[number][0], later)[None]
    return segmented


def propagate_without_delay(
    frames: Iterable[FrameState], follower: Follower, image_of: ImageOf, timer: Timer
) -> Iterator[tuple[FrameState, Maps]]:
    """Like :func:`propagate`, but no frame waits, and the first network has run on all of them.

    The correction of a key frame, the difference between both networks, moves with the object to the frames after it.
    """
    maps = correction = np.zeros((0, 0, 0), np.float32)
    links: list[FlowLink] = []
    for frame in frames:
        links = [] if frame.link is None else [*links, frame.link]
        assert frame.found is not None
        found = frame.found
        if frame.is_keyframe or not links:
            with timer("refine"):
                maps = follow(follower, frame, image_of(frame.info), maps, links)
            correction, links = maps[0] - resize(found, (maps.shape[1], maps.shape[2])), []
            yield frame, maps
        else:
            size = (correction.shape[0], correction.shape[1])
            correction = warp(correction, resize_flow(links[-1].backward_flow, size))
            correction *= resize(links[-1].backward_confidence, size)
            yield frame, np.clip(resize(found, size) + correction, 0, 1)[None]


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
        return follower.step(image, expected, frame.found)
    follower.start_shot()
    size = last.shape if frame.found is None else (max(1, len(last)), *frame.found.shape)
    return follower.step(image, np.zeros(size, np.float32), frame.found)
