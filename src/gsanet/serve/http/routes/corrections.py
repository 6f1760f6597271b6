"""Routes that correct the masks of a preview."""

from functools import partial
from typing import Annotated, Any

from anyio import to_thread
from fastapi import APIRouter, Query, Request, Response

from gsanet.preview.correct.options import Corrections
from gsanet.results.correct.options import Correction
from gsanet.serve.http import correction_jobs
from gsanet.serve.http.openapi import (
    JobStatus,
    options_form,
)
from gsanet.serve.http.preview_queries import corrected_mask, frame_things, things_of_shot
from gsanet.serve.http.routes.parameters import PreviewJob, Queue, receive_job, small_form

_click_form = partial(options_form, example={"time": 2.4, "hint": [[320, 180]]})

router = APIRouter(tags=["preview"])


@router.post("/jobs/{id}/masks", response_class=Response, openapi_extra=_click_form(Correction))
async def correct_frame(queue: Queue, job: PreviewJob, request: Request) -> Response:
    """The mask of one frame of a preview after a correction, as a PNG image like those of the preview.

    The job stays as it is. Without points, the answer is the stored mask, and the next answer is faster.
    """
    mask = await to_thread.run_sync(corrected_mask, queue, job, await small_form(queue, request, job))
    return Response(mask, media_type="image/png")


@router.post("/jobs/{id}/things", openapi_extra=options_form(Correction, {"time": 2.4}))
async def get_things(queue: Queue, job: PreviewJob, request: Request) -> list[dict[str, Any]]:
    """The whole things in the frame at `time` that are no object of their own. Other options have no effect.

    Each has a `kind`, a `point` for corrections, polygons as its `outline`, and the `object` that holds it, or 0.
    """
    return await to_thread.run_sync(frame_things, queue, job, await small_form(queue, request, job))


@router.get("/jobs/{id}/things")
async def get_shot_things(
    queue: Queue, job: PreviewJob, time: Annotated[float, Query(ge=0)] = 0
) -> list[dict[str, Any]]:
    """The things of the shot at `time`, each one once. Each is described at the `time` of its best view."""
    return await to_thread.run_sync(things_of_shot, queue, job, time)


@router.post("/jobs/{id}/corrections", status_code=202, openapi_extra=_click_form(Corrections))
async def submit_correction(queue: Queue, job: PreviewJob, request: Request, response: Response) -> JobStatus:
    """Correct the objects of a preview. Each correction changes only its own shot. Earlier ones still hold.

    The answer is a new job with its own preview. The job with this ID stays as it is. With `quality`,
    `backdrop` or `commercial`, the clip runs again with its corrections. With `keep_earlier`, frames before the
    points keep their masks. The new job first finishes a stopped correction. Empty options do only that.
    """
    submit = partial(correction_jobs.submit_correction, queue, job)
    return await receive_job(queue, request, response, "correction", submit)
