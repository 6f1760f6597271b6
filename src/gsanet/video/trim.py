"""Trims a clip to a time range, and selects every N-th frame."""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from contextlib import suppress
from copy import copy
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from typing import Any

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip, Frame

_TOLERANCE = 0.0005
"""Seconds. Players round times to milliseconds, so 1.001 also selects a frame at 1.0010003 s."""


@dataclass(frozen=True)
class TimeRange:
    """Time range and frame step of a clip.

    Raises:
        GsanetError: a time is negative, the end is not after the start, or *every* is below 1.
    """

    start: float = 0.0
    """Seconds after the first frame of the clip. The first selected frame is at or after this time."""
    end: float | None = None
    """End time in seconds, exclusive. None is the end of the clip."""
    every: int = 1
    """Step between selected frames, counted from the first one in the range."""

    def __post_init__(self) -> None:
        if self.start < 0:
            raise GsanetError(f"the start of a clip cannot be before its first frame, got {self.start:g} s")
        if self.end is not None and self.end <= self.start:
            raise GsanetError(f"the end ({self.end:g} s) must come after the start ({self.start:g} s)")
        if self.every < 1:
            raise GsanetError(f"every must be at least 1 (all frames), got {self.every}")

    def __bool__(self) -> bool:
        return self != TimeRange()

    @classmethod
    def parse(cls, start: float | str, end: float | str | None, every: int) -> TimeRange:
        """The range between two times as :func:`parse_time` takes them."""
        return cls(parse_time(start), None if end is None else parse_time(end), every)

    def to_dict(self) -> dict[str, Any]:
        """JSON values for the summary. Programs may pass NumPy integers, which are converted."""
        return {"start": self.start, "end": self.end, "every": int(self.every)}


def parse_time(time: str | float) -> float:
    """Parses a time: ``12.5`` seconds, ``1:02.5`` with minutes, or ``0:01:02`` with hours. Numbers are returned as
    float.

    Raises:
        GsanetError: the text has another format.
    """
    if not isinstance(time, str):
        return float(time)
    match = re.fullmatch(r"(?:(?:(\d+):)?(\d+):)?(\d+(?:\.\d*)?|\.\d+)", time.strip())
    if match is None:
        raise GsanetError(f"a time is in seconds (12.5) or on the clock (1:02.5, 0:01:02), not {time!r}")
    hours, minutes, seconds = match.groups()
    return int(hours or 0) * 3600 + int(minutes or 0) * 60 + float(seconds)


def add_to_timecode(timecode: str, seconds: float, fps: Fraction) -> str:
    """Adds a time to a SMPTE timecode.

    Args:
        timecode: ``hours:minutes:seconds:frames``. A semicolon or period before the frames means drop-frame: nine of
            ten minutes skip two numbers at 30 frames per second, and four at 60.
    """
    *clock, frames = (int(number) for number in re.split("[:;.]", timecode))
    hours, minutes, clock_seconds = clock
    minutes += 60 * hours
    rate = round(fps)
    skipped = 0 if timecode.count(":") == 3 else rate // 15
    count = (60 * minutes + clock_seconds) * rate + frames - skipped * (minutes - minutes // 10)
    count += round(seconds * fps)
    if skipped:
        tens, rest = divmod(count, 600 * rate - 9 * skipped)
        count += skipped * (9 * tens + max(0, rest - skipped) // (60 * rate - skipped))
    total_seconds, frames = divmod(count, rate)
    hours, minutes, clock_seconds = total_seconds // 3600 % 24, total_seconds // 60 % 60, total_seconds % 60
    return f"{hours:02}:{minutes:02}:{clock_seconds:02}{';' if skipped else ':'}{frames:02}"


class TrimmedClip(Clip):
    """Time range of a clip. Frame indices begin at 0, but frames keep the names and times of the whole clip: the mask
    of frame 300 is named 00300.

    Args:
        clip: any clip. With random access, frames before the start are not decoded.

    Raises:
        GsanetError: the range has no frames.
    """

    def __init__(self, clip: Clip, part: TimeRange) -> None:
        # All other public attributes are those of the clip.
        vars(self).update({name: value for name, value in vars(clip).items() if not name.startswith("_")})
        self.fps = clip.fps / part.every
        self.live = clip.live
        self._clip, self._time_range = clip, part
        self._indices: range | None = None
        self.timecode = None
        self.end_time = part.end
        length = None if clip.live else clip.length
        if length is not None:
            first = index_at(clip, length, part.start)
            last = length if part.end is None else index_at(clip, length, part.end)
            self._indices = range(first, last, part.every)
            if not self._indices:
                raise self._empty()
            if clip.timecode and (frame := next(clip.frames_at([first]), None)):
                self.timecode = add_to_timecode(clip.timecode, frame.time, clip.fps)

    @property
    def length(self) -> int | None:
        """Number of frames in the range; None if it is known only at the end."""
        return None if self._indices is None else len(self._indices)

    @property
    def whole(self) -> Clip:
        """The clip without its time range."""
        return self._clip.whole

    @cached_property
    def last_duration(self) -> float:
        """Duration of the last frame in seconds, until the next one of the clip or the end of the time range."""
        period = super().last_duration
        if self._indices is None:
            return period
        last, end = self._indices[-1], (self._clip.length or 0) - 1
        following = last + self._indices.step
        times = [frame.time for frame in self._clip.frames_at({last, min(following, end)})]
        if not times:
            return period  # the frame cannot be read
        stop = times[-1] + (self._clip.last_duration if following > end else 0)
        duration = stop - times[0]
        shortest = min(period, duration, self._indices.step * self._clip.last_duration)
        return max(shortest, min(duration, (self._time_range.end or stop) - times[0]))

    def __iter__(self) -> Iterator[Frame]:
        if self._indices is None:
            yield from self._iterate_live()
        elif self._indices.start == 0 and (self._indices.step == 1 or not self._clip.separate_frames):
            # Iterating the clip itself also reports its warnings. Some follow its last frame.
            yield from self._renumbered(self._clip, self._indices, to_end=self._indices.stop == self._clip.length)
        else:
            yield from self._renumbered(self._clip.frames_at(self._indices), self._indices)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Like :meth:`Clip.frames_at`, with indices within the range."""
        if self._indices is None:
            return iter(())
        selected = [self._indices[i] for i in set(indices) if 0 <= i < len(self._indices)]
        return self._renumbered(self._clip.frames_at(selected), self._indices)

    def index_in_part(self, index: int) -> int | None:
        inner = self._clip.index_in_part(index)
        if self._indices is None or inner is None:
            return inner
        return self._indices.index(inner) if inner in self._indices else None

    def continued(self) -> Clip:
        """As :func:`without_end`."""
        if self._indices is None:
            return self
        source = without_end(self._clip)
        later = range(self._indices.start, source.length or 0, self._indices.step)[len(self._indices) :]
        return _ContinuedClip(self, source, later) if later else self

    @staticmethod
    def _renumbered(frames: Iterable[Frame], indices: range, *, to_end: bool = False) -> Iterator[Frame]:
        for frame in frames:
            if frame.index in indices:
                yield frame.with_index(indices.index(frame.index))
            if frame.index >= indices[-1] and not to_end:
                return

    def _iterate_live(self) -> Iterator[Frame]:
        count = 0
        for frame in self._clip:
            if self._time_range.end is not None and frame.time >= self._time_range.end - _TOLERANCE:
                break
            if frame.time < self._time_range.start - _TOLERANCE:
                continue
            if count % self._time_range.every == 0:
                yield frame.with_index(count // self._time_range.every)
            count += 1
        if not count:
            raise self._empty()

    def _empty(self) -> GsanetError:
        time_range, name = self._time_range, self.path or self.name
        end = "its end" if time_range.end is None else f"{time_range.end:g} s"
        length = None if self._clip.live else self._clip.length
        last = next(self._clip.frames_at([length - 1]), None) if length else None
        extent = "it ended before" if last is None else f"its last frame is at {last.time:.3f} s"
        return GsanetError(f"{name} has no frame from {time_range.start:g} s to {end}: {extent}")


class _ContinuedClip(Clip):
    """A *part*, followed by the frames of its *source* with the indices *later*. Their damage is not reported."""

    def __init__(self, part: TrimmedClip, source: Clip, later: range) -> None:
        super().__init__(part.name, part.path, part.width, part.height, part.fps)
        self._part, self._first, self._later = part, part.length or 0, later
        self._source = copy(source)
        self._source._fitted = set()
        self._source.add_warning = lambda problem: None  # type: ignore[method-assign]

    @property
    def length(self) -> int:
        return self._first + len(self._later)

    @property
    def whole(self) -> Clip:
        return self._part.whole

    def __iter__(self) -> Iterator[Frame]:
        yield from self._part
        yield from self._later_frames(range(self.length))

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        wanted = set(indices)
        yield from self._part.frames_at(wanted)
        yield from self._later_frames(wanted)

    def add_warning(self, problem: str) -> None:
        self._part.add_warning(problem)

    def _later_frames(self, indices: Iterable[int]) -> Iterator[Frame]:
        selected = [self._later[index - self._first] for index in indices if self._first <= index < self.length]
        with suppress(GsanetError):
            for frame in self._source.frames_at(selected):
                yield frame.with_index(self._first + self._later.index(frame.index))


def without_end(clip: Clip) -> Clip:
    """A trimmed *clip* with the frames of its source after its end. Other clips, and live ones, stay as they are."""
    return clip.continued() if isinstance(clip, TrimmedClip) else clip


def index_at(clip: Clip, length: int, time: float) -> int:
    """Index of the first frame at or after *time*; *length* if there is none.

    If times are unknown, a binary search begins at the estimate by frame rate. In most clips, it is already correct.
    """
    if (times := clip.times) is not None:
        return bisect_left(times, time - _TOLERANCE)
    low, high = 0, length
    guess = round(time * clip.fps)
    while low < high:
        guess = min(max(guess, low), high - 1)
        for frame in clip.frames_at({max(low, guess - 1), guess}):
            if frame.time < time - _TOLERANCE:
                low = max(low, frame.index + 1)
            else:
                high = min(high, frame.index)
        if low <= guess < high:
            high = guess  # this frame and later ones cannot be read
        guess = (low + high) // 2
    return low
