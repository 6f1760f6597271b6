"""Keeps the frame rate of a camera: the networks run in another thread, and its frames do not wait for them."""

from collections.abc import Callable, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from time import monotonic

import numpy as np

from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray
from gsanet.video.readers.memory import QueueClip

MAX_DELAY = 0.75
"""Seconds of the clip after which a frame does wait. This happens on slow machines."""

BUFFERED = 6
"""Frames that a camera may deliver at once from its buffer. More early frames in a row are those of a file."""

_FLOW_SIDE = 320
"""Long side of the flow that warps the results, at most. Larger flow would take most of the time of a frame."""

_EARLY = 0.75
"""A frame is early if it comes within this share of its time after the one before. The rate of a camera varies."""


@dataclass
class _Task:
    """A frame that the networks were given."""

    time: float
    result: Future[FrameResult]
    flow: AccumulatedFlow | None = None
    """From the newest frame to this one."""


class _Pace:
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


def segment_beside(
    clip: QueueClip,
    segment: Callable[[QueueClip], Generator[FrameResult, None, None]],
    flow_size: int,
    *,
    may_wait: bool = False,
) -> Generator[FrameResult, None, None]:
    """Yields the latest result of the networks for each frame, warped along the flow.

    The networks get the newest frame whenever they are free. The first frame of a shot waits for them.

    Args:
        segment: segments each frame of a clip.
        may_wait: whether frames wait for their own result while they come faster than the frame rate.
    """
    given = QueueClip(clip.height, clip.width, clip.fps)
    linker, shot, pace = FlowLinker(lookahead=False), -1, _Pace()
    with closing(segment(given)) as results, ThreadPoolExecutor(1, "gsanet-live") as pool:

        def step(info: FrameInfo) -> FrameResult:
            given.push(info.image, info.time)
            return next(results)

        for frame in with_neighbors(clip, lookahead=False, size=min(flow_size, _FLOW_SIDE)):
            info, link = frame.info, linker(frame)
            if link is None:
                shot += -1 if info.index in linker.after_flash else 1
            if (may_wait and pace.is_too_fast(info.time)) or link is None:
                tasks = [_Task(info.time, pool.submit(step, info))]
            else:
                for task in tasks:
                    task.flow = AccumulatedFlow(link.backward_flow, link.backward_confidence).then(task.flow)
                if tasks[-1].result.done() or info.time - tasks[-1].time >= MAX_DELAY:
                    tasks = [tasks[-1], _Task(info.time, pool.submit(step, info))]
            latest, flow = tasks[0].result.result(), tasks[0].flow
            pace.restart_clock()
            result = latest.copy_with(index=info.index, time=info.time, name=info.name, image=info.image, shot=shot)
            if flow is not None and link is not None:
                result.probability = flow.warp(latest.low_res_probability)[0]
                result.flow = partial(_draw_flow, link.backward_flow, latest)
            yield result


def _draw_flow(backward_flow: Flow, like: FrameResult) -> ImageArray:
    """The flow image of a frame that the networks have skipped, with the size of that of another result."""
    height, width, _ = like.flow.shape
    return flow_input_image(np.negative(backward_flow), (height, width), in_pixels=True, mirrored=False)
