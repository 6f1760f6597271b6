"""ASGI application with the web page and the REST service, and the server that runs it."""

import mimetypes
import socket
from collections.abc import AsyncIterator, Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import Any

import uvicorn
from anyio import to_thread
from fastapi import APIRouter, FastAPI
from fastapi.exceptions import RequestValidationError
from starlette.requests import Request
from starlette.responses import FileResponse, JSONResponse
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp

from gsanet.serve.http.rest import create_routes
from gsanet.serve.http.security import SHORTEST_TOKEN, SecurityMiddleware, error_response
from gsanet.serve.jobs.folder import describe_files, jobs_folder
from gsanet.serve.jobs.limits import Limits, RequestError
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.sample import add_sample
from gsanet.utils.errors import GsanetError
from gsanet.utils.hosts import is_loopback
from gsanet.utils.version import __version__

_ABOUT = (
    "Segments the most prominent object of a video. Submit a clip, poll its job until it is done, then fetch the "
    "results. The options have the same names as in `gsanet segment` and in Python."
)

_STATIC = Path(__file__).parents[1] / "static"

_MEDIA_TYPES = {
    ".css": "text/css", ".gif": "image/gif", ".html": "text/html", ".jpg": "image/jpeg", ".js": "text/javascript",
    ".json": "application/json", ".mov": "video/quicktime", ".mp4": "video/mp4", ".png": "image/png",
    ".svg": "image/svg+xml", ".webm": "video/webm", ".webp": "image/webp", ".zip": "application/zip",
}  # fmt: skip
"""Media type of each suffix that the server sends. Python reads them from the system, where other programs may have
changed them: browsers run no script of the type `text/plain`."""


def application(
    queue: JobQueue,
    on_start: Callable[[], object],
    *,
    token: str | None = None,
    page: bool = True,
    option_help: Mapping[str, str] | None = None,
    on_stop: Callable[[str], object] = lambda line: None,
    routes: APIRouter | None = None,
) -> ASGIApp:
    """Create the ASGI application. It closes the job queue *queue* at shutdown.

    Args:
        on_start: called at startup. From then on, signals shut the server down cleanly.
        token: access token. None: clients on this machine need no token, and others have no access.
        page: whether to add the web page to the REST service.
        option_help: help text of each option, for the documentation page.
        on_stop: called at shutdown, with a line that says where the files of the jobs are.
        routes: further routes.
    """

    @asynccontextmanager
    async def life(app: FastAPI) -> AsyncIterator[None]:
        on_start()
        yield
        await to_thread.run_sync(queue.close)  # SIGTERM ends the process right after this shutdown step
        on_stop(describe_files(queue.root, queue.limits.keep))

    for suffix, media_type in _MEDIA_TYPES.items():
        mimetypes.add_type(media_type, suffix)
    # FastAPI's own pages load their scripts from another host.
    app = FastAPI(title="gsanet", version=__version__, description=_ABOUT, lifespan=life, docs_url=None, redoc_url=None)
    app.add_exception_handler(GsanetError, error_response)
    app.state.queue = queue
    app.include_router(create_routes(option_help or {}))
    app.include_router(routes or APIRouter())
    app.add_exception_handler(RequestValidationError, _invalid)
    app.mount("/static", StaticFiles(directory=_STATIC))
    pages = {"/docs": "docs.html", "/favicon.ico": "icon.svg"} | ({"/": "index.html"} if page else {})
    for path in pages:
        app.add_route(path, lambda request: FileResponse(_STATIC / pages[request.url.path]), include_in_schema=False)
    return SecurityMiddleware(app, token)


async def _invalid(request: Request, error: Exception) -> JSONResponse:
    """Report invalid URL parameters in one line, like all other errors."""
    assert isinstance(error, RequestValidationError)
    messages = (f"{'.'.join(map(str, detail['loc'][1:]))}: {detail['msg']}" for detail in error.errors())
    return await error_response(request, RequestError("; ".join(messages), 422))


def check_host(host: str, token: str | None) -> None:
    """Require a token if other machines can reach the server.

    Raises:
        GsanetError: the token is missing or too short.
    """
    if token is None and not is_loopback(host):
        raise GsanetError(
            f"--host {host} can be reached from other machines and needs a --token: set one, or use --token new"
        )
    if token is not None and len(token) < SHORTEST_TOKEN:
        raise GsanetError(f"--token is too short: use at least {SHORTEST_TOKEN} characters")


def serve(
    *,
    host: str = "127.0.0.1",
    port: int = 7860,
    token: str | None = None,
    limits: Limits | None = None,
    arguments: Mapping[str, Any] | None = None,
    page: bool = True,
    option_help: Mapping[str, str] | None = None,
    on_ready: Callable[[str], object] = print,
    on_stop: Callable[[str], object] = lambda line: None,
) -> None:
    """Run the server until Ctrl-C or SIGTERM. The next server on this port continues with its jobs.

    Args:
        limits, arguments: as for :class:`~gsanet.serve.jobs.queue.JobQueue`.
        token, page, option_help, on_stop: as for :func:`application`.
        on_ready: called with the URL when the server is ready.

    Raises:
        GsanetError: the host needs a token, the port is in use, the model cannot be loaded, or the temporary folder
            cannot be created.
    """
    check_host(host, token)
    limits = limits or Limits()
    with (
        listen(host, port) as server_socket,
        jobs_folder(port, limits.keep) as root,
        closing(JobQueue(root, limits, arguments)) as queue,
    ):
        address = address_of(host, server_socket.getsockname()[1])
        start_queue(queue, page)
        app = application(
            queue, lambda: on_ready(address), token=token, page=page, option_help=option_help, on_stop=on_stop
        )
        http_server(app).run([server_socket])


def start_queue(queue: JobQueue, page: bool) -> None:
    """Load the model, and meanwhile prepare the sample of the *page*."""
    with ThreadPoolExecutor(1) as pool:
        sample = pool.submit(add_sample, queue) if page else None
        queue.start()
    if sample is not None:
        try:
            sample.result()
        except OSError as error:
            raise GsanetError(f"cannot write into {queue.root}: {error.strerror}. Free some space there") from None
        queue.clicked_masks.start()  # the first click then takes no longer than others
        queue.source.start()


def http_server(app: ASGIApp) -> uvicorn.Server:
    """The server for an :func:`application`."""
    config = uvicorn.Config(
        app, log_level="critical", server_header=False, http="h11", ws="none",
        timeout_graceful_shutdown=3, timeout_keep_alive=20,
    )  # fmt: skip
    return uvicorn.Server(config)


def listen(host: str, port: int) -> socket.socket:
    """Open the server socket. The system queues connections until the server runs."""
    try:
        server_socket = socket.create_server((host, port), family=socket.AF_INET6 if ":" in host else socket.AF_INET)
    except OSError as error:
        reason = str(error.strerror).partition(" (")[0].lower()
        raise GsanetError(f"cannot listen on {host}:{port}: {reason}. Choose another --host or --port") from None
    # Connections inherit this option. Without it, the body of an answer waits 40 ms until its header is acknowledged.
    server_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return server_socket


def address_of(host: str, port: int) -> str:
    """URL of the server for a browser on this machine."""
    browser_host = {"0.0.0.0": "127.0.0.1", "::": "::1"}.get(host, host)
    return f"http://[{browser_host}]:{port}" if ":" in browser_host else f"http://{browser_host}:{port}"
