"""The loop of the engine: for clips with and without prompts, online and offline, first runs and corrections.

The networks run on key frames. Frames between two of them get the mean of their maps, warped along the optical flow.
Where the two disagree, the second network runs on the middle frame, too. So a quiet scene takes little work.

Key frames are an old idea of video networks (Zhu et al., "Deep Feature Flow for Video Recognition", CVPR 2017). That
both sides must agree is ours.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType

import numpy as np

from gsanet.segment.engine.follower import Follower
from gsanet.segment.motion.frames import FlowLink, FrameState
from gsanet.segment.motion.keyframes import (
    flows_to_keyframes,
    interpolate_maps,
    masks_agree,
    reliable_part,
    split_at_keyframes,
    total_backward_flow,
)
from gsanet.segment.options import Options
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps


def follow(
    frames: Iterable[FrameState], follower: Follower, options: Options, given: Mapping[int, Maps] = MappingProxyType({})
) -> Iterator[tuple[FrameState, Maps]]:
    """Yields all *frames* with the maps (K,h,w) of their objects. Online, no frame waits for a later one.

    Args:
        frames: in order. Offline, their links have forward flow.
        given: maps (K,H,W) by index of the frame. They hold exactly.
    """
    last = np.zeros((1, 1, 1), np.float32)  # maps of the last segmented frame
    iou: float | None = None  # its predicted IoU
    links: list[FlowLink] = []  # of the frames since then
    intervals = split_at_keyframes(
        frames, lambda frame: options.online or frame.is_keyframe or frame.info.index in given
    )
    for interval in intervals:
        frame = interval[-1]
        if new_links := [own.link for own in interval if own.link]:
            links += new_links
            flow = total_backward_flow(links)
            expected = np.stack([flow.warp(probability)[0] for probability in last])
        else:
            follower.start_shot()
            size = last.shape[1:] if frame.found is None else frame.found.shape
            expected = np.zeros((len(last), *size), np.float32)
        is_key = frame.is_keyframe or not new_links
        is_warped = options.online and not is_key and reliable_part(expected[0], flow) >= options.keyframe_overlap
        if is_warped:
            frame.predicted_iou = iou
            yield frame, expected
            continue
        if frame.info.index in given:
            maps, frame.predicted_iou = given[frame.info.index], 1.0
        else:
            maps = follower.step(frame, expected) if is_key else follower.segment_between(frame, expected)
        yield from zip(interval, _fill(follower, options, interval, last, maps), strict=True)
        last, iou, links = maps, frame.predicted_iou, []


def _fill(follower: Follower, options: Options, frames: Sequence[FrameState], start: Maps, end: Maps) -> Iterator[Maps]:
    """Maps of the *frames* after one with the maps *start*. The last of them has the maps *end*."""
    if len(frames) > 1:
        middle = (len(frames) - 1) // 2
        # An error in a long interval spoils more frames.
        overlap = 1 - (1 - options.keyframe_overlap) * min(1, options.keyframe_interval / len(frames))
        with timed("smooth"):
            flows = flows_to_keyframes([frame.link for frame in frames if frame.link])
            pairs = zip(start[follower.objects], end[follower.objects], strict=True)
            agree = all(masks_agree(*pair, flows, overlap, options.threshold) for pair in pairs)
            interpolated = list(interpolate_maps(start, end, flows if agree else flows[middle : middle + 1]))
        if not agree:
            in_middle = follower.segment_between(frames[middle], interpolated[0])
            yield from _fill(follower, options, frames[: middle + 1], start, in_middle)
            yield from _fill(follower, options, frames[middle + 1 :], in_middle, end)
            return
        for frame in frames[:-1]:
            frame.predicted_iou = frames[-1].predicted_iou
        yield from interpolated
    yield end
