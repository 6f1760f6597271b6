"""Owns the frames of a shot until the large networks have decided about them (docs/engine.md)."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from itertools import chain, islice, pairwise

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.keyframes import continue_flow
from gsanet.utils.threads import DeferredErrors


class Shot:
    """Schedules the key frames of one shot, chooses their subjects, and tracks these. A run may lack any of the parts.

    Its frames then go to :func:`gsanet.segment.engine.loop.follow`, which may run in another thread.

    Args:
        prepare: called with each frame as soon as it is known whether it is a key frame.
    """

    def __init__(
        self,
        scheduler: KeyframeScheduler | None = None,
        choice: SubjectChoice | None = None,
        first_pass: FirstPass | None = None,
        prepare: Callable[[FrameState], None] = lambda frame: None,
    ) -> None:
        self._scheduler, self._choice, self._first_pass, self._prepare = scheduler, choice, first_pass, prepare
        self._frames: deque[FrameState] = deque()
        self._decided = 0
        """Number of the oldest frames that have their subjects. They only wait for later key frames."""
        self._passed = 0
        """Frames that have left since the last key frame. They still wait in the loop."""
        self._flow: AccumulatedFlow | None = None
        """From the newest frame to the last key frame."""

    def step(self, frame: FrameState, *, is_last: bool) -> Iterator[FrameState]:
        """Adds the next frame, and yields the frames that no longer wait."""
        self._schedule(frame, is_last)
        self._frames.append(frame)
        if self._choice:
            self._choice.vote(frame)
        while self._decided < len(self._frames) and (is_last or self._has_enough_votes()):
            self._decide(self._frames[self._decided])
            self._decided += 1
            while self._decided and not self._needs_later_keyframes():
                yield self._release()
        while is_last and self._frames:
            yield self._release()

    def _schedule(self, frame: FrameState, is_last: bool) -> None:
        """Decides whether a *frame* is a key frame. A key frame gets its flow to the one before it."""
        self._flow = continue_flow(self._flow, [frame.link])
        if self._scheduler:
            self._scheduler.schedule(frame, self._flow, is_last=is_last)
        if frame.is_keyframe:  # a camera sends only key frames, which have that flow
            frame.to_keyframe, self._flow = frame.to_keyframe or self._flow, None
        self._prepare(frame)

    def _has_enough_votes(self) -> bool:
        return self._choice is None or self._choice.can_choose([*islice(self._frames, self._decided, None)])

    def _decide(self, frame: FrameState) -> None:
        """Chooses the subjects of a key frame, and tracks them. Their maps set the distance to the next key frame."""
        if self._choice:
            self._choice.choose(frame)
        if self._first_pass and frame.is_keyframe:
            self._first_pass.track(frame)
            if self._scheduler:
                self._scheduler.adapt(frame)

    def _needs_later_keyframes(self) -> bool:
        return self._first_pass is not None and self._first_pass.holds(self._frames[0], self._passed + self._decided)

    def _release(self) -> FrameState:
        frame = self._frames.popleft()
        self._decided -= 1
        self._passed = 0 if frame.is_keyframe else self._passed + 1
        if self._first_pass and frame.is_keyframe:
            self._first_pass.release(frame, islice(self._frames, self._decided))
        return frame


def run_shots(
    frames: Iterable[FrameState], new_shot: Callable[[], Shot], *, online: bool = False
) -> Generator[FrameState, None, None]:
    """Passes the *frames* through their shots. *online*, no frame waits, so no shot needs to know its end."""
    source = DeferredErrors(frames)
    shot: Shot | None = None
    for frame, is_last in ((frame, False) for frame in source) if online else _with_ends(source):
        if shot is None or frame.link is None:
            shot = new_shot()
        yield from shot.step(frame, is_last=is_last)
    source.raise_deferred()


def _with_ends(frames: Iterable[FrameState]) -> Iterator[tuple[FrameState, bool]]:
    """Each frame, and whether it is the last one of its shot."""
    for frame, following in pairwise(chain(frames, [None])):
        assert frame is not None
        yield frame, following is None or following.link is None
