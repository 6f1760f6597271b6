"""Leads each frame of a shot through the engine: with and without prompts, online and offline (docs/engine.md)."""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from itertools import chain, islice, pairwise

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.every_frame import Interpolator
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps, Reread
from gsanet.segment.motion.keyframes import WINDOW, continue_flow, window_length
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.threads import DeferredErrors
from gsanet.video.color.yuv import YuvImage

type Interval = Iterator[FrameState]
"""Consecutive frames with their maps, which are computed while it is read."""


class Shot:
    """Owns the frames of one shot while they wait. A run may lack any of the optional parts.

    Args:
        follower: gives the final maps of the key frames. After a *first_pass*, it is the second pass.
        network: without it, maps are warped along the flow.
        scheduler: chooses the key frames. Without it, they arrive as such. With it and without a *first_pass*, read
            each interval before the next :meth:`step`.
        prepare: called with each key frame before it votes.
        reread: with it, a large frame between key frames waits without its image.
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
        prepare: Callable[[Keyframe], None] = lambda frame: None,
        reread: Reread | None = None,
    ) -> None:
        self._plan, self._network, self._reread = plan, network, reread
        self._scheduler, self._choice, self._first_pass, self._prepare = scheduler, choice, first_pass, prepare
        self._frames: deque[FrameState] = deque()
        self._tracked = 0
        """Number of the oldest frames that have their subjects. They only wait for later key frames."""
        self._left = 0
        """Frames that have left since the last key frame, without waiting for the next one."""
        self._flow: AccumulatedFlow | None = None
        """From the newest frame to the last key frame."""

        # Only the thread that reads the intervals uses these.
        self._follower, self._interpolator = follower, Interpolator(follower, plan, network)
        self._key_maps: ObjectMaps = {}

    def step(self, frame: FrameState, *, is_last: bool) -> Iterator[Interval]:
        """Adds the next frame, and yields the intervals that no longer wait. Another thread may read them, in order."""
        frame = self._schedule(frame, is_last)
        self._frames.append(frame)
        for chosen in self._choose(frame, is_last):
            self._track(chosen)
            while frames := self._release(has_ended=is_last and chosen is frame):
                yield self._segment(frames, ends_shot=is_last and not self._frames)

    def _schedule(self, frame: FrameState, is_last: bool) -> FrameState:
        """The *frame*, or the key frame that it becomes."""
        self._flow = continue_flow(self._flow, frame.link)
        if self._scheduler:
            frame = self._scheduler.schedule(frame, self._flow, is_last=is_last)
        if isinstance(frame, Keyframe):
            frame.to_keyframe, self._flow = self._flow, None
            self._prepare(frame)
        elif not is_last:
            self._save_memory(frame)
        return frame

    def _save_memory(self, frame: FrameState) -> None:
        """Frees what a *frame* does not need while it waits for its key frame."""
        if self._network and frame.link:  # only warped maps need the confidence
            frame.link = frame.link._replace(backward_confidence=None)
        if self._reread and window_length(frame) < WINDOW and isinstance(frame.pixels, YuvImage):  # RGB takes too long
            frame.release_image(self._reread)

    def _choose(self, newest: FrameState, is_last: bool) -> Iterator[FrameState]:
        """Counts the votes of the *newest* frame. Yields the frames that now have enough votes, with their subjects."""
        if self._choice is None:
            yield newest
            return
        if isinstance(newest, Keyframe):
            self._choice.vote(newest)
        waiting = deque(islice(self._frames, self._tracked, None))
        while waiting and (is_last or self._choice.can_choose(waiting)):
            if isinstance(frame := waiting.popleft(), Keyframe):
                self._choice.choose(frame)
            yield frame

    def _track(self, frame: FrameState) -> None:
        """Runs the first pass on a key frame. Its maps set the distance to the next key frame."""
        self._tracked += 1
        if self._first_pass and isinstance(frame, Keyframe):
            self._first_pass.track(frame)
            if self._scheduler:
                self._scheduler.adapt(frame, frame.first_maps)

    def _release(self, has_ended: bool) -> deque[FrameState]:
        """Removes the frames of the oldest interval, if it is ready."""
        frames = deque(self._frames.popleft() for _ in range(self._count_ready(has_ended)))
        self._tracked -= len(frames)
        self._left += len(frames)
        if frames and isinstance(last := frames[-1], Keyframe):
            self._left = 0
            if self._first_pass:
                self._first_pass.release(last, islice(self._frames, self._tracked))
        return frames

    def _count_ready(self, has_ended: bool) -> int:
        """An interval ends with a key frame, or with the shot. A frame that cannot wait for these leaves alone."""
        for count, frame in enumerate(islice(self._frames, self._tracked), start=1):
            if isinstance(frame, Keyframe):
                is_held = self._first_pass and self._first_pass.holds(frame, self._left + self._tracked)
                return 0 if is_held and not has_ended else count
            if self._plan.online or count >= window_length(frame):
                return 1
        return self._tracked if has_ended else 0

    def _segment(self, frames: deque[FrameState], ends_shot: bool) -> Interval:
        """Revises the key frame at the end of the *frames*, and propagates its maps."""
        if isinstance(last := frames.pop(), Keyframe):
            self._key_maps = self._follower.step(last) if last.link else self._follower.start_shot(last)
            if self._scheduler and not self._first_pass:
                self._scheduler.adapt(last, self._key_maps)
        elif ends_shot:  # the last frame takes the place of a key frame
            last = last.as_keyframe(to_keyframe=self._flow)
            expected = {id: last.from_keyframe(probability) for id, probability in self._key_maps.items()}
            self._key_maps = self._follower.segment_between(last, expected)
        else:  # it has left alone
            yield self._interpolator.extrapolate(last)
            return
        yield from self._interpolator.propagate(frames, last, self._key_maps)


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
    frames: Iterable[FrameState],
    follower: Follower,
    plan: EnginePlan,
    network: PropagationNetwork | None,
    new_scheduler: Callable[[], KeyframeScheduler | None] = lambda: None,
) -> Iterator[FrameState]:
    """Gives all *frames* the maps of their objects, in shots without a choice of subjects and a second pass."""
    shots = run_shots(frames, lambda: Shot(follower, plan, network, scheduler=new_scheduler()), online=plan.online)
    return chain.from_iterable(shots)


def _with_ends(frames: Iterable[FrameState]) -> Iterator[tuple[FrameState, bool]]:
    """Each frame, and whether it is the last one of its shot."""
    for frame, following in pairwise(chain(frames, [None])):
        assert frame is not None
        yield frame, following is None or following.link is None
