"""The server as a personal program: one process for each user, whose work stays in their data folder."""

import json
import logging
import os
import secrets
import socket
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

from gsanet.model_files.models import DEFAULT_MODEL, commercial_model
from gsanet.serve.desktop.browser import remove_redirect_file
from gsanet.serve.desktop.projects import PageSettings, read_settings
from gsanet.serve.desktop.routes import Desktop
from gsanet.serve.http.server import address_of, application, http_server, listen, start_queue
from gsanet.serve.http.submissions import shown_name
from gsanet.serve.jobs.folder import LOCK
from gsanet.serve.jobs.limits import Limits
from gsanet.serve.jobs.queue import JobQueue
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.files import write_text
from gsanet.utils.limits import MAX_IMAGE_PIXELS
from gsanet.utils.locks import hold_lock
from gsanet.utils.user_data import data_folder, read_secret, write_secret

log = logging.getLogger("gsanet")

HOST = "127.0.0.1"

_MEGAPIXELS = MAX_IMAGE_PIXELS / 1e6

_LIMITS = Limits(
    max_size=1e8, max_seconds=1e8, max_disk=1e8, max_pixels=_MEGAPIXELS, max_photo_pixels=_MEGAPIXELS, queue=10_000
)
"""Beyond any disk. JSON has no infinity."""

_DEFAULTS = {"model": DEFAULT_MODEL, "device": "auto"}

_START_SECONDS, _POLL_SECONDS = 120, 0.2
"""Time for which a second start waits for the first one, and the time between its requests."""

_TOKEN = ".gsanet-token"
"""File from which a second start reads the token of the running app."""


class _Access(NamedTuple):
    """Port and token of the running app."""

    port: int
    token: str

    @property
    def headers(self) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}"}


def run_app(clip: Path | None, arguments: Mapping[str, Any], show: Callable[[str], object]) -> None:
    """Runs the app until it is quit or idle. If it runs already, this only shows its page.

    Args:
        clip: a file to open. The app works on a copy.
        arguments: of :meth:`gsanet.Segmenter.from_pretrained`.
        show: called with the address of the page. It contains the token.

    Raises:
        GsanetError: the clip cannot be read, the app cannot start, or it runs with another model than the chosen one.
    """
    if clip is not None and not clip.is_file():
        raise GsanetError(f"no such file: {clip}")
    root, deadline = data_folder() / "jobs", time.monotonic() + _START_SECONDS
    root.mkdir(mode=0o700, parents=True, exist_ok=True)

    def show_page(app: _Access) -> None:
        fragment = "" if clip is None else f"#{_upload(app, clip, read_settings(root))}"
        show(f"{address_of(HOST, app.port)}/?token={app.token}{fragment}")

    while True:  # the other process may be starting or ending
        with hold_lock(root / LOCK, _POLL_SECONDS) as is_locked:
            if is_locked is not False:
                return _serve(root, arguments, show_page)
        app = _Access(token=read_secret(root / _TOKEN), port=_last_port(root))
        if status := _status(app):
            _check_settings(_settings(arguments), status["settings"], address_of(HOST, app.port))
            return show_page(app)
        if time.monotonic() > deadline:
            raise GsanetError(f"another gsanet app uses {root}, and does not answer: end its process")


def _settings(arguments: Mapping[str, Any]) -> dict[str, str]:
    """The options of a start. A file has its absolute path, because another start has another working directory."""
    model = str(arguments.get("name_or_path", _DEFAULTS["model"]))
    is_file = model not in (commercial_model().name, _DEFAULTS["model"]) and Path(model).exists()
    device = str(arguments.get("device", _DEFAULTS["device"]))
    return {"model": str(Path(model).resolve()) if is_file else model, "device": device}


def _check_settings(wanted: Mapping[str, str], running: Mapping[str, str], address: str) -> None:
    """Reports the settings that the running app lacks. A chosen model is required, because it decides the license."""
    for name, value in wanted.items():
        if running[name] != value:
            message = (
                f"the app is already running with --{name} {running[name]}: for {value}, choose Quit on {address} and "
                "start it again"
            )
            if name == "model" and value != _DEFAULTS[name]:
                raise GsanetError(message)
            log.warning(message)


def _serve(root: Path, arguments: Mapping[str, Any], show_page: Callable[[_Access], None]) -> None:
    with _listen(root) as server_socket, closing(JobQueue(root, _LIMITS, arguments, keeps_work=True)) as queue:
        # Each start has a new token. Open pages still send the old login after the end, when anybody may take the port.
        app = _Access(server_socket.getsockname()[1], secrets.token_urlsafe(24))
        write_secret(root / _TOKEN, app.token)
        start_queue(queue, page=True)
        desktop = Desktop(queue, _settings(arguments))
        server = http_server(application(queue, lambda: None, token=app.token, routes=desktop.routes()))
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(server.run, [server_socket])
            running.add_done_callback(lambda _: desktop.quit())
            try:
                show_page(app)
                desktop.wait()
            finally:
                server.should_exit = True
                remove_redirect_file()
            running.result()


def _port_file(root: Path) -> Path:
    """The file with the port of the app. It has another name if a file or folder of the user is called ``port``."""
    file = root / "port"
    with suppress(OSError):
        if not os.path.lexists(file) or (file.stat().st_size <= 5 and file.read_bytes().isdigit()):
            return file
    return root / ".gsanet-port"


def _last_port(root: Path) -> int:
    with suppress(OSError, ValueError):
        return int(_port_file(root).read_text("utf-8")) % 65536
    return 0


def _listen(root: Path) -> socket.socket:
    """The last port if it is free, so that open pages find the app again. Otherwise any."""
    try:
        server_socket = listen(HOST, _last_port(root))
    except GsanetError:
        server_socket = listen(HOST, 0)
    write_text(_port_file(root), str(server_socket.getsockname()[1]))
    return server_socket


def _status(app: _Access) -> dict[str, Any] | None:
    with suppress(OSError, HTTPException, ValueError), closing(HTTPConnection(HOST, app.port, timeout=5)) as connection:
        connection.request("GET", "/v1/app", headers=app.headers)
        if (answer := connection.getresponse()).status == 200:
            return dict(json.load(answer))
    return None


def _upload(app: _Access, clip: Path, settings: PageSettings | None) -> str:
    """Sends a file as the page does, and returns the ID of its job. So no route needs to read the user's files."""
    boundary, name = secrets.token_hex(), shown_name(clip.name).replace('"', "%22")
    part = f"--{boundary}\r\nContent-Disposition: form-data; name="
    options = settings.job_options() if settings else "{}"
    head = f'{part}"options"\r\n\r\n{options}\r\n{part}"preview"\r\n\r\ntrue\r\n{part}"file"; filename="{name}"\r\n\r\n'
    with clip.open("rb") as file, closing(HTTPConnection(HOST, app.port)) as connection:
        body = chain([head.encode()], iter(partial(file.read, 1 << 20), b""), [f"\r\n--{boundary}--\r\n".encode()])
        headers = app.headers | {"Content-Type": f"multipart/form-data; boundary={boundary}"}
        try:
            connection.request("POST", "/v1/jobs", body, headers)
            answer = json.load(connection.getresponse())
        except (OSError, HTTPException) as error:
            raise GsanetError(f"cannot copy {clip} to {data_folder()} ({error_reason(error)})") from None
    if "id" not in answer:
        raise GsanetError(f"{clip}: {answer['detail']}")
    return str(answer["id"])
