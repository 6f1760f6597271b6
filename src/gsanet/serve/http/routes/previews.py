"""Routes that send the frames of a preview, and choose its part of the clip."""

from functools import partial
from typing import Annotated

from fastapi import APIRouter, Query, Request, Response
from fastapi.responses import FileResponse

from gsanet.preview.correct.request import DRAFTS
from gsanet.preview.frames import PREVIEW, SOUND
from gsanet.serve.http import correction_jobs
from gsanet.serve.http.openapi import (
    JobStatus,
    PreviewIndex,
    SourceTimes,
    options_form,
)
from gsanet.serve.http.routes.parameters import PreviewJob, Queue, find_preview_job, receive_job
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.settings import PartOptions

router = APIRouter(tags=["preview"])


@router.get("/jobs/{id}/preview")
async def get_preview(queue: Queue, id: str, after: Annotated[int, Query(ge=0)] = 0) -> PreviewIndex:
    """Frames and masks that are ready, without the first `after`."""
    job = await find_preview_job(queue, id)
    preview, playback, url = job.preview, job.preview.playback, f"/v1/jobs/{job.id}/preview"
    views = preview.views[after:]
    drafts = preview.drafts if job.progress.frames and not job.over else []
    known = drafts or preview.views[: after + len(views)]
    return PreviewIndex(
        url=f"{url}/file",
        fps=playback.fps,
        pixel_aspect=playback.pixel_aspect,
        sound=f"{url}/sound" if playback.sound else None,
        draft=playback.draft,
        frames=[view.position for view in views],
        boxes=[[box for _, box in view.boxes] for view in views],
        areas=[[*view.areas] for view in views],
        shots=[view.shot for view in views],
        drafts=[view.position for view in drafts],
        unsure=[number for number, view in enumerate(known) if view.is_unsure],
        changed=[number for number, view in enumerate(known) if view.is_changed],
    )


@router.get("/jobs/{id}/preview/file", response_class=FileResponse)
async def get_preview_file(job: PreviewJob) -> FileResponse:
    """The file with all frames and masks, or a part of it (`Range`)."""
    if not job.preview.views and job.preview.playback.draft is None:
        raise RequestError("the first frame is not ready yet", 404)
    return FileResponse(job.folder / PREVIEW, media_type="application/octet-stream")


@router.get("/jobs/{id}/preview/drafts", response_class=FileResponse)
async def get_preview_drafts(job: PreviewJob) -> FileResponse:
    """The file with the `drafts` of a running correction, or a part of it (`Range`)."""
    if not (job.preview.drafts and job.progress.frames):
        raise RequestError("only a running correction has drafts", 404)
    return FileResponse(job.folder / DRAFTS, media_type="application/octet-stream")


@router.get("/jobs/{id}/preview/sound", response_class=FileResponse)
async def get_preview_sound(job: PreviewJob) -> FileResponse:
    """The sound of the clip, or a part of it (`Range`)."""
    if not job.preview.playback.sound:
        raise RequestError("the clip has no sound, or the job is not done yet", 404)
    return FileResponse(job.folder / SOUND, media_type="audio/mp4")


@router.get("/jobs/{id}/source")
def get_source(queue: Queue, job: PreviewJob) -> SourceTimes:
    """The times of all frames of the clip, also outside the part of this job."""
    if sample.ID in (job.id, job.origin):
        return SourceTimes(times=sample.frame_times(), end=sample.TIMES["end"], first=sample.first_frame(), step=1)
    first, step = queue.source.first_frame(job), job.settings.span.every
    return SourceTimes(times=queue.source.times(job), end=None, first=first, step=step)


@router.get("/jobs/{id}/source/frame", response_class=Response)
def get_source_frame(
    queue: Queue, job: PreviewJob, time: Annotated[float, Query(ge=0, allow_inf_nan=False)] = 0
) -> Response:
    """The frame of the clip at one of these times, as a small JPEG image."""
    return Response(queue.source.image(job, time), media_type="image/jpeg")


@router.post("/jobs/{id}/stop")
def stop_job(queue: Queue, job: PreviewJob) -> JobStatus:
    """End a job now. It is `done`, and its `part` has only the finished frames. Without any, it is `stopped`.

    A correction keeps the old masks of its other frames, and lists these as `uncorrected`. A failed job with
    finished frames becomes `done`, too.
    """
    queue.stop(job)
    return queue.status(job)


@router.post("/jobs/{id}/part", status_code=202, openapi_extra=options_form(PartOptions, {"start": 60, "end": 70}))
async def submit_part(queue: Queue, job: PreviewJob, request: Request, response: Response) -> JobStatus:
    """Stop a job, and segment another part of its clip. This also continues a stopped job.

    The answer is a new job. If the part touches the finished frames, the new job has them, and segments only the
    missing frames. All corrections hold. So the part grows to the marked frames of the shots that it shows.
    """
    submit = partial(correction_jobs.submit_part, queue, job)
    return await receive_job(queue, request, response, "segmentation", submit)
