"""Routes of the REST service. ``/docs`` describes them."""

from collections.abc import Callable, Mapping
from functools import partial
from mimetypes import guess_type
from typing import Annotated, Any

from anyio import to_thread
from fastapi import APIRouter, Query, Request, Response
from fastapi.responses import FileResponse

from gsanet.preview.correct.options import Correction, Corrections
from gsanet.preview.download.options import ExportOptions
from gsanet.preview.frames import PREVIEW, SOUND
from gsanet.results.render.edits import Box
from gsanet.serve.http import correction_jobs, submissions
from gsanet.serve.http.openapi import (
    ERRORS,
    FILE,
    Health,
    JobStatus,
    PreviewIndex,
    SourceTimes,
    job_form,
    options_form,
)
from gsanet.serve.http.preview_queries import corrected_mask, export_crops, frame_things, things_of_shot
from gsanet.serve.http.submissions import find_job, find_readable_job
from gsanet.serve.http.uploads import RequestBody, UploadForm, receive_form
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.job import DRAFTS, RESULTS, Kind, ServedJob
from gsanet.serve.jobs.limits import Limits, RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.request import PartOptions, RenderOptions
from gsanet.utils.errors import GsanetError
from gsanet.utils.version import __version__

_FORM_OVERHEAD = 100_000
"""Extra bytes of a form, in addition to the maximum size of an upload."""

_Submit = Callable[[ServedJob, UploadForm], None]

_MAX_IDS = 200
"""Maximum number of jobs in one list."""


def create_routes(queue: JobQueue, option_help: Mapping[str, str]) -> APIRouter:
    """Create the routes of ``/v1``. *option_help* has the help text of each option, for the documentation page."""
    router = APIRouter(prefix="/v1", responses=ERRORS)
    post_job = partial(router.post, status_code=202)
    click_form = partial(options_form, example={"time": 2.4, "hint": [[320, 180]]})
    render_form = options_form(RenderOptions, {"save": ["alpha"], "feather": 3}, background=FILE, behind=FILE)
    export_form = options_form(ExportOptions, {"format": "webm"}, background=FILE, behind=FILE)

    @router.get("/health", tags=["service"], response_model=Health)
    async def health() -> dict[str, Any]:
        """Whether the service is up, and how many jobs wait, run and are kept."""
        return {"status": "ok", "version": __version__, **queue.counts()}

    @router.get("/limits", tags=["service"])
    async def get_limits() -> Limits:
        """Limits for uploads."""
        return queue.limits

    @post_job("/jobs", tags=["jobs"], openapi_extra=job_form(option_help))
    async def submit_job(request: Request, response: Response) -> JobStatus:
        """Submit a clip.

        The form has a part `file`, a video or an image. Optional parts are `options`, which is JSON; `background`, an
        image or video for the result `composite`; and `preview`. With `preview=true` the job writes frames and masks
        for a page instead of result files. Exports then make the files. Instead of `file`, the part `job` may be the ID
        of a job whose clip is segmented again.

        The part `behind` is an image or video with alpha. The composite shows it between subject and background.
        """
        return await _receive(queue, request, response, "segmentation", partial(submissions.submit_clip, queue))

    @router.get("/jobs", tags=["jobs"])
    async def list_jobs(id: Annotated[list[str], Query(max_length=_MAX_IDS)] = []) -> list[JobStatus]:  # noqa: B006
        """State of several jobs: `/v1/jobs?id=ID&id=ID`. Deleted jobs are left out.

        Only a client that knows the ID of a job may see it, so there is no list of all jobs.
        """
        if not id:
            raise RequestError("no job ID in the URL: use /v1/jobs?id=ID&id=ID", 422)
        return [queue.status(job) for job in map(queue.find, id) if job is not None]

    @router.get("/jobs/{id}", tags=["jobs"])
    async def get_job(id: str) -> JobStatus:
        """State, progress, options, warnings, and the names of the results when it is done."""
        return queue.status(find_job(queue, id))

    @router.delete("/jobs/{id}", status_code=204, tags=["jobs"])
    async def delete_job(id: str) -> Response:
        """Stop the job if it is not over, and remove its upload and results."""
        job = find_job(queue, id)
        if job.over and job.ended is None:
            raise RequestError("the sample cannot be deleted", 403)
        await to_thread.run_sync(queue.remove, job)
        return Response(status_code=204)

    @router.head("/jobs/{id}/results/{name}", include_in_schema=False)
    @router.get("/jobs/{id}/results/{name}", tags=["jobs"], response_class=FileResponse)
    async def get_result(id: str, name: str) -> FileResponse:
        """A result, or a part of it (`Range`)."""
        job = find_readable_job(queue, id)
        if name not in job.results:
            if not job.over:
                raise RequestError(f"the job is {job.state}: fetch its results when it is done", 409)
            raise RequestError(f"the job has no result with this name; it has {', '.join(job.results) or 'none'}", 404)
        file, kind = job.folder / RESULTS / name, guess_type(name)[0] or "application/octet-stream"
        disposition = "inline" if file.suffix in (".mp4", ".webm", ".jpg", ".json") else "attachment"
        shown = f"{job.name.rpartition('.')[0] or job.name}-{name}"
        return FileResponse(file, media_type=kind, filename=shown, content_disposition_type=disposition)

    @post_job("/jobs/{id}/render", tags=["jobs"], openapi_extra=render_form)
    async def submit_render(id: str, request: Request, response: Response) -> JobStatus:
        """Write the results of a finished job again from its masks, with other edits, backgrounds and formats.

        The answer is a new job. The job with this ID stays as it is. A job with a preview has `exports` instead.
        """
        submit = partial(submissions.submit_render, queue, find_readable_job(queue, id))
        return await _receive(queue, request, response, "export", submit)

    @router.get("/jobs/{id}/preview", tags=["preview"], response_model=PreviewIndex)
    async def get_preview(id: str, after: Annotated[int, Query(ge=0)] = 0) -> dict[str, Any]:
        """Frames and masks that are ready, without the first `after`."""
        job = _found_preview(queue, id)
        info, url = {"fps": 24.0, "pixel_aspect": 1.0, "draft": None, **job.clip_info}, f"/v1/jobs/{id}/preview"
        sound = f"{url}/sound" if info.get("sound") else None
        views = job.views[after:]
        frames = [view.position for view in views]
        info["boxes"] = [[box for _, box in view.boxes] for view in views]
        info |= {"areas": [view.areas for view in views], "shots": [view.shot for view in views]}
        drafts = job.drafts if job.frames and not job.over else []
        info["drafts"] = [view.position for view in drafts]
        known = drafts or job.views[: after + len(frames)]
        info["unsure"] = [number for number, view in enumerate(known) if view.is_unsure]
        info["changed"] = [number for number, view in enumerate(known) if view.is_changed]
        return {**info, "url": f"{url}/file", "sound": sound, "frames": frames}

    @router.get("/jobs/{id}/preview/file", tags=["preview"], response_class=FileResponse)
    async def get_preview_file(id: str) -> FileResponse:
        """The file with all frames and masks, or a part of it (`Range`)."""
        job = _found_preview(queue, id)
        if not job.views and job.clip_info.get("draft") is None:
            raise RequestError("the first frame is not ready yet", 404)
        return FileResponse(job.folder / PREVIEW, media_type="application/octet-stream")

    @router.get("/jobs/{id}/preview/drafts", tags=["preview"], response_class=FileResponse)
    async def get_preview_drafts(id: str) -> FileResponse:
        """The file with the `drafts` of a running correction, or a part of it (`Range`)."""
        job = _found_preview(queue, id)
        if not (job.drafts and job.frames):
            raise RequestError("only a running correction has drafts", 404)
        return FileResponse(job.folder / DRAFTS, media_type="application/octet-stream")

    @router.get("/jobs/{id}/preview/sound", tags=["preview"], response_class=FileResponse)
    async def get_preview_sound(id: str) -> FileResponse:
        """The sound of the clip, or a part of it (`Range`)."""
        job = _found_preview(queue, id)
        if not job.clip_info.get("sound"):
            raise RequestError("the clip has no sound, or the job is not done yet", 404)
        return FileResponse(job.folder / SOUND, media_type="audio/mp4")

    @router.get("/jobs/{id}/source", tags=["preview"])
    def get_source(id: str) -> SourceTimes:
        """The times of all frames of the clip, also outside the part of this job."""
        job = _found_preview(queue, id)
        if sample.ID in (job.id, job.origin):
            return SourceTimes(times=sample.frame_times(), end=sample.TIMES["end"], first=sample.first_frame(), step=1)
        first, step = queue.source.first_frame(job), job.request.span.every
        return SourceTimes(times=queue.source.times(job), end=None, first=first, step=step)

    @router.get("/jobs/{id}/source/frame", tags=["preview"], response_class=Response)
    def get_source_frame(id: str, time: Annotated[float, Query(ge=0, allow_inf_nan=False)] = 0) -> Response:
        """The frame of the clip at one of these times, as a small JPEG image."""
        return Response(queue.source.image(_found_preview(queue, id), time), media_type="image/jpeg")

    @router.post("/jobs/{id}/stop", tags=["preview"])
    def stop_job(id: str) -> JobStatus:
        """End a job now. It is `done`, and its `part` has only the finished frames. Without any, it is `stopped`.

        A correction keeps the old masks of its other frames, and lists these as `uncorrected`. A failed job with
        finished frames becomes `done`, too.
        """
        job = _found_preview(queue, id)
        queue.stop(job)
        return queue.status(job)

    @post_job("/jobs/{id}/part", tags=["preview"], openapi_extra=options_form(PartOptions, {"start": 60, "end": 70}))
    async def submit_part(id: str, request: Request, response: Response) -> JobStatus:
        """Stop a job, and segment another part of its clip. This also continues a stopped job.

        The answer is a new job. If the part touches the finished frames, the new job has them, and segments only the
        missing frames. All corrections hold. So the part grows to the marked frames of the shots that it shows.
        """
        submit = partial(correction_jobs.submit_part, queue, _found_preview(queue, id))
        return await _receive(queue, request, response, "segmentation", submit)

    @post_job("/jobs/{id}/exports", tags=["preview"], openapi_extra=export_form)
    async def submit_export(id: str, request: Request, response: Response) -> JobStatus:
        """Render a file from the masks of a job with a preview.

        The answer is a new job. Its result is the file.
        """
        submit = partial(submissions.submit_export, queue, _found_preview(queue, id))
        return await _receive(queue, request, response, "export", submit)

    @router.post("/jobs/{id}/crops", tags=["preview"], openapi_extra=export_form)
    async def get_crops(id: str, request: Request) -> list[Box]:
        """The part of each frame that an export with these options shows: x, y, width and height in pixels."""
        job = _found_preview(queue, id)
        return await to_thread.run_sync(export_crops, job, await _small_form(queue, request, job))

    @router.post("/jobs/{id}/masks", tags=["preview"], response_class=Response, openapi_extra=click_form(Correction))
    async def correct_frame(id: str, request: Request) -> Response:
        """The mask of one frame of a preview after a correction, as a PNG image like those of the preview.

        The job stays as it is. Without points, the answer is the stored mask, and the next answer is faster.
        """
        job = _found_preview(queue, id)
        mask = await to_thread.run_sync(corrected_mask, queue, job, await _small_form(queue, request, job))
        return Response(mask, media_type="image/png")

    @router.post("/jobs/{id}/things", tags=["preview"], openapi_extra=options_form(Correction, {"time": 2.4}))
    async def get_things(id: str, request: Request) -> list[dict[str, Any]]:
        """The whole things in the frame at `time` that are no object of their own. Other options have no effect.

        Each has a `kind`, a `point` for corrections, polygons as its `outline`, and the `object` that holds it, or 0.
        """
        job = _found_preview(queue, id)
        return await to_thread.run_sync(frame_things, queue, job, await _small_form(queue, request, job))

    @router.get("/jobs/{id}/things", tags=["preview"])
    async def get_shot_things(id: str, time: Annotated[float, Query(ge=0)] = 0) -> list[dict[str, Any]]:
        """The things of the shot at `time`, each one once. Each is described at the `time` of its best view."""
        return await to_thread.run_sync(things_of_shot, queue, _found_preview(queue, id), time)

    @post_job("/jobs/{id}/corrections", tags=["preview"], openapi_extra=click_form(Corrections))
    async def submit_correction(id: str, request: Request, response: Response) -> JobStatus:
        """Correct the objects of a preview. Each correction changes only its own shot. Earlier ones still hold.

        The answer is a new job with its own preview. The job with this ID stays as it is. With `quality`,
        `backdrop` or `commercial`, the clip runs again with its corrections. With `keep_earlier`, frames before the
        points keep their masks. The new job first finishes a stopped correction. Empty options do only that.
        """
        submit = partial(correction_jobs.submit_correction, queue, _found_preview(queue, id))
        return await _receive(queue, request, response, "correction", submit)

    return router


def _found_preview(queue: JobQueue, id: str) -> ServedJob:
    job = find_readable_job(queue, id)
    if not job.watch:
        raise RequestError("the job has no preview: submit it with preview=true", 404)
    return job


async def _small_form(queue: JobQueue, request: Request, job: ServedJob) -> UploadForm:
    body = RequestBody(request.receive, _FORM_OVERHEAD, queue.limits.upload_timeout)
    return await receive_form(body, request.headers, job.folder)


async def _receive(queue: JobQueue, request: Request, response: Response, kind: Kind, submit: _Submit) -> JobStatus:
    """Write the form of a request into the folder of a new job, and submit the job. Returns its state."""
    body = RequestBody(request.receive, queue.limits.max_size * 1e6 + _FORM_OVERHEAD, queue.limits.upload_timeout)
    try:
        with queue.reserve(kind) as job:
            form = await receive_form(body, request.headers, job.folder)
            await to_thread.run_sync(queue.check_space, job)
            await to_thread.run_sync(submit, job, form)
    except GsanetError:
        await body.drain()  # some clients read the response only after they have sent the body
        raise
    if await request.is_disconnected():  # the client cancelled its upload, and does not know the job
        await to_thread.run_sync(queue.remove, job)
    else:
        await to_thread.run_sync(queue.make_space, job)
    response.headers["location"] = f"/v1/jobs/{job.id}"
    return queue.status(job)
