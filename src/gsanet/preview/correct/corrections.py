"""Applies corrections to the masks of a preview, from each marked frame to the ends of its shot."""

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence, Set
from contextlib import closing
from copy import deepcopy
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any

import numpy as np

from gsanet.preview.correct.corrected_masks import read_corrected, write_corrected
from gsanet.preview.correct.drafts import Drafts, FinishedDrafts, Scope
from gsanet.preview.correct.local_correction import LocalCorrection, marked_changes
from gsanet.preview.correct.marks import corrected_ids, features_for_clicks, kept_objects
from gsanet.preview.correct.options import Correction
from gsanet.preview.correct.repeated_corrections import RepeatedCorrections
from gsanet.preview.correct.request import AFTER, BEFORE, DRAFTS, EARLIER_MASKS, MASKS, CorrectionRequest
from gsanet.preview.correct.strokes import marks_in_frame, painted_in_frame, painted_pixels
from gsanet.preview.correct.unfinished import Direction, Unfinished, WaitingStep
from gsanet.preview.frames import PreviewFrame, decode_ids
from gsanet.preview.missing_frames import has_chosen_objects, resume_point
from gsanet.preview.shots import best_frame, ids_in, shots_at, without_objects
from gsanet.preview.state import PreviewState
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.correct.corrector import Corrector
from gsanet.results.correct.mends import CorrectedFrame, masks_of, with_mends
from gsanet.results.render.two_passes import Progress, Results
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, most_common_id, nearest_label, visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.object_choice import ALL
from gsanet.segment.prompts.follow import follow_objects
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.prompts.user_prompts import OTHER, with_removed
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask


class JobCorrections:
    """Applies the new corrections of a *preview* to its *drafts*, one after the other.

    Frames without a change keep their images and mattes. :data:`MASKS` always fits the drafts, so the job may stop.
    The job first finishes the work of a stopped source.

    Args:
        on_change: called with the remaining work after each frame, and with new entries of :attr:`PreviewState.parts`.

    Attributes:
        unfinished: the remaining work.
        lacks_frames: whether the source was unfinished. The job then ends with :meth:`segment_again`.
    """

    def __init__(
        self,
        networks: Networks,
        clip: Clip,
        preview: PreviewState,
        request: CorrectionRequest,
        drafts: Drafts,
        on_change: Callable[[Unfinished, dict[int, int]], object],
    ) -> None:
        self._networks = networks.with_options(object=None, hint=None, exclude=None)
        self._options, self._preview, self._request = networks.options, preview, request
        self._clip, self._drafts, self._on_change = clip, drafts, on_change
        self._size, self._length = (clip.height, clip.width), clip.length or 0
        self._corrected = read_corrected(Path(EARLIER_MASKS)) if preview.applied else {}
        self._steps = preview.corrections[: preview.applied]
        """The corrections so far, with the running one."""
        self.unfinished = _planned_work(preview, request)
        self._repeated = RepeatedCorrections(preview.corrections, request.kept_masks, drafts)
        self.lacks_frames = next(clip.frames_at([len(drafts.views)]), None) is not None

    def run(self, progress: Progress) -> None:
        """Applies the corrections.

        Raises:
            GsanetError: no object is left.
        """
        count = len(self._preview.corrections) - self._preview.applied + bool(self.unfinished.directions)
        write_corrected(Path(MASKS), self._corrected)
        self._update()
        for number, (index, step) in enumerate(self._begin_steps()):
            with closing(self._follow(index, step)) as counts:
                for done in counts:
                    progress(max(1, (number * self._length + done) // count), self._length)
        if count and not ids_in(self._drafts.frames):
            raise GsanetError("the correction leaves no object: also mark what should stay")

    def segment_again(self, progress: Progress) -> None:
        """Replaces all drafts by a new run with the corrections. A stopped run continues."""

        def report(result: FrameResult) -> None:
            self._update(run_time=result.time)
            progress(result.index + 1, self._length)

        views = self._drafts.frames
        count = self.unfinished.run_frames([view.time for view in views])
        shots = [*dict.fromkeys(self._shot(index) for index, _ in self._steps)]
        for shot in shots:
            self._hold_objects(range(max(count, shot.start), shot.stop), self._ids_in(shot), shot)
        emptied = [shot for shot in shots if not self._ids_in(shot)]
        results = self._new_results(views[:count], sorted(shots, key=lambda shot: shot.start))
        results = without_objects(results, lambda result: any(result.index in shot for shot in emptied))
        self._drafts.replace_all(results if count else with_warnings(results, self._clip), report, self._corrected)
        self._update(runs_again=False, run_time=None)

    def _new_results(self, finished: Sequence[PreviewFrame], shots: Sequence[range]) -> Results:
        """Results after the *finished* frames. Outside the marked *shots*, they have the subjects of a fresh run."""
        clip, masks = self._clip, masks_of(self._corrected)
        parts = None if has_chosen_objects(self._options) else shots
        from_user = parts is None or any(len(finished) - 1 in part for part in parts)
        point = resume_point(clip, finished, from_user=from_user, file=DRAFTS) if finished else None
        followed = follow_objects(clip, masks, self._networks.with_options(object=ALL), parts=parts, resume=point)
        with closing(with_mends(followed, clip, self._corrected)) as results:
            for result in islice(results, bool(point), None):
                yield result.copy_with(painted=self._painted(result.index))

    def _shot(self, index: int) -> range:
        """The frames of the shot of a frame."""
        if self.lacks_frames:
            return shots_with([index], self._clip, self._options)[0]
        return shots_at(self._drafts.frames, [index])[0]

    def _ids_in(self, indices: range) -> set[int]:
        return ids_in(filter(None, map(self._drafts.views.get, indices)))

    def _update(self, parts: dict[int, int] | None = None, **changes: Any) -> None:
        self.unfinished = replace(self.unfinished, **changes)
        self._on_change(self.unfinished, parts or {})

    def _begin_steps(self) -> Iterator[tuple[int, Correction]]:
        """Begins each correction, and yields it with the index of its frame. Follow each before the next."""
        if self.unfinished.directions:
            yield self._steps[-1][0], self.unfinished.begun
        for number, (index, (step, keep_earlier)) in enumerate(self._waiting_steps()):
            if step.removed:  # earlier corrections of this job may have added objects
                step = replace(step, objects=tuple(sorted(ids_in(self._drafts.frames) - {*step.removed})))
            if not step.points:
                before = self._drafts.ids(index, self._size)
                after = self._repeated.without_strays(index, kept_objects(before, step))
            elif number or not Path(AFTER).exists():
                (frame,) = self._clip.frames_at([index])
                before = self._drafts.ids(index, self._size)
                features = features_for_clicks(self._networks.tracker, frame.image)
                after = corrected_ids(features, before, step, marks_in_frame(self._steps, index))
            else:  # the mask that the client has seen
                before, after = (decode_ids(Path(name).read_bytes(), self._size) for name in (BEFORE, AFTER))
            self._begin(index, step, before, after, keep_earlier=keep_earlier)
            yield index, step

    def _waiting_steps(self) -> Iterable[tuple[int, WaitingStep]]:
        preview = self._preview
        if self._request.repeats:
            return ((index, WaitingStep(step, False)) for index, step in self._repeated)
        return zip((index for index, _ in preview.corrections[preview.applied :]), self.unfinished.waiting, strict=True)

    def _begin(self, index: int, step: Correction, before: Ids, after: Ids, *, keep_earlier: bool) -> None:
        """Stores the marked frame of a correction, and plans its directions."""
        parts, shot = {}, self._shot(index)
        ids = self._ids_in(shot) if step.objects is None else self._ids_in(shot) & {*step.objects}
        if step.replace or not before.any():
            is_lost = len(ids) == 1 and not (step.replace or step.whole)  # the marks show where it is
            if step.replace or not step.object:
                after = (after > 0) * np.uint16(*ids) if is_lost else self._with_unused_ids(after, before * 0)
        else:
            after = after if step.object else self._with_unused_ids(after, before)
            if not (step.object or step.whole):
                parts = _nearest_objects(after, before)
                parts = parts if step.object is None else dict.fromkeys(parts, 0)
        self._steps.append((index, step))
        if index > shot.start and keep_earlier:
            self._hold(index - 1)  # for a later run of the whole clip
        self._add_corrected(index, after, before > 0, _mend(step, before, after))
        # Marks change only what they have changed, and so does the removal of all objects.
        changes = marked_changes(step, before, after) if not step.replace and (step.points or not ids) else None
        if not (changes or step.replace):
            self._hold_objects(range(index if keep_earlier else shot.start, shot.stop), ids, shot)
        signs = (1, -1) if index > shot.start and not keep_earlier else (1,)
        directions = {sign: Direction(0, deepcopy(changes)) for sign in signs}
        self._update(parts, begun=step, directions=directions, waiting=self.unfinished.waiting[1:])

    def _follow(self, marked: int, step: Correction) -> Generator[int, None, None]:
        """Corrects the unfinished directions from a *marked* frame. Yields the number of finished frames."""
        directions, corrected = self.unfinished.directions, {marked: self._corrected[marked]}
        shot, scope = self._shot(marked), _scope(directions.values())
        if scope == "all":  # earlier corrections must hold in the new masks
            for other, (ids, mend) in self._corrected.items():
                kept = self._with_removed(other, kept_objects(ids, step), ids > 0)
                corrected.setdefault(other, CorrectedFrame(kept, mend))
        frames = range(shot.start if -1 in directions else marked, shot.stop if 1 in directions else marked + 1)
        indices = {1: range(marked, frames.stop), -1: range(marked, frames.start - 1, -1)}
        done = dict.fromkeys(indices, 0) | {sign: own.done for sign, own in directions.items()}
        finished = FinishedDrafts(self._drafts, self._clip, marked, {*indices[1][: done[1]], *indices[-1][: done[-1]]})
        limits = {
            sign: LocalCorrection(self._drafts, step, changes, self._painted, indices[sign])
            for sign, (_, changes) in directions.items()
            if changes
        }
        store = partial(self._store, scope)
        corrector = Corrector(self._clip, self._networks, self._drafts.probability, store, finished)
        with closing(corrector.correct(frames, marked, corrected, limits)) as followed:
            for index in followed:
                done |= {sign: abs(index - marked) + 1 for sign, own in indices.items() if index in own}
                directions = {
                    sign: own._replace(done=done[sign])
                    for sign, own in directions.items()
                    if done[sign] < len(indices[sign]) and not (sign in limits and limits[sign].is_finished)
                }
                self._update(directions=directions)
                yield self._length - sum(len(indices[sign]) - done[sign] for sign in directions)
        self._update(directions={})

    def _store(self, scope: Scope, result: FrameResult) -> None:
        is_marked = result.index in self._corrected
        self._drafts.put(result.copy_with(painted=self._painted(result.index)), scope, is_marked=is_marked)
        if is_marked:
            self._hold(result.index)

    def _hold(self, index: int) -> None:
        """Lets later runs keep the present mask of a frame."""
        nothing = np.zeros(self._size, bool)
        self._add_corrected(index, self._drafts.ids(index, self._size), nothing, nothing)

    def _hold_objects(self, indices: range, ids: Set[int], shot: range) -> None:
        """Holds frames among some *indices* until the held frames of their *shot* show all objects with these *ids*."""
        views, indices = self._drafts.views, range(indices.start, min(indices.stop, len(self._drafts.views)))
        shown = {id for index, own in self._corrected.items() if index in shot for id in visible_ids(own.ids)}
        missing = (self._ids_in(indices) & ids) - shown
        while missing:
            index = best_frame(self._drafts.frames, indices, missing)
            self._hold(index)
            missing -= ids_in([views[index]])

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


def _planned_work(preview: PreviewState, request: CorrectionRequest) -> Unfinished:
    """The work of a stopped source, and then that of a *request*."""
    if request.repeats:
        return Unfinished()
    stopped = preview.unfinished
    new = [step for _, step in preview.corrections[preview.applied + len(stopped.waiting) :]]
    return replace(
        stopped,
        waiting=(*stopped.waiting, *(WaitingStep(step, request.keep_earlier) for step in new)),
        runs_again=stopped.runs_again or request.runs_again,
        run_time=None if new or request.runs_again else stopped.run_time,
    )


def _scope(directions: Iterable[Direction]) -> Scope:
    """That of the correction with these unfinished *directions*. Only a local one has changes."""
    changes = [own.changes for own in directions if own.changes]
    if not changes:
        return "all"
    return "objects" if changes[0].has_whole_objects else "part"


def _mend(step: Correction, before: Ids, after: Ids) -> Mask:
    """The pixels (H,W) that a correction has painted, and the parts that it has changed. Whole objects need no mend."""
    parts = ((before > 0) != (after > 0)) & np.isin(np.maximum(before, after), np.intersect1d(before, after))
    return (parts & (not step.replace)) | painted_pixels(step.all_marks, after.shape[:2])


def _nearest_objects(after: Ids, before: Ids) -> dict[int, int]:
    """ID of each object that clicks have added -> ID of the nearest one that was there *before* and is still there."""
    kept = before * (after > 0)
    added = {*visible_ids(after)} - {*visible_ids(before)} if kept.any() else ()
    return {id: most_common_id(nearest_label(kept)[after == id]) for id in added}
