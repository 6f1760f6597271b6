"""Routes that submit, list and delete jobs, and send their result files."""

from functools import partial
from mimetypes import guess_type
from typing import Annotated

from anyio import to_thread
from fastapi import APIRouter, Query, Request, Response
from fastapi.responses import FileResponse

from gsanet.serve.http import submissions
from gsanet.serve.http.openapi import (
    FILE,
    JobStatus,
    options_form,
)
from gsanet.serve.http.routes.parameters import Queue, receive_job
from gsanet.serve.http.submissions import find_job, find_readable_job
from gsanet.serve.jobs.job import RESULTS
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.settings import RenderOptions

_MAX_IDS = 200
"""Maximum number of jobs in one list."""

_RENDER_FORM = options_form(RenderOptions, {"save": ["alpha"], "feather": 3}, background=FILE, behind=FILE)

router = APIRouter(tags=["jobs"])


async def submit_job(queue: Queue, request: Request, response: Response) -> JobStatus:
    """Submit a clip.

    The form has a part `file`, a video or an image. Optional parts are `options`, which is JSON; `background`, an
    image or video for the result `composite`; and `preview`. With `preview=true` the job writes frames and masks
    for a page instead of result files. Exports then make the files. Instead of `file`, the part `job` may be the ID
    of a job whose clip is segmented again.

    The part `behind` is an image or video with alpha. The composite shows it between subject and background.
    """
    return await receive_job(queue, request, response, "segmentation", partial(submissions.submit_clip, queue))


@router.get("/jobs")
async def list_jobs(queue: Queue, id: Annotated[list[str], Query(max_length=_MAX_IDS)] = []) -> list[JobStatus]:  # noqa: B006
    """State of several jobs: `/v1/jobs?id=ID&id=ID`. Deleted jobs are left out.

    Only a client that knows the ID of a job may see it, so there is no list of all jobs.
    """
    if not id:
        raise RequestError("no job ID in the URL: use /v1/jobs?id=ID&id=ID", 422)
    return [queue.status(job) for job in map(queue.find, id) if job is not None]


@router.get("/jobs/{id}")
async def get_job(queue: Queue, id: str) -> JobStatus:
    """State, progress, options, warnings, and the names of the results when it is done."""
    return queue.status(find_job(queue, id))


@router.delete("/jobs/{id}", status_code=204)
async def delete_job(queue: Queue, id: str) -> Response:
    """Stop the job if it is not over, and remove its upload and results."""
    job = find_job(queue, id)
    if job.over and job.ended is None:
        raise RequestError("the sample cannot be deleted", 403)
    await to_thread.run_sync(queue.remove, job)
    return Response(status_code=204)


@router.head("/jobs/{id}/results/{name}", include_in_schema=False)
@router.get("/jobs/{id}/results/{name}", response_class=FileResponse)
async def get_result(queue: Queue, id: str, name: str) -> FileResponse:
    """A result, or a part of it (`Range`)."""
    job = find_readable_job(queue, id)
    if name not in job.results:
        if not job.over:
            raise RequestError(f"the job is {job.state}: fetch its results when it is done", 409)
        raise RequestError(f"the job has no result with this name; it has {', '.join(job.results) or 'none'}", 404)
    file, kind = job.folder / RESULTS / name, guess_type(name)[0] or "application/octet-stream"
    disposition = "inline" if file.suffix in (".mp4", ".webm", ".jpg", ".json") else "attachment"
    shown = f"{job.upload.name.rpartition('.')[0] or job.upload.name}-{name}"
    return FileResponse(file, media_type=kind, filename=shown, content_disposition_type=disposition)


@router.post("/jobs/{id}/render", status_code=202, openapi_extra=_RENDER_FORM)
async def submit_render(queue: Queue, id: str, request: Request, response: Response) -> JobStatus:
    """Write the results of a finished job again from its masks, with other edits, backgrounds and formats.

    The answer is a new job. The job with this ID stays as it is. A job with a preview has `exports` instead.
    """
    submit = partial(submissions.submit_render, queue, find_readable_job(queue, id))
    return await receive_job(queue, request, response, "export", submit)
