"""Images and videos that repeat behind the subject of a composite."""

from collections.abc import Callable, Iterator
from fractions import Fraction
from pathlib import Path

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Frame, quiet_notes
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.open_clip import open_clip
from gsanet.video.writers.audio import has_sound

Note = Callable[[str], object]
"""Takes a line for the user, like :meth:`gsanet.video.clip.Clip.add_note`."""

_ROUNDING = 0.002
"""Seconds by which the times of two simultaneous frames may differ. WebM and Matroska round them to milliseconds."""


def ignore_note(line: str) -> None:
    """A :data:`Note` without any effect."""


class LoopedClip:
    """Repeats a clip of any length. An image is a clip of one frame.

    Args:
        source: a name that :func:`gsanet.open_clip` takes.
        pixel_aspect: of the composite.
        note: gets a line if the clip has sound.
        start: the time of the composite at which the loop starts. If None, the first one that is shown.

    Attributes:
        frame: the current frame.
        size: its (h,w) in pixels with the shape of those of the composite.

    Raises:
        GsanetError: the source cannot be read, or only once.
    """

    def __init__(self, source: str, pixel_aspect: Fraction, note: Note, start: float | None = None) -> None:
        with quiet_notes():  # they describe a clip that is segmented
            self._clip = clip = open_clip(source)
        if clip.live:
            raise GsanetError("it cannot be a live source: save it to a file first")
        if clip.length != 1 and clip.path and clip.path.is_file() and has_sound(clip.path):
            note(f"the sound of {source} is dropped: a composite has only the sound of its clip")
        self.size = clip.height, clip.width * float(clip.pixel_aspect / pixel_aspect)
        self._frames = self._loop_frames()
        self._next = next(self._frames)
        self.frame = self._next[1]
        self._start_time = start

    def advance(self, time: float) -> bool:
        """Moves on to a *time* of the composite, and returns whether :attr:`frame` has changed.

        Times must not decrease.
        """
        if self._start_time is None:
            self._start_time = time
        before = self.frame
        while self._next[0] <= time - self._start_time + _ROUNDING:
            self.frame, self._next = self._next[1], next(self._frames)
        return self.frame is not before

    def _loop_frames(self) -> Iterator[tuple[float, Frame]]:
        if self._clip.length == 1:
            (frame,) = self._clip
            yield 0.0, frame
            yield float("inf"), frame
        offset = 0.0
        while True:
            for frame in self._clip:
                yield offset + frame.time, frame
            duration = frame.time + self._clip.last_duration
            exact = float((frame.index + 1) / self._clip.fps)  # rounding errors would add up from loop to loop
            offset += exact if abs(duration - exact) < _ROUNDING else duration


def source_hash(source: str) -> str:
    """Hash of a file or a folder of frames; empty for any other *source*."""
    return str(source_fingerprint(parse_clip(source)).get("hash", "")) if Path(source).exists() else ""
