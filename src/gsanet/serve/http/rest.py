"""The REST service: all routes below ``/v1``."""

from collections.abc import Mapping

from fastapi import APIRouter

from gsanet.serve.http.openapi import ERRORS, job_form
from gsanet.serve.http.routes import corrections, exports, jobs, previews, service


def create_routes(option_help: Mapping[str, str]) -> APIRouter:
    """The routes for an application whose state has a ``queue``. *option_help* has the help text of each option."""
    router = APIRouter(prefix="/v1", responses=ERRORS)
    router.include_router(service.router)
    router.post("/jobs", status_code=202, tags=["jobs"], openapi_extra=job_form(option_help))(jobs.submit_job)
    for module in (jobs, previews, exports, corrections):
        router.include_router(module.router)
    return router
