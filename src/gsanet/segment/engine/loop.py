"""The loop of the engine: for clips with and without prompts, online and offline, first runs and corrections.

The large networks run on key frames, and say what the objects are. A small one segments them in every frame
(:mod:`gsanet.segment.engine.every_frame`). Models without it warp their maps (:mod:`gsanet.segment.engine.warping`).
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from types import MappingProxyType
from typing import Protocol

import numpy as np

from gsanet.segment.engine.every_frame import NetworkInterpolator
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.warping import FlowInterpolator
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.keyframes import split_at_keyframes, total_backward_flow
from gsanet.segment.options import Options
from gsanet.utils.types import Maps


class Interpolator(Protocol):
    """Gives each frame its maps (K,h,w), from those of the key frames."""

    def start(self, frame: FrameState, maps: Maps) -> Maps:
        """Begins anew, at the first *frame* of a shot or at one whose *maps* are given."""

    def interpolate(self, frames: Sequence[FrameState], maps: Maps) -> Iterator[Maps]:
        """Maps of the next *frames*. The last of them is a key frame with these *maps*."""

    def extrapolate(self, frame: FrameState) -> Maps:
        """Maps of the next *frame*, from past frames only."""


def follow(
    frames: Iterable[FrameState], follower: Follower, options: Options, given: Mapping[int, Maps] = MappingProxyType({})
) -> Iterator[tuple[FrameState, Maps]]:
    """Yields all *frames* with the maps (K,h,w) of their objects. Online, no frame waits for a later one.

    Args:
        frames: in order. Offline and without a propagation network, their links have forward flow.
        given: maps (K,H,W) of the first frame of a shot, by its index. They hold exactly.
    """
    interpolator: Interpolator = (NetworkInterpolator if follower.propagation else FlowInterpolator)(follower, options)
    last = np.zeros((1, 1, 1), np.float32)  # maps of the last key frame; online, of the last frame
    iou: float | None = None  # its predicted IoU
    for interval in split_at_keyframes(frames, lambda own: options.online or own.is_keyframe or own.link is None):
        frame, links = interval[-1], [own.link for own in interval if own.link]
        if not links:
            last = _start_shot(follower, frame, last, given)
            maps = iter([interpolator.start(frame, last)])
        elif options.online and not frame.is_keyframe:
            frame.predicted_iou = iou
            last = interpolator.extrapolate(frame)
            maps = iter([last])
        else:
            segment = follower.step if frame.is_keyframe else follower.segment_between
            flow = frame.to_keyframe or total_backward_flow(links)
            last = segment(frame, np.stack([flow.warp(probability)[0] for probability in last]))
            maps = interpolator.interpolate([*interval], last)
        iou = frame.predicted_iou
        links.clear()
        for _, own in zip(range(len(interval)), maps, strict=True):
            yield interval.pop(0), own  # releases the frame


def _start_shot(follower: Follower, frame: FrameState, last: Maps, given: Mapping[int, Maps]) -> Maps:
    """Maps of the first frame of a shot. It has the same objects as the *last* maps."""
    follower.start_shot()
    if frame.info.index in given:
        frame.predicted_iou = 1.0
        return given[frame.info.index]
    size = last.shape[1:] if frame.found is None else frame.found.shape
    return follower.step(frame, np.zeros((len(last), *size), np.float32))
