"""Applies the corrections of a job to the masks of its preview, one after the other."""

from collections.abc import Callable, Iterator, Set
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

from gsanet.preview.correct.chosen_masks import ChosenMask, sample_indices
from gsanet.preview.correct.drafts import Drafts
from gsanet.preview.correct.losses import LostChoice, check_clicks
from gsanet.preview.correct.new_run import find_losses, follow_corrected
from gsanet.preview.correct.request import AFTER, BEFORE, DRAFTS, EARLIER_MASKS, MASKS, CorrectionRequest
from gsanet.preview.correct.unfinished import Unfinished, WaitingStep
from gsanet.preview.frames import decode_ids
from gsanet.preview.missing_frames import has_chosen_objects, resume_point
from gsanet.preview.shots import best_frame, ids_in, shots_at
from gsanet.preview.state import PreviewState
from gsanet.results.clip_warnings import with_warnings
from gsanet.results.correct.corrected_masks import read_corrected, write_corrected
from gsanet.results.correct.corrector import Corrector, frames_left
from gsanet.results.correct.marks import kept_objects
from gsanet.results.correct.options import Correction
from gsanet.results.render.two_passes import Progress
from gsanet.segment.label_images import Ids, most_common_id, nearest_label, visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.prompts.guidance import shots_with
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip


class JobCorrections:
    """Applies the new corrections of a *preview* to its *drafts*, one after the other.

    Frames without a change keep their images and mattes. :data:`MASKS` always fits the drafts, so the job may stop.
    The job first finishes the work of a stopped source.

    Args:
        on_change: called with the remaining work after each frame, and with new entries of :attr:`PreviewState.parts`.

    Attributes:
        unfinished: the remaining work.
        lacks_frames: whether the source was unfinished. The job then ends with :meth:`segment_again`.
        losses: the choices that this job has not repeated.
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
        self._networks, self._preview, self._request = networks, preview, request
        self._clip, self._drafts, self._on_change = clip, drafts, on_change
        self._size, self._length = (clip.height, clip.width), clip.length or 0
        self._corrected = read_corrected(Path(EARLIER_MASKS)) if preview.applied else {}
        begun = preview.corrections[: preview.applied]
        self._corrector = Corrector(clip, networks, drafts, self._corrected, begun, lambda _: self._write_masks())
        self.unfinished = _planned_work(preview, request)
        self.losses: list[LostChoice] = [*find_losses(request.masks, clip, drafts)]
        self.lacks_frames = next(clip.frames_at([len(drafts.views)]), None) is not None

    def run(self, progress: Progress) -> None:
        """Applies the corrections.

        Raises:
            GsanetError: no object is left.
        """
        count = len(self._preview.corrections) - self._preview.applied + bool(self.unfinished.directions)
        self._write_masks()
        self._update()
        for number, (index, step) in enumerate(self._begin_steps()):
            shot = self._shot(index)
            with closing(self._corrector.follow(index, step, shot, self.unfinished.directions)) as frames:
                for directions in frames:
                    self._update(directions=directions)
                    done = (number + 1) * self._length - frames_left(index, shot, directions)
                    progress(max(1, done // count), self._length)
            self._update(directions={})
        if count and not ids_in(self._drafts.frames):
            raise GsanetError("the correction leaves no object: also mark what should stay")

    def segment_again(self, progress: Progress) -> None:
        """Replaces all drafts by a new run with the corrections. A stopped run continues."""

        def report(result: FrameResult) -> None:
            self._update(run_time=result.time)
            progress(result.index + 1, self._length)

        views = self._drafts.frames
        count = self.unfinished.run_frames([view.time for view in views])
        shots = sorted({self._shot(index) for index, _ in self._corrector.steps}, key=lambda shot: shot.start)
        samples = self._samples(shots)
        for shot in shots:
            self._hold_objects(range(max(count, shot.start), shot.stop), self._drafts.object_ids(shot), shot)
        from_user = has_chosen_objects(self._networks.options) or any(count - 1 in shot for shot in shots)
        point = resume_point(self._clip, views[:count], from_user=from_user, file=DRAFTS) if count else None
        results = follow_corrected(self._networks, self._clip, self._corrected, self._corrector.steps, shots, point)
        self._drafts.replace_all(results if count else with_warnings(results, self._clip), report, self._corrected)
        self.losses += find_losses(samples, self._clip, self._drafts)
        self._update(runs_again=False, run_time=None)

    def _samples(self, shots: list[range]) -> list[ChosenMask]:
        """The present objects of some *shots*, as far as these have drafts."""
        views = self._drafts.frames
        drafted = filter(None, (range(len(views))[shot.start : shot.stop] for shot in shots))
        indices = (index for shot in drafted for index in sample_indices(views, shot))
        return [ChosenMask.encode(views[index].time, self._corrector.ids(index)) for index in indices]

    def _shot(self, index: int) -> range:
        """The frames of the shot of a frame."""
        if self.lacks_frames:
            return shots_with([index], self._clip, self._networks.options)[0]
        return shots_at(self._drafts.frames, [index])[0]

    def _write_masks(self) -> None:
        write_corrected(Path(MASKS), self._corrected)

    def _update(self, parts: dict[int, int] | None = None, **changes: Any) -> None:
        self.unfinished = replace(self.unfinished, **changes)
        self._on_change(self.unfinished, parts or {})

    def _begin_steps(self) -> Iterator[tuple[int, Correction]]:
        """Begins each correction, and yields it with the index of its frame. Follow each before the next."""
        if self.unfinished.directions:
            yield self._corrector.steps[-1][0], self.unfinished.begun
        indices = [index for index, _ in self._preview.corrections[self._preview.applied :]]
        for number, (index, (step, keep_earlier)) in enumerate(zip(indices, self.unfinished.waiting, strict=True)):
            if step.removed:  # earlier corrections of this job may have added objects
                step = replace(step, objects=tuple(sorted(ids_in(self._drafts.frames) - {*step.removed})))
            if not step.points:
                before = self._corrector.ids(index)
                after = kept_objects(before, step)
            elif number or not Path(AFTER).exists():
                before = self._corrector.ids(index)
                after = self._corrector.apply_marks(index, step, before)
            else:  # the mask that the client has seen
                before, after = (decode_ids(Path(name).read_bytes(), self._size) for name in (BEFORE, AFTER))
            if self._request.repeats:  # the user has not seen this answer
                self.losses += check_clicks(step, after)
            self._begin(index, step, before, after, keep_earlier=keep_earlier)
            yield index, step

    def _begin(self, index: int, step: Correction, before: Ids, after: Ids, *, keep_earlier: bool) -> None:
        """Stores the marked frame of a correction, and plans its directions."""
        corrector, shot = self._corrector, self._shot(index)
        after, parts = corrector.with_clip_ids(step, before, after, shot), {}
        if not (step.replace or step.object or step.whole):
            parts = _nearest_objects(after, before)
            parts = parts if step.object is None else dict.fromkeys(parts, 0)
        if index > shot.start and keep_earlier:
            corrector.hold(index - 1)  # for a later run of the whole clip
        frames = range(index, shot.stop) if keep_earlier else shot
        directions = corrector.begin(index, step, before, after, frames)
        if not (directions[1].changes or step.replace):
            self._hold_objects(frames, corrector.kept_ids(step, shot), shot)
        self._update(parts, begun=step, directions=directions, waiting=self.unfinished.waiting[1:])

    def _hold_objects(self, indices: range, ids: Set[int], shot: range) -> None:
        """Holds frames among some *indices* until the held frames of their *shot* show all objects with these *ids*."""
        views, indices = self._drafts.views, range(indices.start, min(indices.stop, len(self._drafts.views)))
        shown = {id for index, own in self._corrected.items() if index in shot for id in visible_ids(own.ids)}
        missing = (self._drafts.object_ids(indices) & ids) - shown
        while missing:
            index = best_frame(self._drafts.frames, indices, missing)
            self._corrector.hold(index)
            missing -= ids_in([views[index]])


def _planned_work(preview: PreviewState, request: CorrectionRequest) -> Unfinished:
    """The work of a stopped source, and then that of a *request*."""
    stopped = preview.unfinished
    new = [step for _, step in preview.corrections[preview.applied + len(stopped.waiting) :]]
    return replace(
        stopped,
        waiting=(*stopped.waiting, *(WaitingStep(step, request.keep_earlier) for step in new)),
        runs_again=stopped.runs_again or request.runs_again,
        run_time=None if new or request.runs_again else stopped.run_time,
    )


def _nearest_objects(after: Ids, before: Ids) -> dict[int, int]:
    """ID of each object that clicks have added -> ID of the nearest one that was there *before* and is still there."""
    kept = before * (after > 0)
    added = {*visible_ids(after)} - {*visible_ids(before)} if kept.any() else ()
    return {id: most_common_id(nearest_label(kept)[after == id]) for id in added}
