"""The remaining work of a correction job. A stopped job keeps it, and the next correction continues it."""

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np

from gsanet.preview.frames import PreviewFrame
from gsanet.preview.shots import ids_in, shot_ranges
from gsanet.results.correct.directions import Directions
from gsanet.results.correct.options import Correction

TOLERANCE = 0.001
"""Seconds by which the time in a request may differ from the time of a frame."""


class WaitingStep(NamedTuple):
    """A correction that has not begun."""

    correction: Correction
    keep_earlier: bool


@dataclass(frozen=True)
class Unfinished:
    """Work in this order: the correction that has begun, the waiting ones, and a new run through the whole clip.

    It has times instead of indices, because a wider part of the clip may add frames at the start.
    """

    begun: Correction = field(default_factory=Correction)
    """The last correction that has begun."""
    directions: Directions = field(default_factory=dict)
    """Its unfinished directions."""
    waiting: tuple[WaitingStep, ...] = ()
    runs_again: bool = False
    """Whether the clip is segmented again at the end."""
    run_time: float | None = None
    """Time of the last frame that this run has finished."""

    def __bool__(self) -> bool:
        return bool(self.directions or self.waiting or self.runs_again)

    def run_frames(self, times: Sequence[float]) -> int:
        """Number of frames that the new run has finished, from the *times* of all frames."""
        return 0 if self.run_time is None else count_until(times, self.run_time)

    def frames_left(self, frames: Sequence[PreviewFrame]) -> list[range]:
        """The runs of *frames* whose masks may still change."""
        times, shots, left = [frame.time for frame in frames], shot_ranges(frames), np.zeros(len(frames), bool)

        def locate(step: Correction) -> tuple[int, range]:
            index = max(0, count_until(times, step.time) - 1)
            return index, next((shot for shot in shots if index in shot), range(0))

        marked, shot = locate(self.begun)
        if backwards := self.directions.get(-1):
            left[shot.start : max(0, marked + 1 - backwards.done)] = True
        if forwards := self.directions.get(1):
            left[marked + forwards.done : shot.stop] = True
        for correction, keep_earlier in self.waiting:
            marked, shot = locate(correction)
            left[marked if keep_earlier else shot.start : shot.stop] = True
        if self.runs_again:
            left[self.run_frames(times) :] = True
        borders = np.flatnonzero(np.diff(left, prepend=False, append=False))
        return [range(start, stop) for start, stop in borders.reshape(-1, 2).tolist()]

    def removed_ids(self, frames: Sequence[PreviewFrame]) -> list[int]:
        """IDs of the objects that the work has yet to remove from the *frames*."""
        steps = [*([self.begun] if self.directions else []), *(step for step, _ in self.waiting)]
        left = ids_in(frames[index] for run in self.frames_left(frames) for index in run)
        return sorted(left & {id for step in steps for id in step.removed})


def count_until(times: Sequence[float], time: float) -> int:
    """Number of the sorted frame *times* up to a *time*, with its own frame."""
    return bisect_right(times, time + TOLERANCE)
