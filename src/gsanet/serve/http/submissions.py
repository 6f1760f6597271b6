"""Creates the jobs that segment an upload or write files, from the forms of requests."""

from collections.abc import Container
from dataclasses import fields
from math import inf
from pathlib import Path

from gsanet.preview.correct.losses import describe_losses
from gsanet.preview.correct.unfinished import TOLERANCE
from gsanet.preview.download.framing import rendered_indices
from gsanet.preview.download.options import ONE_FRAME, ExportOptions, export_options
from gsanet.preview.download.request import ExportRequest
from gsanet.preview.frames import PREVIEW
from gsanet.preview.shots import shots_at
from gsanet.results.render.edits import Edits
from gsanet.results.store.hard_links import link_or_copy
from gsanet.serve.http.preview_queries import exported_frames, with_kept_objects
from gsanet.serve.http.uploads import EXAMPLE, UploadForm
from gsanet.serve.jobs.job import RESULTS, STORED, ServedJob, Upload
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.requests import RenderRequest, SegmentationRequest
from gsanet.serve.jobs.settings import RenderOptions, requested_edits
from gsanet.serve.jobs.stored_jobs import UnreadableJob
from gsanet.utils.config import parse_config
from gsanet.video.images.io import SUFFIXES
from gsanet.video.inputs.file_kinds import SUMMARY, check_not_raw

_MAX_NAME_LENGTH = 120
"""Maximum length of the display name of an upload."""


def submit_clip(queue: JobQueue, job: ServedJob, form: UploadForm) -> None:
    """Submit an uploaded clip, or the clip of the job that the form names.

    Raises:
        GsanetError: the upload cannot be read or exceeds a limit, an option is wrong, or the time range is outside the
            clip.
    """
    job.options = form.options()
    has_preview = form.fields.get("preview", "").lower() in ("true", "1", "on")
    if "job" in form.fields:
        _take_clip(job, find_readable_job(queue, form.fields["job"]))
    elif "file" in form.files:
        file, name = form.files["file"], form.names["file"]
        check_not_raw(Path(name))  # PIL would read its thumbnail
        # With the suffix of an image, several JPEG images in one file are a photo and not a video.
        media = queue.probe(file, allow_mjpeg=Path(name).suffix.lower() not in SUFFIXES)
        job.upload = Upload(shown_name(name), media)
        file.replace(job.folder / job.clip)
    else:
        raise RequestError(f"the form has no clip: send it as the part file, such as {EXAMPLE}", 422)
    background, behind = _take_layers(queue, job, form)
    job.request = SegmentationRequest(has_preview, background, behind)
    if has_preview and (names := [*requested_edits(job.options, behind).given()]):
        raise RequestError(f"{names[0]} does not change a preview: give it to its export", 422)
    check_length(job, queue.limits.max_seconds)  # it validates the options, too
    _check_resolution(queue, job.settings.edits, is_photo=job.upload.media.kind == "image")
    queue.submit(job)


def submit_export(queue: JobQueue, source: ServedJob, job: ServedJob, form: UploadForm) -> None:
    """Submit a download that is rendered from the masks of *source*, a job with a preview.

    Raises:
        GsanetError: *source* has no masks yet, no frame is in the time range, or an option is wrong.
    """
    background, behind = _take_layers(queue, job, form)
    export = export_options(form.options(), background_file=bool(background), behind=behind)
    _check_resolution(queue, export, is_photo=export.format in ONE_FRAME)
    if not export.per_object:
        export = with_kept_objects(export, source)
    preview, views, name = source.preview, exported_frames(source, export), source.upload.name
    first = preview.views.index(views[0])
    marked = shots_at(preview.views, (index for index, _ in preview.corrections_from()))
    marked_shots = sorted({preview.views[index].shot for shot in marked for index in shot})
    job.options = source.options
    job.request = ExportRequest(export, views, background, preview.corrections_from(first), marked_shots)
    if count := sum(first + index in run for run in preview.uncorrected for index in rendered_indices(views, export)):
        job.warnings = [f"{name}: a stopped correction has not finished {count} of the frames: continue it"]
    if count := _count_missing(queue, source, export, form.options().keys()):
        job.warnings.append(f"{name}: the file lacks {count} frame(s) that are not cut out: widen the part")
    job.warnings += [f"{name}: {sentence}" for sentence in describe_losses(preview.losses)]
    take_clip_and_model(job, source)
    link_or_copy(source.folder / PREVIEW, job.folder / PREVIEW)
    queue.submit(job)


def _count_missing(queue: JobQueue, source: ServedJob, export: ExportOptions, given: Container[str]) -> int:
    """Number of frames outside the part of *source* that an *export* asks for. *given* has the names of its options."""
    span = source.settings.span
    start, end = export.start if "start" in given else span.start, (export.end if "end" in given else span.end) or inf
    if export.format in ONE_FRAME or (span.start <= start + TOLERANCE and end <= (span.end or inf) + TOLERANCE):
        return 0
    times = (time + TOLERANCE for time in queue.source.times(source))
    return sum(start <= time < end and not span.start <= time < (span.end or inf) for time in times)


def submit_render(queue: JobQueue, source: ServedJob, job: ServedJob, form: UploadForm) -> None:
    """Submit result files that are written from the masks of *source*, a job with result files.

    Raises:
        GsanetError: *source* is not done or has no masks, or an option is wrong.
    """
    if source.has_preview:
        raise RequestError("a job with a preview has no result files: use its exports", 422)
    if source.state != "done":
        raise RequestError("render needs a finished job", 409)
    names = source.results.keys() & {"masks.zip", "ids.zip", "probability.zip", SUMMARY}
    if SUMMARY not in names or names.isdisjoint({"masks.zip", "ids.zip"}):
        raise RequestError('the job has no masks: submit its clip with "save": ["masks"]', 422)
    parse_config(RenderOptions, options := form.options())
    replaced = {field.name for field in fields(RenderOptions)}
    job.options = {name: value for name, value in source.options.items() if name not in replaced} | options
    take_clip_and_model(job, source)
    job.request = RenderRequest(*_take_layers(queue, job, form))
    (job.folder / STORED).mkdir()
    for name in names:
        link_or_copy(source.folder / RESULTS / name, job.folder / STORED / name)
    check_length(job, queue.limits.max_seconds)  # it validates the options, too
    _check_resolution(queue, job.settings.edits, is_photo=job.upload.media.kind == "image")
    queue.submit(job)


def find_job(queue: JobQueue, id: str) -> ServedJob:
    """Find a job by its ID.

    Raises:
        RequestError: 404, it does not exist or was deleted.
    """
    job = queue.find(id)
    if job is None:
        raise RequestError("no job has this ID; finished jobs are deleted after some time", 404)
    return job


def find_readable_job(queue: JobQueue, id: str) -> ServedJob:
    """Find a job to use its files.

    Raises:
        RequestError: 404, it does not exist or was deleted; 409, its stored state cannot be read.
    """
    job = find_job(queue, id)
    if isinstance(job, UnreadableJob):
        raise RequestError(str(job.error), 409)
    return job


def shown_name(name: str) -> str:
    """Display name of an upload: the last part of its path, without unprintable characters."""
    last = name.replace("%22", '"').replace("\\", "/").rpartition("/")[2]  # browsers and curl send quotes as %22
    clean = "".join(letter for letter in last if letter.isprintable()).strip()
    return clean[:_MAX_NAME_LENGTH] or "clip"


def _take_clip(job: ServedJob, source: ServedJob) -> None:
    job.upload, job.source, job.origin = source.upload, source.id, source.origin or source.id
    link_or_copy(source.folder / source.clip, job.folder / job.clip)  # *source* may expire before the job runs


def take_clip_and_model(job: ServedJob, source: ServedJob) -> None:
    """For a job that continues from the masks of *source*."""
    _take_clip(job, source)
    job.model, job.free_weights = source.model, source.free_weights


def _take_layers(queue: JobQueue, job: ServedJob, form: UploadForm) -> tuple[str | None, str | None]:
    """Moves the uploads ``background`` and ``behind`` into the folder of a *job*. Returns their names there."""

    def take(part: str) -> str | None:
        file = form.files.get(part)
        return None if file is None else file.replace(job.folder / f"{part}{queue.probe(file).suffix}").name

    return take("background"), take("behind")


def _check_resolution(queue: JobQueue, edits: Edits, *, is_photo: bool) -> None:
    if edits.result_size:
        height, width = edits.result_size
        queue.limits.check_pixels(width, height, is_photo=is_photo)


def check_length(job: ServedJob, max_seconds: float) -> None:
    """Raises a GsanetError if an option of a *job* is wrong, or its part is outside the clip or too long."""
    span, length = job.settings.span, job.upload.media.seconds
    if span.start and span.start >= length and job.upload.media.kind != "animation":  # its length is only an estimate
        raise RequestError(f"start is {span.start:g} s, but the clip has only {length:.1f} s", 422)
    seconds = (length if span.end is None else min(length, span.end)) - span.start
    if seconds > max_seconds:
        raise RequestError(
            f"the clip has {seconds:.0f} seconds, more than the limit of {max_seconds:g}: "
            "choose a part with the options start and end",
            413,
            seconds=round(length, 3),
            max_seconds=max_seconds,
        )
