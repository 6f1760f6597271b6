"""The loop for a camera. The propagation network runs on each frame, and key frames arrive from another thread."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, closing
from copy import deepcopy
from dataclasses import replace
from enum import Enum, auto
from time import perf_counter

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.runtime.onnx.graph import limit_graph_threads
from gsanet.segment.engine.cleaning import join_objects
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.private_propagator import PrivatePropagator
from gsanet.segment.motion.frames import FlowLink, FrameState, Keyframe
from gsanet.segment.motion.keyframes import continue_flow
from gsanet.segment.propagation.live_propagator import LateKeyframe, LivePropagator
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.settings import SETTINGS
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ProbMap

BUFFERED = 6
"""Frames that a camera may deliver at once from its buffer. More early frames in a row are those of a file."""

_EARLY = 0.75
"""A frame is early if it comes within this share of its time after the one before. The rate of a camera varies."""

type Find = Callable[[Iterable[Keyframe]], Iterator[Keyframe]]
"""Says what the subjects of key frames are. It yields each one before it reads the next."""


class Waiting(Enum):
    """The frames that wait for the large networks."""

    NONE = auto()
    """A shot has empty masks until its first key frame is ready."""
    SHOTS = auto()
    """The first frame of each shot."""
    FILES = auto()
    """These, and all key frames while frames come faster than the frame rate."""


class _FrameRateMonitor:
    """Measures whether frames come faster than their times say."""

    def __init__(self) -> None:
        self._early, self._time, self._clock = 0, -np.inf, perf_counter()

    def is_too_fast(self, time: float) -> bool:
        """Counts the next frame, which has this *time* in the clip."""
        is_early = perf_counter() - self._clock < _EARLY * (time - self._time)
        self._early, self._time = self._early + 1 if is_early else 0, time
        return self._early > BUFFERED

    def restart_clock(self) -> None:
        """Call it after waiting for the networks: that time does not count."""
        self._clock = perf_counter()


def keyframe_threads() -> AbstractContextManager[None]:
    """Limits the large networks in a block to the cores that the propagation network leaves."""
    return limit_graph_threads((thread_count() + 1) // 2)


def follow_camera(
    frames: Iterable[FrameState],
    find: Find,
    follower: Follower,
    plan: EnginePlan,
    network: PropagationNetwork | None,
    fps: float,
    waiting: Waiting,
    *,
    hides_room: bool = False,
) -> Generator[FrameState]:
    """Like :func:`gsanet.segment.engine.shot.follow` online, but with one map for all objects.

    The other thread gets a frame if it is free, and if a key frame is due or the propagation is in doubt.

    Args:
        hides_room: whether a doubtful pixel is background.
    """
    kind = PrivatePropagator if hides_room else LivePropagator  # rule "clean plate"
    propagator, pace = kind(network, fps, plan.threshold), _FrameRateMonitor()
    is_due = False
    with closing(_KeyframeThread(find, follower, propagator)) as keyframes:
        for frame in frames:
            is_file = waiting is Waiting.FILES and pace.is_too_fast(frame.info.time)
            waits = is_file or (frame.link is None and waiting is not Waiting.NONE)
            keyframes.collect(wait=waits)
            keyframes.add_link(frame.link)
            probability = propagator.step(frame)
            if plan.counts_seconds and not is_file:
                is_due |= frame.link is None or frame.info.time >= keyframes.next_time
            else:
                is_due |= isinstance(frame, Keyframe)
            is_due |= propagator.doubt >= plan.max_doubt
            if is_due and not keyframes.is_busy:
                keyframes.submit(frame)
                is_due = False
                if waits and (keyframe := keyframes.collect(wait=True)):
                    probability = keyframe.probability
            frame.maps, frame.predicted_iou = {1: probability}, keyframes.predicted_iou
            pace.restart_clock()
            yield frame


class _KeyframeThread:
    """Segments one key frame at a time, and gives it to the *propagator*."""

    def __init__(self, find: Find, follower: Follower, propagator: LivePropagator) -> None:
        self._follower, self._propagator = follower, propagator
        self._to_find: deque[Keyframe] = deque()
        self._found = find(iter(self._to_find.popleft, None))
        self._pool = ThreadPoolExecutor(1, "gsanet-live")
        self._task: Future[tuple[LateKeyframe, float | None]] | None = None
        self._flow: AccumulatedFlow | None = None
        """From the last frame to the last key frame."""
        self._has_cut = True
        """Whether a shot has begun since that key frame."""
        self._time = self.next_time = -np.inf
        """Of that key frame, and when the next one is due."""
        self.predicted_iou: float | None = None

    @property
    def is_busy(self) -> bool:
        """Whether a key frame has not been collected."""
        return self._task is not None

    def add_link(self, link: FlowLink | None) -> None:
        """Call it with the *link* of each frame."""
        self._flow = continue_flow(self._flow, link)
        self._has_cut |= link is None

    def submit(self, frame: FrameState) -> None:
        """Starts on the last *frame* of the propagator. It gets a copy of its image, on which the user may draw."""
        link, flow = (None, None) if self._has_cut else (frame.link, self._flow)
        keyframe = frame.as_keyframe(link=link, to_keyframe=flow)
        frame.info = replace(frame.info, image=deepcopy(frame.info.image))
        self._task = self._pool.submit(self._segment, keyframe, self._propagator.start_keyframe())
        self._time, self.next_time = frame.info.time, np.inf
        self._flow, self._has_cut = None, False

    def collect(self, *, wait: bool) -> LateKeyframe | None:
        """Renews the propagator, if a key frame of this shot is ready. Raises the error of the thread."""
        if self._task is None or not (wait or self._task.done()):
            return None
        (keyframe, predicted_iou), self._task = self._task.result(), None
        if self._has_cut:
            return None
        self._propagator.renew(keyframe, self._flow)
        self.predicted_iou = predicted_iou
        self.next_time = self._time + (SETTINGS.longest_distance if keyframe.confirms else SETTINGS.camera_distance)
        return keyframe

    def close(self) -> None:
        """Waits for the end of the thread."""
        self._pool.shutdown()

    def _segment(
        self, frame: Keyframe, encode: Callable[[Keyframe, ProbMap], LateKeyframe]
    ) -> tuple[LateKeyframe, float | None]:
        nothing = np.zeros(frame.reduced.shape[:2], np.float32)
        with keyframe_threads():
            self._to_find.append(frame)
            frame = next(self._found)
            maps = self._follower.step(frame) if frame.link else self._follower.start_shot(frame)
        return encode(frame, join_objects([*maps.values()] or [nothing])), frame.predicted_iou
