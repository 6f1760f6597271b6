"""What the routes get from a request: the queue, the job in its URL, and its form."""

from collections.abc import Callable
from typing import Annotated

from anyio import to_thread
from fastapi import Depends, Request, Response

from gsanet.serve.http.openapi import (
    JobStatus,
)
from gsanet.serve.http.submissions import find_readable_job
from gsanet.serve.http.uploads import RequestBody, UploadForm, receive_form
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.requests import JobKind
from gsanet.utils.errors import GsanetError

_FORM_OVERHEAD = 100_000
"""Extra bytes of a form, in addition to the maximum size of an upload."""

_Submit = Callable[[ServedJob, UploadForm], None]


async def _queue(request: Request) -> JobQueue:
    queue: JobQueue = request.app.state.queue
    return queue


Queue = Annotated[JobQueue, Depends(_queue)]


async def find_preview_job(queue: Queue, id: str) -> ServedJob:
    """The job with this *id*. Raises a RequestError if it is missing or unreadable, or has no preview."""
    job = find_readable_job(queue, id)
    if not job.has_preview:
        raise RequestError("the job has no preview: submit it with preview=true", 404)
    return job


PreviewJob = Annotated[ServedJob, Depends(find_preview_job)]


async def small_form(queue: JobQueue, request: Request, job: ServedJob) -> UploadForm:
    """The form of a request that has only options."""
    body = RequestBody(request.receive, _FORM_OVERHEAD, queue.limits.upload_timeout)
    return await receive_form(body, request.headers, job.folder)


async def receive_job(
    queue: JobQueue, request: Request, response: Response, kind: JobKind, submit: _Submit
) -> JobStatus:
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
