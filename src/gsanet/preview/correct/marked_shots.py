"""The shots that the user has corrected, in a form that holds for any model and for any part of the clip."""

from collections.abc import Sequence, Set
from dataclasses import dataclass, replace
from itertools import count
from pathlib import Path

import numpy as np

from gsanet.preview.correct.chosen_masks import ChosenMask, kept_ids, sample_indices
from gsanet.preview.correct.unfinished import TOLERANCE, Unfinished, WaitingStep
from gsanet.preview.frames import PreviewFrame, decode_ids, read_mask
from gsanet.preview.shots import shots_at
from gsanet.results.correct.mends import CorrectedFrames
from gsanet.results.correct.options import Correction, Steps
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.video.trim import TimeRange


@dataclass(frozen=True)
class MarkedShot:
    """A shot, as far as it was cut out. It has times instead of indices, because another part may lack its frames."""

    first: float
    """Time of its first frame."""
    last: float
    masks: tuple[ChosenMask, ...]
    applied: tuple[Correction, ...]
    """The corrections whose effect the masks show. Their strokes still decide the edges of the cut-out."""
    waiting: tuple[WaitingStep, ...]
    """The marks that no job has applied yet."""

    def overlaps(self, part: TimeRange) -> bool:
        """Whether a *part* of the clip has one of its frames."""
        return _position(self.first, part) <= 0 <= _position(self.last, part)

    def select(self, part: TimeRange, *, inside: bool) -> MarkedShot:
        """A copy with only the masks and corrections *inside* a *part* of the clip, or only those outside it."""

        def stays(time: float) -> bool:
            return (_position(time, part) == 0) == inside

        return replace(
            self,
            masks=tuple(mask for mask in self.masks if stays(mask.time)),
            applied=tuple(step for step in self.applied if stays(step.time)),
            waiting=tuple(step for step in self.waiting if stays(step.correction.time)),
        )


@dataclass(frozen=True)
class CorrectedPreview:
    """The preview in a *folder*, whose *frames* have a *size* (H,W)."""

    folder: Path
    frames: Sequence[PreviewFrame]
    size: tuple[int, int]
    corrected: CorrectedFrames
    unfinished: Unfinished

    def marked_shots(self, applied: Steps, waiting: Sequence[tuple[int, WaitingStep]]) -> list[MarkedShot]:
        """The shots that have *applied* or *waiting* corrections. A removal by IDs needs no job, so none waits."""
        removed = {id for _, step in waiting for id in step.correction.removed}
        choices = [(index, step.correction) for index, step in waiting if step.correction.objects is not None]
        applied = [*applied, *((index, Correction(objects=step.objects)) for index, step in choices)]
        marks = [(index, step) for index, step in waiting if step.correction.points]
        times = [frame.time for frame in self.frames]
        return [
            MarkedShot(
                times[shot[0]],
                times[shot[-1]],
                tuple(self._masks(shot, removed, {index for index, _ in choices})),
                tuple(replace(step, time=times[index]) for index, step in applied if index in shot),
                tuple(_without_ids(step, times[index]) for index, step in marks if index in shot),
            )
            for shot in shots_at(self.frames, (index for index, _ in (*applied, *marks)))
        ]

    def _masks(self, shot: range, removed: Set[int], choices: Set[int]) -> list[ChosenMask]:
        """The masks of a *shot* without the *removed* objects. The user has chosen objects in the frames *choices*."""
        outdated, corrected = self._outdated_ids(shot), {*self.corrected, *choices}
        masks = []
        for index in sorted(sample_indices(self.frames, shot) | (corrected & {*shot})):
            if index in outdated and self.unfinished.begun.replace:
                continue
            if index in self.corrected:
                ids, mend = self.corrected[index]
            else:
                ids, mend = decode_ids(read_mask(self.folder, self.frames[index]), self.size), np.zeros(self.size, bool)
            ids = np.where(np.isin(ids, [*removed, *outdated.get(index, ())]), np.uint16(OTHER), ids)
            is_prompt = index in corrected and index not in outdated
            masks.append(ChosenMask.encode(self.frames[index].time, ids, mend if is_prompt else None))
        return masks

    def _outdated_ids(self, shot: range) -> dict[int, list[int]]:
        """Index of each frame of a *shot* that a stopped correction has not reached -> the IDs that it removes."""
        begun, directions = self.unfinished.begun, self.unfinished.directions
        gone = [*begun.removed, *(id for _, changes in directions.values() if changes for id in changes.removed)]
        runs = Unfinished(begun, directions).frames_left(self.frames)
        return {index: gone for run in runs for index in run if index in shot}


def split_shots(shots: Sequence[MarkedShot], part: TimeRange) -> tuple[list[MarkedShot], list[MarkedShot]]:
    """The masks and corrections inside a *part* of the clip, and those outside it."""
    inside, outside = ([shot.select(part, inside=side) for shot in shots] for side in (True, False))
    return [own for own in inside if own.masks or own.waiting], [own for own in outside if own.masks or own.waiting]


def with_unused_ids(shots: Sequence[MarkedShot], used: Set[int]) -> list[MarkedShot]:
    """The *shots* of another run. That run may have given the *used* IDs to other objects."""
    own = kept_ids(mask for shot in shots for mask in shot.masks)
    new_ids = dict(zip(sorted(own & used), (id for id in count(1) if id not in own | used), strict=False))
    return [replace(shot, masks=tuple(mask.with_ids(new_ids) for mask in shot.masks)) for shot in shots]


def _without_ids(step: WaitingStep, time: float) -> WaitingStep:
    """The marks of a *step* at the *time* of its frame. IDs may change in a new run."""
    owner = None if step.correction.object else step.correction.object
    return step._replace(correction=replace(step.correction, time=time, objects=None, removed=(), object=owner))


def _position(time: float, part: TimeRange) -> int:
    """-1 before a *part*, 0 in it, and 1 after it."""
    if time + TOLERANCE < part.start:
        return -1
    return int(part.end is not None and time + TOLERANCE >= part.end)
