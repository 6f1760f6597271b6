"""The loop of the engine: for clips with and without prompts, online and offline, first runs and corrections.

The large networks run on key frames, and say what the objects are. A small one segments them in every frame
(:mod:`gsanet.segment.engine.every_frame`). Models without it warp their maps (:mod:`gsanet.segment.engine.warping`).
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Protocol

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.every_frame import NetworkInterpolator
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.warping import FlowInterpolator
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import split_at_keyframes
from gsanet.segment.options import Options


class Interpolator(Protocol):
    """Gives each frame its maps, from those of the key frames."""

    def start(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """Begins anew, at the first *frame* of a shot."""

    def interpolate(self, frames: Sequence[FrameState], maps: ObjectMaps) -> Iterator[ObjectMaps]:
        """Maps of the next *frames*. The last of them is a key frame with these *maps*."""

    def extrapolate(self, frame: FrameState) -> ObjectMaps:
        """Maps of the next *frame*, from past frames only."""


def follow(
    frames: Iterable[FrameState], follower: Follower, options: Options
) -> Iterator[tuple[FrameState, ObjectMaps]]:
    """Yields all *frames* with the maps of their objects. Online, no frame waits for a later one.

    Args:
        frames: in order. Offline and without a propagation network, their links have forward flow.
    """
    interpolator: Interpolator = (NetworkInterpolator if follower.propagation else FlowInterpolator)(follower, options)
    last: ObjectMaps = {}  # of the last key frame
    iou: float | None = None  # its predicted IoU
    flow: AccumulatedFlow | None = None  # to it
    for interval in split_at_keyframes(frames, lambda own: options.online or own.is_keyframe or own.link is None):
        frame = interval[-1]
        frame.to_keyframe, flow = frame.to_keyframe or _continue_flow(flow, interval), None
        if frame.link is None:
            last = follower.start_shot(frame)
            maps = iter([interpolator.start(frame, last)])
        elif frame.is_keyframe:
            last = follower.step(frame)
            maps = interpolator.interpolate([*interval], last)
        elif options.online:
            frame.predicted_iou, flow = iou, frame.to_keyframe
            maps = iter([interpolator.extrapolate(frame)])
        else:  # the shot ends between two key frames
            expected = {id: frame.from_keyframe(probability) for id, probability in last.items()}
            maps = interpolator.interpolate([*interval], follower.segment_between(frame, expected))
        iou = frame.predicted_iou
        for _, own in zip(range(len(interval)), maps, strict=True):
            yield interval.pop(0), own  # releases the frame


def _continue_flow(flow: AccumulatedFlow | None, frames: Iterable[FrameState]) -> AccumulatedFlow | None:
    """Flow from the last of the *frames* to where the *flow* of the frame before them leads. None at a cut."""
    for frame in frames:
        link = frame.link
        flow = AccumulatedFlow(link.backward_flow, link.backward_confidence).then(flow) if link else None
    return flow
