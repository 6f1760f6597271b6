"""The loop of the engine: for clips with and without prompts, online and offline, first runs and corrections.

The large networks run on key frames, and say what the objects are. A small one segments them in every frame
(:mod:`gsanet.segment.engine.every_frame`).
"""

from collections.abc import Iterable, Iterator

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.every_frame import Interpolator
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import continue_flow, split_at_keyframes
from gsanet.segment.propagation.network import PropagationNetwork


def follow(
    frames: Iterable[FrameState], follower: Follower, plan: EnginePlan, network: PropagationNetwork | None
) -> Iterator[tuple[FrameState, ObjectMaps]]:
    """Yields all *frames* with the maps of their objects. Online, no frame waits for a later one.

    Args:
        network: without it, maps are warped along the flow.
    """
    interpolator = Interpolator(follower, plan, network)
    last: ObjectMaps = {}  # of the last key frame
    iou: float | None = None  # its predicted IoU
    flow: AccumulatedFlow | None = None  # to it
    intervals = split_at_keyframes(frames, lambda frame: plan.online or frame.is_keyframe or frame.link is None)
    for interval, is_closed in intervals:
        frame = interval[-1]
        frame.to_keyframe, flow = frame.to_keyframe or continue_flow(flow, (frame.link for frame in interval)), None
        if frame.link is None:
            last = follower.start_shot(frame)
            maps = iter([interpolator.start(frame, last)])
        elif frame.is_keyframe:
            last = follower.step(frame)
            maps = interpolator.interpolate([*interval], last)
        elif plan.online or not is_closed:  # only the last key frame is known
            frame.predicted_iou, flow = iou, frame.to_keyframe
            maps = iter([interpolator.extrapolate(frame)])
        else:  # the shot ends between two key frames
            expected = {id: frame.from_keyframe(probability) for id, probability in last.items()}
            maps = interpolator.interpolate([*interval], follower.segment_between(frame, expected))
        iou = frame.predicted_iou
        for _, frame_maps in zip(range(len(interval)), maps, strict=True):
            yield interval.pop(0), frame_maps  # releases the frame
