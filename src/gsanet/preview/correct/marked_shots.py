"""The corrections of each shot in a form that holds for any masks. A job that cuts out the clip again repeats them."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from math import ceil
from pathlib import Path

import numpy as np

from gsanet.preview.correct.unfinished import TOLERANCE
from gsanet.preview.frames import PreviewFrame, decode_ids, read_mask
from gsanet.preview.shots import best_frame, ids_in, shots_at
from gsanet.results.correct.changes import StoredMask
from gsanet.results.correct.options import Correction, Steps
from gsanet.video.resize import limited_size
from gsanet.video.trim import TimeRange

_SAMPLES, _SIDE = 8, 320
"""Number of evenly spaced masks that show the kept objects of a shot, and their long side in pixels."""


@dataclass(frozen=True)
class KeptMask:
    """The objects that the user has kept in one frame."""

    time: float
    mask: StoredMask


@dataclass(frozen=True)
class MarkedShot:
    """A shot, as far as it was cut out. It has times instead of indices, because another part may lack its frames."""

    first: float
    """Time of its first frame."""
    last: float
    steps: tuple[Correction, ...]
    kept: tuple[KeptMask, ...]
    """Empty unless the user has removed objects. New masks have other IDs, so these say which objects stay."""

    def overlaps(self, part: TimeRange) -> bool:
        """Whether a *part* of the clip has one of its frames."""
        return _position(self.first, part) <= 0 <= _position(self.last, part)


def marked_shots(
    folder: Path, frames: Sequence[PreviewFrame], size: tuple[int, int], finished: Steps, unfinished: Steps
) -> list[MarkedShot]:
    """The shots of the preview in a *folder* that have corrections. Its *frames* have a *size* (H,W).

    All removals of objects in a shot become one correction without marks. It follows the *finished* marks, because the
    frames show their effect.
    """
    shots, removed = [], [id for _, step in unfinished for id in step.removed]

    def marks(steps: Steps, shot: range) -> list[Correction]:
        own = (replace(step, time=frames[index].time) for index, step in steps if index in shot and step.points)
        return [replace(step, objects=None, removed=()) for step in own]

    def kept_mask(frame: PreviewFrame) -> KeptMask:
        ids = decode_ids(read_mask(folder, frame), limited_size(size, _SIDE))
        return KeptMask(frame.time, (ids > 0) & ~np.isin(ids, removed))

    for shot in shots_at(frames, (index for index, _ in finished + unfinished)):
        steps, kept = marks(finished, shot), []
        if choices := [index for index, step in finished + unfinished if index in shot and step.objects is not None]:
            ids = ids_in(frames[index] for index in shot)
            samples = {*choices, *shot[:: ceil(len(shot) / _SAMPLES)], *(best_frame(frames, shot, {id}) for id in ids)}
            kept = [kept_mask(frames[index]) for index in sorted(samples)]
            steps.append(Correction(time=frames[choices[-1]].time, objects=tuple(sorted(ids - {*removed}))))
        steps += marks(unfinished, shot)
        shots.append(MarkedShot(frames[shot[0]].time, frames[shot[-1]].time, tuple(steps), tuple(kept)))
    return shots


def split_shots(shots: Sequence[MarkedShot], part: TimeRange) -> tuple[list[MarkedShot], list[MarkedShot]]:
    """The corrections inside a *part* of the clip, and those outside it."""
    inside, outside = [], []
    for shot in shots:
        steps = tuple(step for step in shot.steps if not _position(step.time, part))
        others = tuple(step for step in shot.steps if _position(step.time, part))
        if steps:
            kept = tuple(own for own in shot.kept if not _position(own.time, part))
            inside.append(replace(shot, steps=steps, kept=kept))
        if others:
            outside.append(replace(shot, steps=others))
    return inside, outside


def _position(time: float, part: TimeRange) -> int:
    """-1 before a *part*, 0 in it, and 1 after it."""
    if time + TOLERANCE < part.start:
        return -1
    return int(part.end is not None and time + TOLERANCE >= part.end)
