"""Routes that describe the server."""

from typing import Any

from fastapi import APIRouter

from gsanet.serve.http.openapi import (
    Health,
)
from gsanet.serve.http.routes.parameters import Queue
from gsanet.serve.jobs.limits import Limits
from gsanet.utils.version import __version__

router = APIRouter(tags=["service"])


@router.get("/health", response_model=Health)
async def health(queue: Queue) -> dict[str, Any]:
    """Whether the service is up, and how many jobs wait, run and are kept."""
    return {"status": "ok", "version": __version__, **queue.counts()}


@router.get("/model")
async def get_model(queue: Queue) -> dict[str, bool]:
    """`commercial_use` says whether the model of this server allows paid work. Otherwise, a job needs `commercial`."""
    return {"commercial_use": queue.free_weights}


@router.get("/limits")
async def get_limits(queue: Queue) -> Limits:
    """Limits for uploads."""
    return queue.limits
