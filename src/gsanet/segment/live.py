"""Keeps the frame rate of a camera: the networks run in another thread, and no frame waits for them."""

from collections.abc import Callable, Generator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass

from gsanet.flow.warping import AccumulatedFlow, accumulate_flow
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.segment.result import FrameResult
from gsanet.video.readers.memory import QueueClip

MAX_DELAY = 0.75
"""Seconds of the clip after which a frame does wait. This happens on slow machines, and if frames come too early."""


@dataclass
class _Task:
    """A frame that the networks were given."""

    time: float
    result: Future[FrameResult]
    flow: AccumulatedFlow | None = None
    """From the newest frame to this one."""


def segment_beside(
    clip: QueueClip, segment: Callable[[QueueClip], Generator[FrameResult, None, None]], flow_size: int
) -> Generator[FrameResult, None, None]:
    """Yields the latest result of the networks for each frame, warped along the flow.

    The networks get the newest frame whenever they are free. The first frame of a shot waits for them.

    Args:
        segment: segments each frame of a clip.
    """
    given = QueueClip(clip.height, clip.width, clip.fps)
    linker, shot = FlowLinker(lookahead=False), -1
    with closing(segment(given)) as results, ThreadPoolExecutor(1, "gsanet-live") as pool:

        def step(info: FrameInfo) -> FrameResult:
            given.push(info.image, info.time)
            return next(results)

        for frame in with_neighbors(clip, lookahead=False, size=flow_size):
            info, link = frame.info, linker(frame)
            if link is None:
                shot += -1 if info.index in linker.after_flash else 1
                tasks = [_Task(info.time, pool.submit(step, info))]
            else:
                for task in tasks:
                    *_, task.flow = accumulate_flow([*filter(None, [task.flow]), link[:2]])
                if tasks[-1].result.done() or info.time - tasks[-1].time >= MAX_DELAY:
                    tasks = [tasks[-1], _Task(info.time, pool.submit(step, info))]
            latest, flow = tasks[0].result.result(), tasks[0].flow
            probability = latest.low_res_probability if flow is None else flow.warp(latest.low_res_probability)[0]
            yield latest.copy_with(
                index=info.index, time=info.time, name=info.name, image=info.image, probability=probability, shot=shot
            )
