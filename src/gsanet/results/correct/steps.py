"""Applies the painted masks and the clicks of ``gsanet correct``, one frame after the other."""

import logging
from collections.abc import Callable, Mapping, Sequence, Set
from contextlib import closing
from itertools import accumulate, filterfalse, islice
from typing import NamedTuple
from zlib import crc32

import numpy as np

from gsanet.data.rle import decode_rle
from gsanet.results.correct.corrector import Corrector, frames_left
from gsanet.results.correct.directions import Directions, frames_from
from gsanet.results.correct.folder_store import FolderMasks, FolderStore
from gsanet.results.correct.journal import CorrectionJournal
from gsanet.results.correct.marks import to_click
from gsanet.results.correct.mends import CorrectedFrame
from gsanet.results.correct.options import BoxMark, Correction, Mark
from gsanet.results.correct.painted_masks import before_painting
from gsanet.results.store.stored_results import StoredResults
from gsanet.segment.label_images import Ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.object_choice import PointOrBox, parse_points
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask
from gsanet.video.inputs.file_kinds import SUMMARY

log = logging.getLogger("gsanet")


class FolderStep(NamedTuple):
    """A painted or clicked frame."""

    marked: int
    """Its index."""
    correction: Correction
    """Without marks if its mask is painted."""
    frames: range
    """The frames that it may change."""


def read_clicks(clip: Clip, keep: Sequence[str], remove: Sequence[str]) -> dict[int, Correction]:
    """The corrections of some clicks such as ``320,180@1.5``, by the indices of their frames.

    Raises:
        GsanetError: a click is no point and no box, or is outside the *clip*.
    """
    marks: dict[int, list[Mark]] = {}
    for option, texts in (("keep", keep), ("remove", remove)):
        for text in texts:
            try:
                places = parse_points(text)
            except GsanetError, ValueError:
                form = "x,y or x,y,width,height in pixels, and a time, such as 320,180@1.5"
                raise GsanetError(f"--{option} takes {form}; got {text!r}") from None
            for place in places:
                if problem := place.outside(clip.width, clip.height):
                    raise GsanetError(problem)
                marks.setdefault(frame_index(clip, place.time), []).append(_to_mark(place, clip, option == "keep"))
    return {index: Correction(marks=tuple(own), object=0) for index, own in marks.items()}


def _to_mark(place: PointOrBox, clip: Clip, keep: bool) -> Mark:
    if not place.width:
        return Mark(((place.x, place.y),), keep=keep)
    width, height = min(place.width, clip.width - place.x), min(place.height, clip.height - place.y)
    return BoxMark(((place.x + width / 2, place.y + height / 2),), keep=keep, size=(width, height))


def plan_steps(stored: StoredResults, edited: Set[int], clicks: Mapping[int, Correction]) -> list[FolderStep]:
    """The steps for the *edited* masks, and then those for the *clicks*.

    The change of a painted mask ends at the next one, where the user has seen the object again.
    """
    steps = []
    for shot in stored.shots:
        borders = [shot.start - 1, *sorted(index for index in edited if index in shot), shot.stop]
        for previous, index, following in zip(borders, borders[1:], borders[2:], strict=False):
            steps.append(FolderStep(index, Correction(), range(previous + 1, following)))
        steps += [FolderStep(index, own, shot) for index, own in sorted(clicks.items()) if index in shot]
    return steps


def checksum(stored: StoredResults, steps: Sequence[FolderStep]) -> int:
    """Of all that the user has painted and clicked."""
    masks = FolderMasks(stored)
    return crc32(repr([(step, crc32(masks.ids(step.marked).tobytes())) for step in steps]).encode())


class StepRunner:
    """Applies steps to *stored* results. The changes wait in the *journal*, from which a stopped run continues.

    Args:
        painted: indices of the frames whose masks must stay as they are.
    """

    def __init__(
        self, stored: StoredResults, networks: Networks, journal: CorrectionJournal, painted: Set[int]
    ) -> None:
        self._stored, self._journal, self._painted = stored, journal, painted
        self.store = FolderStore(stored, journal, painted)
        self._corrector = Corrector(stored.clip, networks, self.store, journal.corrected, [], journal.add_corrected)

    def run(self, steps: Sequence[FolderStep], on_frames: Callable[[int], object]) -> None:
        """Applies the unfinished *steps*. *on_frames* gets the number of finished frames of all steps."""
        journal = self._journal
        for number, (step, end) in enumerate(zip(steps, accumulate(len(own.frames) for own in steps), strict=True)):
            if number < journal.progress.step:
                continue
            if directions := journal.progress.directions or self._begin(step):
                with closing(self._corrector.follow(*step, directions)) as progress:
                    for left in progress:
                        journal.add_progress(number if left else number + 1, left)
                        on_frames(end - frames_left(step.marked, step.frames, left))
            self.store.unpainted.clear()
            journal.add_progress(number + 1, {})
            on_frames(end)

    def _begin(self, step: FolderStep) -> Directions:
        """The directions of a *step*. It has none if it changes no other frame."""
        index, correction, frames = step
        before, after = self._click(step) if correction.marks else self._compare_with_neighbors(step)
        if np.array_equal(before, after):
            return {}
        if not correction.marks:
            self.store.unpainted[index] = before
        if index not in self._corrector.corrected and (mend := self._stored_mend(index)) is not None:
            self._corrector.corrected[index] = CorrectedFrame(before, mend)
        return self._corrector.begin(index, correction, before, after, frames)

    def _click(self, step: FolderStep) -> tuple[Ids, Ids]:
        """The object IDs (H,W) of a frame before and after its clicks."""
        before = self._corrector.ids(step.marked)
        after = self._corrector.apply_marks(step.marked, step.correction, before)
        for mark in _idle_clicks(step.correction.marks, before > 0, after > 0):
            click, (frame,) = to_click(mark), self._stored.clip.frames_at([step.marked])
            is_as_wanted = ((before > 0) == mark.keep)[click.region(before.shape)].all()
            reason = f"this place is {'kept' if mark.keep else 'removed'} already"
            advice = reason if is_as_wanted else "click the middle of the part, or paint the mask"
            place = PointOrBox(click.x - click.width / 2, click.y - click.height / 2, click.width, click.height)
            option = "keep" if mark.keep else "remove"
            log.warning("--%s %s has changed nothing in frame %s: %s", option, place, frame.name, advice)
        return before, self._corrector.with_clip_ids(step.correction, before, after, step.frames)

    def _compare_with_neighbors(self, step: FolderStep) -> tuple[Ids, Ids]:
        """The object IDs (H,W) of a frame before and after the user has painted it."""
        after = self._corrector.ids(step.marked)
        if not after.any():
            self._stored.clip.add_warning(
                "an empty mask changes only its own frame: paint the right object into a mask, or use --remove"
            )
            return after, after
        sides = (frames_from(step.marked, step.frames, sign)[1:] for sign in (1, -1))
        neighbors = [index for side in sides for index in islice(filterfalse(self._painted.__contains__, side), 1)]
        return before_painting(self._stored.clip, step.marked, neighbors, self._corrector.ids), after

    def _stored_mend(self, index: int) -> Mask | None:
        """The pixels (H,W) of a frame that earlier corrections have changed."""
        stored = self._stored
        code = stored.summary.mends.get(str(index))
        try:
            return decode_rle(code, stored.clip.height, stored.clip.width) if code else None
        except ValueError as error:
            raise GsanetError(f"one of the mends in {stored.folder / SUMMARY} is damaged: {error}") from None


def _idle_clicks(clicks: Sequence[Mark], before: Mask, after: Mask) -> list[Mark]:
    """The *clicks* that have not changed a mask (H,W). Of several with the same sign, each must change its place."""
    changed = {True: after & ~before, False: before & ~after}

    def has_effect(click: Mark) -> bool:
        if sum(other.keep == click.keep for other in clicks) == 1:
            return bool(changed[click.keep].any())
        return bool(changed[click.keep][to_click(click).region(before.shape)].any())

    return [*filterfalse(has_effect, clicks)]
