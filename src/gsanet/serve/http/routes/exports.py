"""Routes that render downloads from a preview."""

from functools import partial

from anyio import to_thread
from fastapi import APIRouter, Request, Response

from gsanet.preview.download.options import ExportOptions
from gsanet.results.render.edits import Box
from gsanet.serve.http import submissions
from gsanet.serve.http.openapi import (
    FILE,
    JobStatus,
    options_form,
)
from gsanet.serve.http.preview_queries import ExportPlan, export_crops, export_plan
from gsanet.serve.http.routes.parameters import PreviewJob, Queue, receive_job, small_form

_EXPORT_FORM = options_form(ExportOptions, {"format": "webm"}, background=FILE, behind=FILE)

router = APIRouter(tags=["preview"])


@router.post("/jobs/{id}/exports", status_code=202, openapi_extra=_EXPORT_FORM)
async def submit_export(queue: Queue, job: PreviewJob, request: Request, response: Response) -> JobStatus:
    """Render a file from the masks of a job with a preview.

    The answer is a new job. Its result is the file.
    """
    submit = partial(submissions.submit_export, queue, job)
    return await receive_job(queue, request, response, "export", submit)


@router.post("/jobs/{id}/plan", openapi_extra=_EXPORT_FORM)
async def get_plan(queue: Queue, job: PreviewJob, request: Request) -> ExportPlan:
    """The size in pixels of an export with these options, and the warnings that are known before it is rendered."""
    return await to_thread.run_sync(export_plan, job, await small_form(queue, request, job))


@router.post("/jobs/{id}/crops", openapi_extra=_EXPORT_FORM)
async def get_crops(queue: Queue, job: PreviewJob, request: Request) -> list[Box]:
    """The part of each frame that an export with these options shows: x, y, width and height in pixels."""
    return await to_thread.run_sync(export_crops, job, await small_form(queue, request, job))
