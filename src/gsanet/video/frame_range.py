"""Consecutive frames of a clip as a clip of their own, forwards or backwards."""

from collections.abc import Iterable, Iterator

from gsanet.video.clip import Clip, Frame

_CHUNK_BYTES = 100_000_000
"""Size of the frames that are decoded at once to yield them backwards."""


class FrameRange(Clip):
    """The frames of *clip* with these *indices*, numbered from 0. They keep their names and times."""

    def __init__(self, clip: Clip, indices: range) -> None:
        super().__init__(clip.name, clip.path, clip.width, clip.height, clip.fps)
        self._clip, self._indices = clip, indices

    @property
    def length(self) -> int:
        return len(self._indices)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        wanted = [self._indices[index] for index in sorted({*indices}) if 0 <= index < self.length]
        for frame in self._clip.frames_at(wanted) if self._indices.step > 0 else self._backwards(wanted):
            yield frame.with_index(self._indices.index(frame.index))

    def add_warning(self, problem: str) -> None:
        self._clip.add_warning(problem)

    def _backwards(self, indices: list[int]) -> Iterator[Frame]:
        count = max(8, _CHUNK_BYTES // (3 * self.width * self.height))
        for start in range(0, len(indices), count):
            yield from reversed([*self._clip.frames_at(indices[start : start + count])])


class ReversedClip(FrameRange):
    """A *clip* that plays backwards from the frame with this *index* and *time*. Its own times increase from 0."""

    def __init__(self, clip: Clip, index: int, time: float) -> None:
        super().__init__(clip, range(index, -1, -1))
        self._time = time

    def mirror(self, time: float) -> float:
        """Converts a time of the original clip to one of this clip, or back."""
        return max(0.0, self._time - time)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        for frame in super().frames_at(indices):
            yield Frame(frame.index, self.mirror(frame.time), frame.name, frame.pixels, frame.alpha)
