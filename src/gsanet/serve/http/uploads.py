"""Reads request bodies and stores uploaded files."""

import asyncio
import json
import shutil
from collections.abc import AsyncGenerator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from anyio import to_thread
from starlette.datastructures import FormData, Headers
from starlette.formparsers import MultiPartException, MultiPartParser
from starlette.types import Receive

from gsanet.serve.jobs.limits import RequestError

EXAMPLE = "curl -F file=@holiday.mp4 http://127.0.0.1:7860/v1/jobs"

_FILES = "file", "background", "behind"

_TEXTS = "options", "preview", "job"
"""Parts of a form that are text. Browsers may send JSON with a file name."""

_MAX_PARTS = 16

_MAX_DRAIN_BYTES = 64_000_000


@dataclass
class UploadForm:
    """Files and text fields of a form, by name of the form part."""

    files: dict[str, Path] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)
    """File names from the client."""
    fields: dict[str, str] = field(default_factory=dict)

    def options(self) -> dict[str, Any]:
        """The part ``options``. Raises a RequestError if it is no JSON object."""
        try:
            values = json.loads(self.fields.get("options") or "{}")
        except ValueError, RecursionError:
            values = None
        if not isinstance(values, dict):
            raise RequestError('options must be a JSON object, such as {"quality": "best"}', 422)
        return values


async def receive_form(body: RequestBody, headers: Headers, folder: Path) -> UploadForm:
    """Read a ``multipart/form-data`` body.

    Args:
        folder: output folder. Each file gets the name of its form part.

    Raises:
        RequestError: 400, the form is damaged; 408, the upload stopped; 413, the body is too large; 415,
            the body is no such form; 422, a part has a wrong name or type.
        OSError: the disk is full.
    """
    if not headers.get("content-type", "").lower().startswith("multipart/form-data"):
        raise RequestError(f"the request is not a form: send it as multipart/form-data, such as {EXAMPLE}", 415)
    parser = MultiPartParser(headers, aiter(body), max_files=_MAX_PARTS, max_fields=_MAX_PARTS)
    try:
        data = await parser.parse()
    except MultiPartException as error:
        raise RequestError(f"the form is damaged: {error.message}") from None
    try:
        return await to_thread.run_sync(_store, data, folder)
    finally:
        await data.close()


def _store(data: FormData, folder: Path) -> UploadForm:
    """Write the files of a form. Their paths contain only checked names, and none from the client."""
    form = UploadForm()
    for name, part in data.multi_items():
        if name in form.files or name in form.fields:
            raise RequestError(f"the form has two parts called {name[:40]!r}")
        if name in _TEXTS:
            form.fields[name] = part if isinstance(part, str) else part.file.read().decode("utf-8", "replace")
        elif name not in _FILES:
            raise RequestError(f"unknown form part {name[:40]!r}: use {', '.join((*_FILES, *_TEXTS))}", 422)
        elif isinstance(part, str) and part:
            raise RequestError(f"the part {name} is text, not a file: use @, as in {EXAMPLE}", 422)
        elif not isinstance(part, str) and part.filename:  # otherwise the user of a browser chose no file
            form.names[name], form.files[name] = part.filename, folder / f"{name}.part"
            with form.files[name].open("xb") as file:
                shutil.copyfileobj(part.file, file, 1 << 20)
    return form


class RequestBody:
    """Body of a request, which can be read once.

    Args:
        max_bytes: size above which it is rejected.
        timeout: seconds without data after which it is rejected.
    """

    def __init__(self, receive: Receive, max_bytes: float, timeout: float = 60) -> None:
        self._receive, self._max_bytes, self._timeout = receive, max_bytes, timeout
        self._received, self._ended = 0, False

    async def __aiter__(self) -> AsyncGenerator[bytes]:
        while not self._ended:
            try:
                message = await asyncio.wait_for(self._receive(), self._timeout)
            except TimeoutError:
                self._ended = True
                raise RequestError(
                    f"the upload stopped: no data for {self._timeout:g} seconds. Send it again", 408
                ) from None
            self._ended = message["type"] != "http.request" or not message.get("more_body")
            chunk = message.get("body", b"")
            self._received += len(chunk)
            if self._received > self._max_bytes:
                raise RequestError(f"the upload is larger than {self._max_bytes / 1e6:g} MB, the limit here", 413)
            yield chunk

    async def drain(self) -> None:
        """Read and discard the rest of a rejected body. Some clients read the response only after sending."""
        self._max_bytes = self._received + _MAX_DRAIN_BYTES
        with suppress(RequestError):
            async for _ in self:
                pass
