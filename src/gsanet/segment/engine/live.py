"""The loop for a camera. The propagation network runs on each frame, and key frames arrive from another thread."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from copy import deepcopy
from dataclasses import dataclass, replace
from time import monotonic
from typing import TypeAlias

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.every_frame import Interpolator
from gsanet.segment.engine.follower import Follower
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import continue_flow
from gsanet.segment.options import Options
from gsanet.segment.propagation.network import PropagationNetwork

MAX_DELAY = 0.75
"""Seconds of the clip after which a frame waits for the last key frame. This happens on slow machines."""

BUFFERED = 6
"""Frames that a camera may deliver at once from its buffer. More early frames in a row are those of a file."""

_EARLY = 0.75
"""A frame is early if it comes within this share of its time after the one before. The rate of a camera varies."""

Find: TypeAlias = Callable[[Iterable[FrameState]], Iterator[FrameState]]
"""Says what the subjects of key frames are. It yields each one before it reads the next."""


@dataclass
class _PendingKeyframe:
    """A key frame that the other thread works on."""

    time: float
    result: Future[tuple[FrameState, ObjectMaps]]


class _FrameRateMonitor:
    """Measures whether frames come faster than their times say."""

    def __init__(self) -> None:
        self._early, self._time, self._clock = 0, -np.inf, monotonic()

    def is_too_fast(self, time: float) -> bool:
        """Counts the next frame, which has this *time* in the clip."""
        is_early = monotonic() - self._clock < _EARLY * (time - self._time)
        self._early, self._time = self._early + 1 if is_early else 0, time
        return self._early > BUFFERED

    def restart_clock(self) -> None:
        """Call it after waiting for the networks: that time does not count."""
        self._clock = monotonic()


def follow_camera(
    frames: Iterable[FrameState],
    find: Find,
    follower: Follower,
    options: Options,
    network: PropagationNetwork | None,
    *,
    may_wait: bool = False,
) -> Generator[tuple[FrameState, ObjectMaps], None, None]:
    """Like :func:`gsanet.segment.engine.loop.follow` online, but only the first frame of a shot has to wait.

    The other thread gets a frame if it is free, and if a key frame is due or the propagation is in doubt.

    Args:
        may_wait: whether key frames wait for their own result while frames come faster than the frame rate.
    """
    interpolator, pace, waiting = Interpolator(follower, options, network), _FrameRateMonitor(), deque[FrameState]()
    found = find(iter(waiting.popleft, None))

    def segment(frame: FrameState) -> tuple[FrameState, ObjectMaps]:
        waiting.append(frame)
        frame = next(found)
        return frame, follower.step(frame) if frame.link else follower.start_shot(frame)

    task: _PendingKeyframe | None = None
    flow: AccumulatedFlow | None = None  # from the last frame to the last key frame
    iou: float | None = None  # predicted for that one
    is_due = False
    with ThreadPoolExecutor(1, "gsanet-live") as pool:
        for frame in frames:
            waits = (may_wait and pace.is_too_fast(frame.info.time)) or frame.link is None
            if task and (waits or task.result.done() or frame.info.time - task.time >= MAX_DELAY):
                keyframe, key_maps = task.result.result()
                interpolator.add_past_keyframe(keyframe, key_maps, flow)
                task, iou = None, keyframe.predicted_iou
            flow = continue_flow(flow, [frame.link])
            maps = interpolator.propagate(frame) if frame.link else {}
            is_due = is_due or frame.is_keyframe or interpolator.is_in_doubt
            if is_due and task is None:
                info = replace(frame.info, image=deepcopy(frame.info.image))  # the user may draw on it meanwhile
                result = pool.submit(segment, replace(frame, info=info, is_keyframe=True, to_keyframe=flow))
                task, flow, is_due = _PendingKeyframe(frame.info.time, result), None, False
            if task and waits:
                (keyframe, key_maps), task = task.result.result(), None
                if frame.link is None:
                    interpolator.start(keyframe, key_maps)
                interpolator.add_past_keyframe(keyframe, key_maps, None)
                maps, iou = key_maps, keyframe.predicted_iou
            frame.predicted_iou = iou
            pace.restart_clock()
            yield frame, maps
