"""Creates the jobs that continue from a preview: a correction, another part, or a new run with the same corrections."""

import time
from collections.abc import Sequence
from dataclasses import replace
from math import inf

from gsanet.model_files.models import commercial_model
from gsanet.preview.correct.losses import LostChoice
from gsanet.preview.correct.marked_shots import CorrectedPreview, MarkedShot, split_shots, with_unused_ids
from gsanet.preview.correct.options import Corrections
from gsanet.preview.correct.request import AFTER, BEFORE, EARLIER_MASKS, EARLIER_PREVIEW, MASKS, CorrectionRequest
from gsanet.preview.correct.unfinished import TOLERANCE, Unfinished, WaitingStep, count_until
from gsanet.preview.finished_frames import write_finished
from gsanet.preview.frames import PREVIEW, read_mask
from gsanet.preview.shots import ids_in, shots_at
from gsanet.preview.state import PreviewState
from gsanet.results.correct.corrected_masks import read_corrected, write_corrected
from gsanet.results.correct.options import Correction, Steps
from gsanet.results.store.hard_links import link_or_copy
from gsanet.serve.http.new_steps import new_steps
from gsanet.serve.http.preview_queries import frame_index, with_kept_objects
from gsanet.serve.http.submissions import check_length, take_clip_and_model
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.requests import SegmentationRequest
from gsanet.serve.jobs.settings import PartOptions
from gsanet.utils.config import parse_config
from gsanet.video.trim import TimeRange

_SEARCHED_SECONDS = 20.0
"""Maximum time beside a marked shot that is searched for a cut, while the client waits."""


def submit_correction(queue: JobQueue, source: ServedJob, job: ServedJob, form: UploadForm) -> None:
    """Submit a correction of the masks of *source*, a job with a preview. It continues a stopped one.

    Raises:
        GsanetError: *source* has no mask at this time yet, an option is wrong, or a point is outside the frame.
    """
    options = with_kept_objects(parse_config(Corrections, form.options()), source)
    changes = {name: value for name in ("quality", "backdrop", "commercial") if (value := getattr(options, name))}
    if not (options.points or options.objects is not None) and (
        options.more or not (changes or source.preview.unfinished)
    ):
        raise RequestError("hint or exclude must have a point, strokes a stroke, or marks a mark", 422)
    if options.keep_earlier and options.quality:
        raise RequestError("quality runs the whole clip again: leave it out, or keep_earlier", 422)
    if not source.preview.views and (source.preview.corrections or options.objects is not None):
        raise RequestError("the job has no masks yet: try again later", 409)
    new = new_steps(source, options)
    job.options, job.progress.total = source.options | changes, source.progress.total
    job.request = CorrectionRequest()
    take_clip_and_model(job, source)
    if name := next((name for name in ("commercial", "backdrop") if name in changes), None):
        if any(step.points for _, step in new):
            raise RequestError(f"{name} only repeats earlier marks: apply the new ones in another request", 422)
        if source.state != "done":
            raise RequestError(f"{name} needs a finished job", 409)
        job.model = commercial_model().name if options.commercial else job.model
    if name or not (new or source.preview.corrections):
        part, shots = TimeRange(*options.part) if options.part else source.settings.span, _marked_shots(source, new)
        part, distant = _with_marked_shots(queue, source, part, shots)
        _repeat(queue, job, part, shots, has_new_backdrop="backdrop" in changes)
        job.preview.losses = _carried_losses(source) + distant
    else:
        job.request = CorrectionRequest(options.keep_earlier, runs_again=bool(options.quality))
        _add_corrections(queue, job, source, new)
    if source.ended is not None:
        source.ended = time.time()  # the client may return to it
        source.save()
    queue.submit(job)


def submit_part(queue: JobQueue, source: ServedJob, job: ServedJob, form: UploadForm) -> None:
    """Stop *source*, a job with a preview, and submit another part of its clip. All corrections hold in it.

    If the part touches the frames of *source*, the new job has these, too.

    Raises:
        GsanetError: an option is wrong, the part is too long, or *source* is an unfinished correction or the sample.
    """
    options = parse_config(PartOptions, form.options())
    if source.id == sample.ID:
        raise RequestError("the sample has no other part", 403)
    if source.applies_corrections and not source.over:
        raise RequestError("a correction is running: wait for it, or stop it", 409)
    job.options = source.options | ({"quality": options.quality} if options.quality else {})
    job.request = SegmentationRequest(preview=True)
    job.set_part(options.start, options.end)
    take_clip_and_model(job, source)
    check_length(job, queue.limits.max_seconds)  # a wrong request stops nothing
    queue.stop(source)
    has_frames = bool(source.preview.views) and (source.state == "done" or not source.applies_corrections)
    removal = with_kept_objects(Corrections(removed=options.removed), source)
    shots = _marked_shots(source, new_steps(source, removal)) if has_frames else source.preview.outside
    part, distant = _with_marked_shots(queue, source, job.settings.span, shots)
    joined = _joined_part(source, part, queue.limits.max_seconds) if has_frames else None
    if joined is None or split_shots(source.preview.outside, joined)[0]:
        _repeat(queue, job, part, shots)
    else:
        _take_frames(job, source, joined)
    job.preview.losses = _carried_losses(source) + distant
    queue.submit(job)


def _add_corrections(queue: JobQueue, job: ServedJob, source: ServedJob, new: Steps) -> None:
    """For a job that applies *new* corrections to the masks of *source*. Another object ends those of its shot."""
    old, begun = source.preview, source.preview.corrections_from()
    replaced = {index for shot in shots_at(old.views, (i for i, step in new if step.replace)) for index in shot}
    earlier = [(index, step) for index, step in begun if index not in replaced]
    waiting = [(index, own) for index, own in _waiting_steps(source) if index not in replaced]
    directions = {} if begun and begun[-1][0] in replaced else old.unfinished.directions
    job.preview = PreviewState(
        drafts=old.views.copy(),
        corrections=[*earlier, *((index, own.correction) for index, own in waiting), *new],
        applied=len(earlier),
        unfinished=replace(old.unfinished, directions=directions, waiting=tuple(own for _, own in waiting)),
        parts=old.parts.copy(),
        outside=old.outside,
        losses=_remaining_losses(old, new),
    )
    link_or_copy(source.folder / PREVIEW, job.folder / EARLIER_PREVIEW)
    if earlier:  # frames that *source* has added before the corrected ones shift their indices
        masks = read_corrected(source.folder / MASKS, old.added_before(old.views))
        write_corrected(job.folder / EARLIER_MASKS, {i: mask for i, mask in masks.items() if i not in replaced})
    if new and new[0][1].points and not job.preview.unfinished:  # otherwise, the frame may change before this step
        index, first = new[0]
        (job.folder / BEFORE).write_bytes(read_mask(source.folder, old.views[index]))
        (job.folder / AFTER).write_bytes(queue.clicked_masks(source, old.views[index], first))


def _waiting_steps(source: ServedJob) -> list[tuple[int, WaitingStep]]:
    """The corrections that waited when *source* was stopped, with the indices of their frames."""
    return [(frame_index(source, own.correction), own) for own in source.preview.unfinished.waiting]


def _remaining_losses(preview: PreviewState, new: Steps) -> list[LostChoice]:
    """The losses of a *preview* outside the shots with *new* corrections. The user has seen those shots."""
    shots = shots_at(preview.views, (index for index, _ in new))
    seen = {preview.views[index].time for shot in shots for index in shot}
    return [loss for loss in preview.losses if loss.time not in seen]


def _carried_losses(source: ServedJob) -> list[LostChoice]:
    """The losses that the masks of *source* pass on. Another part may reach the distant corrections."""
    return [loss for loss in source.preview.losses if loss.cause != "distant"]


def _marked_shots(source: ServedJob, new: Steps) -> list[MarkedShot]:
    """All corrected shots of the clip of *source*, with some *new* corrections."""
    old, size = source.preview, (source.upload.media.height, source.upload.media.width)
    corrected = read_corrected(source.folder / MASKS, old.added_before(old.views)) if old.corrections else {}
    waiting = [*_waiting_steps(source), *((index, WaitingStep(step, False)) for index, step in new)]
    preview = CorrectedPreview(source.folder, old.views, size, corrected, old.unfinished)
    return [*with_unused_ids(old.outside, ids_in(old.views)), *preview.marked_shots(old.corrections_from(), waiting)]


def _with_marked_shots(
    queue: JobQueue, source: ServedJob, part: TimeRange, shots: Sequence[MarkedShot]
) -> tuple[TimeRange, list[LostChoice]]:
    """A *part* with the marked *shots* that reach into it, and the losses of those that are too far away.

    The tracker carries masks only from frame to frame.
    """

    def reaches(shot: MarkedShot) -> bool:
        if shot.overlaps(part):
            return True
        if shot.last < part.start:
            return not queue.source.has_cut(source, shot.last, min(part.start, shot.last + _SEARCHED_SECONDS))
        last = max(own for own in times if own + TOLERANCE < (part.end or inf))
        return not queue.source.has_cut(source, max(last, shot.first - _SEARCHED_SECONDS), shot.first)

    if all(part.start <= shot.first and shot.last + TOLERANCE < (part.end or inf) for shot in shots):
        return part, []
    times, distant = queue.source.times(source), []
    for shot in filter(reaches, sorted(shots, key=lambda shot: abs(shot.first - part.start))):
        following = [*times, inf][count_until(times, shot.last)]
        start, end = min(part.start, shot.first), max(part.end or inf, following)
        if min(end, source.upload.media.seconds) - start <= queue.limits.max_seconds:
            part = TimeRange(start, None if end == inf else end)
        elif not split_shots([shot], part)[0]:
            distant.append(LostChoice(shot.first, "distant"))
    return part, distant


def _repeat(
    queue: JobQueue, job: ServedJob, part: TimeRange, shots: Sequence[MarkedShot], *, has_new_backdrop: bool = False
) -> None:
    """For a job that cuts out a *part* afresh. It starts from the masks in the part, and keeps the others."""
    job.set_part(part.start, part.end)
    check_length(job, queue.limits.max_seconds)  # it validates the options, too
    inside, job.preview.outside = split_shots(shots, part)
    if not inside:
        return
    times = [own for own in queue.source.times(job) if part.start <= own + TOLERANCE < (part.end or inf)]
    # A correction shows later jobs that its shot is marked.
    applied = [step for own in inside if own.masks for step in own.applied or [Correction(time=own.masks[0].time)]]
    waiting = tuple(step for shot in inside for step in shot.waiting)
    steps = [*applied, *(step for step, _ in waiting)]
    job.preview.corrections = [(max(0, count_until(times, step.time) - 1), step) for step in steps]
    job.preview.applied, job.preview.unfinished = len(applied), Unfinished(waiting=waiting)
    masks = [mask for shot in inside for mask in shot.masks]
    job.request = CorrectionRequest(repeats=True, masks=masks, has_new_backdrop=has_new_backdrop)
    job.progress.total = len(times)


def _joined_part(source: ServedJob, part: TimeRange, max_seconds: float) -> TimeRange | None:
    """A *part* together with the frames of *source*. None if they cannot be one job."""
    span, first = source.settings.span, source.preview.views[0].time
    old_end, new_end = (span.end or inf) if source.state == "done" else source.preview.views[-1].time, part.end or inf
    start, end = min(first, part.start), max(span.end or inf, new_end)
    touches = part.start <= old_end + TOLERANCE and new_end >= first - TOLERANCE
    keeps_step = span.every == 1 or start == first
    if touches and keeps_step and min(end, source.upload.media.seconds) - start <= max_seconds:
        return TimeRange(start, None if end == inf else end)
    return None


def _take_frames(job: ServedJob, source: ServedJob, part: TimeRange) -> None:
    """For a job that adds the missing frames of a *part* to those of *source*."""
    job.set_part(part.start, part.end)
    old = source.preview
    job.progress.frames = len(old.views)
    job.preview = new = PreviewState(playback=replace(old.playback, draft=None, sound=False), outside=old.outside)
    link_or_copy(source.folder / PREVIEW, job.folder / PREVIEW)
    write_finished(job.folder, old.views)
    if old.corrections:
        new.corrections, new.parts, new.unfinished = old.corrections, old.parts, old.unfinished
        new.masks_start = old.views[0].time if old.masks_start is None else old.masks_start
        link_or_copy(source.folder / MASKS, job.folder / MASKS)
