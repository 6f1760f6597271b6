"""Applies corrections to the masks of a preview, from each clicked frame outward."""

from collections.abc import Callable, Generator, Iterable
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np

from gsanet.results.corrector import Corrector
from gsanet.results.mends import CorrectedFrame, masks_of, with_mends
from gsanet.results.two_passes import Progress, Results
from gsanet.segment import FrameResult
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, most_common_id, nearest_label, visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.object_choice import ALL
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.prompts.user_prompts import OTHER, with_removed
from gsanet.serve.clicks import features_for_clicks
from gsanet.serve.corrected_masks import read_corrected, write_corrected
from gsanet.serve.correction_options import Correction
from gsanet.serve.drafts import Drafts
from gsanet.serve.job import AFTER, BEFORE, EARLIER_MASKS, MASKS, ServedJob
from gsanet.serve.local_correction import LocalCorrection
from gsanet.serve.marks import corrected_ids, kept_objects
from gsanet.serve.previews import decode_ids
from gsanet.serve.repeated_corrections import repeated_corrections
from gsanet.serve.strokes import marks_in_frame, painted_in_frame, painted_pixels
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask


class JobCorrections:
    """Applies the new corrections of a *job* to its *drafts*, one after the other.

    Frames without a change keep their images and mattes. :data:`MASKS` always fits the drafts, so the job may stop.

    Args:
        on_start: called as each correction begins, with its new entries of :attr:`ServedJob.parts`.
    """

    def __init__(
        self,
        networks: Networks,
        clip: Clip,
        job: ServedJob,
        drafts: Drafts,
        on_start: Callable[[dict[int, int]], object],
    ) -> None:
        self._networks = networks.with_options(object=None, hint=None, exclude=None)
        self._clip, self._job, self._drafts, self._on_start = clip, job, drafts, on_start
        self._size, self._length = (clip.height, clip.width), clip.length or 0
        self._corrected = read_corrected(Path(EARLIER_MASKS)) if job.applied else {}
        self._steps = job.corrections[: job.applied]
        """The corrections so far, with the running one."""

    def run(self, progress: Progress) -> None:
        """Applies the corrections.

        Raises:
            GsanetError: no object is left.
        """
        count = len(self._job.corrections) - self._job.applied
        for number, (index, step) in enumerate(self._new_steps()):
            if number or not Path(AFTER).exists():
                (frame,) = self._clip.frames_at([index])
                before = self._drafts.ids(index, self._size)
                features = features_for_clicks(self._networks.tracker, frame.image)
                after = corrected_ids(features, before, step, marks_in_frame(self._steps, index))
            else:  # the mask that the client has seen
                before, after = (decode_ids(Path(name).read_bytes(), self._size) for name in (BEFORE, AFTER))
            with closing(self._apply(index, step, before, after)) as finished:
                for done, _ in enumerate(finished, number * self._length + 1):
                    progress(min(max(1, done // count), self._length), self._length)
        if count and not any(frame.ids.any() for frame in self._corrected.values()):
            remaining = next((index for index, view in self._drafts.views.items() if view.boxes), None)
            if remaining is None:
                raise GsanetError("the correction leaves no object: undo it, and also click what should stay")
            self._hold(remaining)  # a later run needs an object to follow
        write_corrected(Path(MASKS), self._corrected)

    def segment_again(self) -> Results:
        """New results of the whole clip. Shots without a correction get their subjects, unless objects were chosen."""
        clip, options, masks = self._clip, self._job.request.options, masks_of(self._corrected)
        parts = None if self._job.has_chosen_objects else shots_with(masks, clip, options)
        followed = follow_objects(clip, masks, self._networks.with_options(object=ALL), parts=parts)
        with closing(with_mends(followed, clip, self._corrected)) as results:
            for result in results:
                yield result.copy_with(painted=self._painted(result.index))

    def _new_steps(self) -> Iterable[tuple[int, Correction]]:
        if self._job.replaced_views:
            return repeated_corrections(self._job, self._drafts)
        steps = self._job.corrections[self._job.applied :]
        return steps[:1] + [(index, replace(step, objects=None, replace=False)) for index, step in steps[1:]]

    def _apply(self, index: int, step: Correction, before: Ids, after: Ids) -> Generator[int, None, None]:
        """Applies one correction. Yields the index of each finished frame."""
        parts = {}
        if before.any() and not step.replace:
            after = after if step.object else self._with_unused_ids(after, before)
            if not (step.object or step.whole):
                parts = _nearest_objects(after, before)
                parts = parts if step.object is None else dict.fromkeys(parts, 0)
        self._steps.append((index, step))
        first = index if self._job.keep_earlier else 0
        if first:
            self._hold(first - 1)  # for a later run of the whole clip
        self._add_corrected(index, after, before > 0, _mend(step, before, after))
        self._on_start(parts)
        corrected, limit = {index: self._corrected[index]}, None
        if step.points and not step.replace:
            limit = partial(LocalCorrection, self._drafts, step, before, after, self._painted)
        else:  # all masks are new, and earlier corrections must hold in them
            for other, (ids, mend) in self._corrected.items():
                kept = self._with_removed(other, kept_objects(ids, step), ids > 0)
                corrected.setdefault(other, CorrectedFrame(kept, mend))
        store = partial(self._store, is_partial=limit is not None)
        corrector = Corrector(self._clip, self._networks, self._drafts.probability, store)
        yield from corrector.correct(range(first, self._length), index, corrected, limit)

    def _store(self, result: FrameResult, *, is_partial: bool) -> None:
        self._drafts.put(result.copy_with(painted=self._painted(result.index)), is_partial=is_partial)
        if result.index in self._corrected:
            self._hold(result.index)

    def _hold(self, index: int) -> None:
        """Lets later runs keep the present mask of a frame."""
        nothing = np.zeros(self._size, bool)
        self._add_corrected(index, self._drafts.ids(index, self._size), nothing, nothing)

    def _add_corrected(self, index: int, ids: Ids, before: Mask, mend: Mask) -> None:
        """Stores the new *ids* of a frame. What its earlier corrections have removed and mended stays marked."""
        if earlier := self._corrected.get(index):
            before, mend = before | (earlier.ids > 0), mend | earlier.mend
        self._corrected[index] = CorrectedFrame(self._with_removed(index, ids, before), mend)
        write_corrected(Path(MASKS), self._corrected)

    def _with_removed(self, index: int, ids: Ids, before: Mask) -> Ids:
        """As :func:`with_removed`, for a frame. The parts that its strokes have removed may have any width."""
        if (painted := self._painted(index)) is not None and ids[ids != OTHER].any():
            ids = np.where(painted & before & (ids == 0), np.uint16(OTHER), ids)
        return with_removed(ids, before)

    def _painted(self, index: int) -> Mask | None:
        return painted_in_frame(self._steps, index, self._size)

    def _with_unused_ids(self, after: Ids, before: Ids) -> Ids:
        """The IDs *after* clicks. Added objects get IDs that no other frame has."""
        used = [id for view in self._drafts.views.values() for id, _ in view.boxes]
        added = [id for id in visible_ids(after) if not (before[after == id] == id).any()]
        table = np.arange(OTHER + 1, dtype=np.uint16)
        objects = ObjectManager([int(before.max()), *used])
        table[added] = [objects.new_id() for _ in added]
        return table[after]


def _mend(step: Correction, before: Ids, after: Ids) -> Mask:
    """The pixels (H,W) that a correction has painted, and the parts that it has changed. Whole objects need no mend."""
    parts = ((before > 0) != (after > 0)) & np.isin(np.maximum(before, after), np.intersect1d(before, after))
    return (parts & (not step.replace)) | painted_pixels(step.all_marks, after.shape[:2])


def _nearest_objects(after: Ids, before: Ids) -> dict[int, int]:
    """ID of each object that clicks have added -> ID of the nearest one that was there *before* and is still there."""
    kept = before * (after > 0)
    added = {*visible_ids(after)} - {*visible_ids(before)} if kept.any() else ()
    return {id: most_common_id(nearest_label(kept)[after == id]) for id in added}
