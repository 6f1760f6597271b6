"""Counts the finished frames of a job, and estimates its speed."""

import time
from dataclasses import dataclass

_MEASURED_FRAMES = 8
_MEASURED_SECONDS = 2.0
"""Minimum frames and seconds after the first frame to estimate the speed. The first frame takes much longer."""


@dataclass
class Progress:
    """Progress of a job. Its times are those of the monotonic clock."""

    frames: int = 0
    """Number of finished frames."""
    total: int | None = None
    began: float = 0.0
    first: tuple[int, float] = (0, 0.0)
    """Number of finished frames and the time, at the first report of a newly finished frame."""
    updated: float = 0.0
    """Time of the last report."""

    def report(self, frames: int, total: int | None) -> None:
        """Sets the numbers of finished frames and of all frames."""
        self.updated = time.monotonic()
        if frames > self.frames and not self.first[0]:
            self.first = (frames, self.updated)
        self.frames, self.total = frames, total

    @property
    def speed(self) -> float | None:
        """Frames per second after the first one. None until it is known."""
        if not self.first[0]:
            return None
        frames, seconds = self.frames - self.first[0], self.updated - self.first[1]
        return frames / seconds if frames >= _MEASURED_FRAMES and seconds >= _MEASURED_SECONDS else None

    @property
    def seconds_left(self) -> float | None:
        """Estimated time to the end of a running job, once the speed is known."""
        if self.total is None or not self.speed:
            return None
        return max(0.0, (self.total - self.frames) / self.speed - (time.monotonic() - self.updated))
