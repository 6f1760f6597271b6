"""Leads each frame of a shot through the engine: with and without prompts, online and offline (docs/engine.md)."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from itertools import chain, islice, pairwise

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.cleaning import Cleaner, finish_frame
from gsanet.segment.engine.every_frame import Interpolator
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import continue_flow, window_length
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.threads import DeferredErrors

type Interval = Iterator[FrameState]
"""Consecutive frames with their maps, which are computed while it is read."""


class Shot:
    """Owns the frames of one shot while they wait. A run may lack any of the optional parts.

    Args:
        follower: gives the final maps of the key frames. After a *first_pass*, it is the second pass.
        network: without it, maps are warped along the flow.
        cleaner: without it, the frames are not finished, and have only the maps of their objects.
        prepare: called with each frame as soon as it is known whether it is a key frame.
    """

    def __init__(
        self,
        follower: Follower,
        plan: EnginePlan,
        network: PropagationNetwork | None = None,
        *,
        scheduler: KeyframeScheduler | None = None,
        choice: SubjectChoice | None = None,
        first_pass: FirstPass | None = None,
        cleaner: Cleaner | None = None,
        prepare: Callable[[FrameState], None] = lambda frame: None,
    ) -> None:
        self._plan, self._network = plan, network
        self._scheduler, self._choice, self._first_pass, self._prepare = scheduler, choice, first_pass, prepare
        self._frames: deque[FrameState] = deque()
        self._tracked = 0
        """Number of the oldest frames that have their subjects. They only wait for later key frames."""
        self._left = 0
        """Frames that have left since the last key frame, without waiting for the next one."""
        self._flow: AccumulatedFlow | None = None
        """From the newest frame to the last key frame."""

        # Only the thread that reads the intervals uses these.
        self._follower, self._interpolator, self._cleaner = follower, Interpolator(follower, plan, network), cleaner
        self._key_maps: ObjectMaps = {}

    def step(self, frame: FrameState, *, is_last: bool) -> Iterator[Interval]:
        """Adds the next frame, and yields the intervals that no longer wait. Another thread may read them, in order."""
        self._frames.append(frame)
        self._schedule(frame, is_last)
        for chosen in self._choose(frame, is_last):
            self._track(chosen)
            while frames := self._release(has_ended=is_last and chosen is frame):
                yield self._segment(frames, ends_shot=is_last and not self._frames)

    def _segment(self, frames: deque[FrameState], ends_shot: bool) -> Interval:
        key_maps = self._revise(frames[-1], ends_shot)
        for frame in self._interpolator.propagate(frames, key_maps):
            yield from self._clean(frame, is_last=ends_shot and not frames)

    def _schedule(self, frame: FrameState, is_last: bool) -> None:
        """Decides whether a *frame* is a key frame. If it ends an interval, it gets its flow to the last key frame."""
        self._flow = continue_flow(self._flow, frame.link)
        if self._scheduler:
            self._scheduler.schedule(frame, self._flow, is_last=is_last)
        if frame.is_keyframe or is_last:
            frame.to_keyframe, self._flow = self._flow, None
        else:
            self._release_flow(frame)
        self._prepare(frame)

    def _release_flow(self, frame: FrameState) -> None:
        """Saves memory while a *frame* waits for its key frame. Only warped maps need the confidence of its link."""
        frame.to_keyframe = None
        if self._network and frame.link:
            frame.link = frame.link._replace(backward_confidence=None)

    def _choose(self, newest: FrameState, is_last: bool) -> Iterator[FrameState]:
        """Counts the votes of the *newest* frame. Yields the frames that now have enough votes, with their subjects."""
        if self._choice is None:
            yield newest
            return
        self._choice.vote(newest)
        waiting = deque(islice(self._frames, self._tracked, None))
        while waiting and (is_last or self._choice.can_choose(waiting)):
            self._choice.choose(waiting[0])
            yield waiting.popleft()

    def _track(self, frame: FrameState) -> None:
        """Runs the first pass on a key frame. Its maps set the distance to the next key frame."""
        self._tracked += 1
        if self._first_pass and frame.is_keyframe:
            self._first_pass.track(frame)
            if self._scheduler:
                self._scheduler.adapt(frame)

    def _release(self, has_ended: bool) -> deque[FrameState]:
        """Removes the frames of the oldest interval, if it is ready."""
        frames = deque(self._frames.popleft() for _ in range(self._count_ready(has_ended)))
        self._tracked -= len(frames)
        self._left += len(frames)
        if frames and frames[-1].is_keyframe:
            self._left = 0
            if self._first_pass:
                self._first_pass.release(frames[-1], islice(self._frames, self._tracked))
        return frames

    def _count_ready(self, has_ended: bool) -> int:
        """An interval ends with a key frame, or with the shot. A frame that cannot wait for these leaves alone."""
        for count, frame in enumerate(islice(self._frames, self._tracked), start=1):
            if frame.is_keyframe:
                is_held = self._first_pass and self._first_pass.holds(frame, self._left + self._tracked)
                return 0 if is_held and not has_ended else count
            if self._plan.online or count >= window_length(frame):
                return 1
        return self._tracked if has_ended else 0

    def _revise(self, frame: FrameState, ends_shot: bool) -> ObjectMaps | None:
        """The follower's maps of the last *frame* of an interval. None if this frame has left alone."""
        if frame.is_keyframe:
            self._key_maps = self._follower.step(frame) if frame.link else self._follower.start_shot(frame)
            return self._key_maps
        if ends_shot:
            expected = {id: frame.from_keyframe(probability) for id, probability in self._key_maps.items()}
            return self._follower.segment_between(frame, expected)
        return None

    def _clean(self, frame: FrameState, is_last: bool) -> Iterable[FrameState]:
        return self._cleaner.step(finish_frame(frame, self._plan), is_last=is_last) if self._cleaner else [frame]


def run_shots(
    frames: Iterable[FrameState], new_shot: Callable[[], Shot], *, online: bool = False
) -> Generator[Interval]:
    """Passes the *frames* through their shots. *online*, no frame waits, so no shot needs to know its end."""
    source = DeferredErrors(frames)
    shot: Shot | None = None
    for frame, is_last in ((frame, False) for frame in source) if online else _with_ends(source):
        if shot is None or frame.link is None:
            shot = new_shot()
        yield from shot.step(frame, is_last=is_last)
    source.raise_deferred()


def follow(
    frames: Iterable[FrameState], follower: Follower, plan: EnginePlan, network: PropagationNetwork | None
) -> Iterator[FrameState]:
    """Gives all *frames* the maps of their objects, in shots without optional parts."""
    return chain.from_iterable(run_shots(frames, lambda: Shot(follower, plan, network), online=plan.online))


def _with_ends(frames: Iterable[FrameState]) -> Iterator[tuple[FrameState, bool]]:
    """Each frame, and whether it is the last one of its shot."""
    for frame, following in pairwise(chain(frames, [None])):
        assert frame is not None
        yield frame, following is None or following.link is None
