"""Chooses the key frames of a clip."""

from collections.abc import Callable, Iterable, Iterator
from itertools import chain, pairwise

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FrameState
from gsanet.utils.masks import object_mask
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.types import ProbMap


def plan_frames(frames: Iterable[FrameState], interval: int, *, online: bool = False) -> Iterator[FrameState]:
    """Decides what each frame needs.

    One frame of each interval and the first frame of each shot are key frames. They depend only on frame indices and
    shot cuts, wherever in the clip *frames* begin.

    Args:
        online: the first frame of a shot shows no motion, so the second one is a key frame, too.
    """
    previous_block = -1
    has_motion = True
    for frame in frames:
        block = frame.info.index // interval
        frame.is_keyframe = block != previous_block or frame.link is None or not has_motion
        frame.shows_motion = has_motion = not (online and frame.link is None)
        previous_block = block
        yield frame


def skip_quiet_keyframes(
    frames: Iterable[FrameState], find: Callable[[FrameState], ProbMap], change: float, longest: int
) -> Iterator[FrameState]:
    """Runs GSA-Net on key frames. One to which the flow leads from the last is no key frame any more.

    The last frame of a shot becomes a key frame unless the flow leads to it, too. Each shot has at least two key
    frames, so that the tracker can correct GSA-Net.

    Args:
        find: runs GSA-Net.
        change: area that the flow may fail to explain, relative to what the network found.
        longest: frames from one key frame to the next. At the start of a shot, it is half as many.
    """
    source = DeferredErrors(frames)
    flow: AccumulatedFlow | None = None  # to the last key frame
    distance = age = 0  # frames since that one, and from the start of the shot to it
    area = 0.0
    for frame, following in pairwise(chain(source, [None])):
        assert frame is not None
        if frame.link is None:
            flow, distance, age = None, 0, 0
        else:
            flow = frame.link.backward.then(flow)
            distance += 1
            is_last = following is None or following.link is None
            if frame.is_keyframe or is_last:
                is_due = distance >= (longest if age >= longest else longest // 2) or (is_last and not age)
                frame.is_keyframe = is_due or bool(np.mean(flow.confidence < 0.5) > change * area)
        if frame.is_keyframe:
            frame.saliency, frame.to_keyframe = find(frame), flow
            area = float(object_mask(frame.saliency).mean())
            flow, distance, age = None, 0, age + distance
        yield frame
    source.raise_deferred()
