"""Answers requests about the frames of a preview, without a new job."""

from dataclasses import replace
from functools import partial
from math import inf
from typing import Any

from pydantic import BaseModel, Field

from gsanet.preview.correct.options import Corrections
from gsanet.preview.correct.unfinished import TOLERANCE
from gsanet.preview.download.framing import crops_around, rendered_indices
from gsanet.preview.download.options import ONE_FRAME, ExportOptions
from gsanet.preview.download.plan import file_sizes, known_warnings
from gsanet.preview.frames import PreviewFrame
from gsanet.preview.shot_things import shot_things
from gsanet.preview.shots import ids_in
from gsanet.results.correct.options import Correction
from gsanet.results.render.edits import Box
from gsanet.results.render.framing import placed
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.utils.config import parse_config


def corrected_mask(queue: JobQueue, source: ServedJob, form: UploadForm) -> bytes:
    """Mask of one frame of *source* after a correction, as a PNG file. The job does not change.

    Raises:
        GsanetError: *source* has no mask at this time yet, an option is wrong, or a point is outside the frame.
    """
    correction = with_kept_objects(parse_config(Correction, form.options()), source)
    return queue.clicked_masks(source, source.preview.views[frame_index(source, correction)], correction)


def frame_things(queue: JobQueue, source: ServedJob, form: UploadForm) -> Any:
    """The things in one frame of *source* (:func:`gsanet.results.correct.things.list_things`)."""
    frame = source.preview.views[frame_index(source, parse_config(Correction, form.options()))]
    return queue.clicked_masks.things(source, frame)


def things_of_shot(queue: JobQueue, source: ServedJob, time: float) -> Any:
    """The things in the shot of *source* at this *time* (:func:`gsanet.preview.shot_things.shot_things`)."""
    if source.state != "done":
        raise RequestError("the things of a shot need a finished job", 409)
    shot = source.preview.views[frame_index(source, Correction(time=time))].shot
    if shot not in source.preview.things:  # clicks are answered between the frames
        things_of = partial(queue.clicked_masks.things, source)
        found = shot_things(source.folder, source.preview, source.upload.media.width, shot, things_of)
        source.preview.things = source.preview.things | {shot: found}
    return source.preview.things[shot]


def export_crops(source: ServedJob, form: UploadForm) -> list[Box]:
    """The crop of each frame in a download. Raises the errors of :func:`exported_frames`."""
    options, playback = with_kept_objects(parse_config(ExportOptions, form.options()), source), source.preview.playback
    size = source.upload.media.height, source.upload.media.width
    crops = crops_around(
        exported_frames(source, options), options, size, playback.pixel_aspect, playback.fps, source.folder
    )
    return [placed(crop, options) for crop in crops]


class ExportPlan(BaseModel):
    """What an export will be."""

    sizes: list[tuple[int, int]] = Field(description="Width and height of each file. `max_megabytes` may reduce them.")
    warnings: list[str] = Field(description="Those of its warnings that are known before it is rendered.")


def export_plan(source: ServedJob, form: UploadForm) -> ExportPlan:
    """The size and the losses of a download. Raises the errors of :func:`exported_frames`."""
    options, playback = parse_config(ExportOptions, form.options()), source.preview.playback
    options = options if options.per_object else with_kept_objects(options, source)
    frames, size = exported_frames(source, options), (source.upload.media.height, source.upload.media.width)
    return ExportPlan(
        sizes=file_sizes(frames, options, size, playback, source.folder),
        warnings=[f"{source.upload.name}: {warning}" for warning in known_warnings(frames, options, playback)],
    )


def with_kept_objects[Options: (ExportOptions, Correction, Corrections)](
    options: Options, source: ServedJob
) -> Options:
    """The *options* with the IDs of all objects that they keep, and of their parts."""
    objects: tuple[int, ...] | None = source.preview.with_parts(options.objects)
    if isinstance(options, Correction) and options.removed:
        objects = tuple(sorted({*(ids_in(source.preview.views) if objects is None else objects)} - {*options.removed}))
    return replace(options, objects=objects)


def exported_frames(source: ServedJob, options: ExportOptions) -> list[PreviewFrame]:
    """The frames of a download. Raises a RequestError if *source* is unfinished, or has none in the time range."""
    needs_one_frame = options.format in ONE_FRAME and options.at is None
    if source.state != "done" and not (needs_one_frame and source.preview.views):
        raise RequestError("an export needs a finished job", 409)
    frames = [frame for frame in source.preview.views if options.start - TOLERANCE <= frame.time < (options.end or inf)]
    if not frames:
        raise RequestError("there is no frame between start and end", 422)
    rendered_indices(frames, options)  # it refuses a time after the end
    return frames[:1] if needs_one_frame else frames


def frame_index(source: ServedJob, correction: Correction) -> int:
    """Index of the frame of a *correction*. Raises a RequestError if *source* lacks its frame, point or object."""
    count = sum(frame.time <= correction.time + TOLERANCE for frame in source.preview.views)
    if not count or (source.state != "done" and count == len(source.preview.views)):
        raise RequestError("this frame has no mask yet: try again later", 409)
    if correction.time > max(source.upload.media.seconds, source.preview.views[count - 1].time + TOLERANCE):
        raise RequestError(f"the clip ends before {correction.time:g} s", 422)
    width, height = source.upload.media.width, source.upload.media.height
    for x, y in correction.points:
        if x > width or y > height:
            raise RequestError(f"{x:g},{y:g} is outside the frame, which has {width}x{height} pixels", 422)
    if correction.object and not any(correction.object in dict(frame.boxes) for frame in source.preview.views):
        raise RequestError(f"the clip has no object {correction.object}: name one of its IDs, or 0 for a new one", 422)
    return count - 1
