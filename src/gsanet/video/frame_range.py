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

    def _backwards(self, indices: list[int]) -> Iterator[Frame]:
        count = max(8, _CHUNK_BYTES // (3 * self.width * self.height))
        for start in range(0, len(indices), count):
            yield from reversed([*self._clip.frames_at(indices[start : start + count])])
