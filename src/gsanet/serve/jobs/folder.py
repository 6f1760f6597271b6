"""Folders with the jobs of servers: one for each user and port, in the temporary folder.

Such a folder may hold other files, above all that of the app. Only :func:`job_folders` are ever read or deleted.
"""

import json
import os
import shutil
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

from gsanet.migrations.job import is_unmarked_job
from gsanet.serve.jobs.job import STATE
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.locks import hold_lock
from gsanet.utils.temp_folder import TempFolder

_PREFIX = "gsanet-jobs-"

LOCK, _KEEP = ".gsanet-server.lock", "keep"
"""Files in a folder: the lock of its server, and the minutes for which that server keeps jobs."""

_DELETING = threading.Lock()
"""Two threads delete the folder of a cancelled job. On Windows, each would hold files open that the other deletes."""

_MARKER = ".gsanet-job"
"""File in the folder of a job. It holds the name of this folder, so a user's copy of the folder is no job."""

_LOCK_SECONDS = 3.0
"""Time limit to get the lock. Another server holds it while it deletes expired jobs."""


@contextmanager
def jobs_folder(port: int, keep: float) -> Iterator[Path]:
    """Private folder for the jobs of this user and port. That of a random port is deleted at the end.

    Args:
        keep: minutes after which later servers may delete a job.

    Raises:
        GsanetError: the folder cannot be created, or another server uses it.
    """
    with ExitStack() as stack:
        try:
            root = _temporary_folder() / f"{_PREFIX}{_user_id()}-{port}"
            root = root if port else stack.enter_context(closing(TempFolder("serve", root.parent))).path
            root.mkdir(mode=0o700, exist_ok=True)
            is_own = root.lstat().st_uid == _user_id()
            if not is_own or stack.enter_context(hold_lock(root / LOCK, _LOCK_SECONDS)) is False:
                raise OSError(0, f"{root} belongs to another user or server")
        except OSError as error:
            raise GsanetError(
                f"cannot create a folder for uploads and results: {error.strerror}. Set TMPDIR to another folder"
            ) from None
        if _stored_keep(root) != keep:  # on a full disk, clients can still fetch and delete their jobs
            write_text(root / _KEEP, str(keep))
        yield root


def _temporary_folder() -> Path:
    """As ``tempfile.gettempdir``, but also a full one. The jobs of the last server are there."""
    if chosen := next(filter(None, map(os.environ.get, ("TMPDIR", "TEMP", "TMP"))), None):
        return Path(chosen).absolute()
    return Path("/tmp" if os.name == "posix" and os.access("/tmp", os.W_OK) else tempfile.gettempdir())


def _stored_keep(root: Path) -> float | None:
    with suppress(OSError, ValueError):
        return float((root / _KEEP).read_text())
    return None


def make_job_folder(folder: Path) -> None:
    """Create the folder of a job. Raises an OSError if it exists."""
    folder.mkdir(mode=0o700)
    _mark(folder)


def remove_job_folder(folder: Path) -> None:
    """Delete the folder of a job. Windows keeps open files, so the rest stays marked for the next server."""
    with _DELETING, suppress(OSError):
        shutil.rmtree(folder, ignore_errors=True)
        _mark(folder)


def job_folders(root: Path) -> list[Path]:
    """The folders in *root* that a server has created, the oldest first."""
    return sorted(filter(_is_job_folder, root.iterdir()), key=os.path.getmtime)


def _mark(folder: Path) -> None:
    (folder / _MARKER).write_text(folder.name, "utf-8")


def _is_job_folder(folder: Path) -> bool:
    with suppress(OSError, ValueError):
        return (folder / _MARKER).read_text("utf-8") == folder.name
    with suppress(OSError, ValueError):
        return is_unmarked_job(json.loads((folder / STATE).read_bytes()), folder.name)
    return False


def remove_expired_jobs(own: Path) -> None:
    """Delete the expired jobs of this user's stopped servers, beside the folder *own* of this server."""
    for root in own.parent.glob(f"{_PREFIX}{_user_id()}-*"):
        with suppress(OSError):
            if root == own or root.is_symlink() or root.lstat().st_uid != _user_id():
                continue
            if (minutes := _stored_keep(root)) is None:  # a folder without a time of expiry stays
                continue
            with hold_lock(root / LOCK) as is_locked:
                if is_locked:
                    _remove_jobs(root, before=time.time() - 60 * minutes)


def describe_files(root: Path, keep: float) -> str:
    """One line that says where the files of a stopped server are."""
    if not root.name.startswith(_PREFIX) or not any(root.glob(f"*/{STATE}")):
        return "stopped; no uploads or results are kept"
    return f"stopped; uploads and results are in {root}. Any later server deletes those older than {keep:g} minutes"


def _user_id() -> int:
    return os.getuid() if hasattr(os, "getuid") else 0  # on Windows, each user has a temporary folder


def _remove_jobs(root: Path, before: float) -> None:
    for folder in job_folders(root):
        if end_time(folder) < before:
            remove_job_folder(folder)


def end_time(folder: Path) -> float:
    """End of a job (system clock). For an unfinished job or upload, the time of its last change."""
    try:
        return float(json.loads((folder / STATE).read_bytes())["ended"])
    except OSError, ValueError, TypeError, KeyError:
        return folder.stat().st_mtime
