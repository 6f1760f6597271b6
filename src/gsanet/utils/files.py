"""Writes files atomically, and removes the temporary files of killed processes."""

import errno
import os
import re
import secrets
import shutil
import stat
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.utils.input_files import check_not_input
from gsanet.utils.locks import FOREVER, hold_lock
from gsanet.utils.sync import sync

DISK_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.ESTALE)
"""Errors of a write to an open file. They name no file."""

ENDING = ".part"
"""Suffix of temporary files."""

_LOCK_ENDING = f".lock{ENDING}"
"""Suffix of the file that is locked while the temporary file with the same stem is written."""

_TEMPORARY = re.compile(r"(\..*\.\d+-\d+)(?:\.lock)?\.part", re.DOTALL)
"""Pattern of the names of both files. The group is their stem."""


_cleaned_folders: set[Path] = set()
"""Folders in which this process has removed leftovers."""


@contextmanager
def atomic_write(path: Path, *, parents: bool = False, durable: bool = False, mode: int = 0o666) -> Iterator[Path]:
    """Yields a temporary file that replaces *path* after the ``with`` block. If the block fails, the file is deleted.

    Readers see either the old or the new file, even if the process is killed. The first write to a folder also deletes
    the temporary files of killed processes there. For a pipe or device (``/dev/stdout``), all data is copied at the
    end.

    Args:
        parents: create the folder too.
        durable: wait until the file is on the disk. It then outlasts a power failure.
        mode: permissions of the file from its creation on, within the umask.

    Raises:
        GsanetError: for any ``OSError``, also in the block itself: a full disk, a missing or read-only folder. Or
            *path* is an input (:mod:`gsanet.utils.input_files`).
    """
    copy_at_end = is_pipe_or_device(path)
    target = Path(tempfile.gettempdir(), path.name) if copy_at_end else path
    check_not_input(target)
    # File systems limit names to 255 bytes, and a character may take four. The path is absolute, because FFmpeg reads a
    # relative one with a colon as a URL.
    name = os.fsencode(path.name)[:200].decode(errors="ignore")
    temp = target.absolute().with_name(f".{name}.{os.getpid()}-{secrets.randbits(32)}{ENDING}")
    try:
        if parents:
            path.parent.mkdir(parents=True, exist_ok=True)
        if temp.parent not in _cleaned_folders:
            _cleaned_folders.add(temp.parent)
            remove_leftovers(temp.parent)
        with _temporary_file(temp, mode):
            yield temp
            if copy_at_end:
                with temp.open("rb") as new, path.open("ab") as out:
                    shutil.copyfileobj(new, out)
            elif durable:
                sync(temp)
                move(temp, path)
                sync(path.parent)
            else:
                move(temp, path)
    except OSError as error:
        raise (open_error(error, path) or RetryableError(f"cannot write {path}: {error.strerror or error}")) from None


@contextmanager
def _temporary_file(temp: Path, mode: int) -> Iterator[None]:
    """Creates a file that :func:`remove_leftovers` keeps during the ``with`` block, and deletes it afterwards."""
    temp.parent.stat()  # raises an error for a missing folder, which filelock would create
    with hold_lock(temp.with_suffix(_LOCK_ENDING), FOREVER):
        try:
            temp.touch(mode, exist_ok=False)
            yield
        finally:
            with suppress(OSError):
                temp.unlink()


_MOVE_SECONDS = 10.0
"""Time limit of :func:`move`."""


def move(source: Path, target: Path) -> None:
    """Renames a finished file or folder. Windows refuses this while a virus scanner reads it, so it is tried again.

    Raises:
        OSError: it cannot be renamed.
    """
    from tenacity import Retrying, retry_if_exception_type, stop_after_delay, wait_fixed

    Retrying(
        retry=retry_if_exception_type(PermissionError),
        wait=wait_fixed(0.1),
        stop=stop_after_delay(_MOVE_SECONDS),
        reraise=True,
    )(source.replace, target)


def open_error(error: OSError, path: Path) -> GsanetError | None:
    """Error for a problem with another file while *path* was written, such as an unreadable frame. Otherwise None."""
    if isinstance(error, PermissionError | FileNotFoundError) and isinstance(error.filename, str):
        source = Path(error.filename).absolute()
        if path.absolute().parent not in source.parents and source not in path.absolute().parents:
            return GsanetError(f"cannot open {error.filename}: {error.strerror}")
    return None


def remove_leftovers(folder: Path) -> None:
    """Deletes the temporary files of killed processes in *folder*. Files of running processes stay."""
    with suppress(OSError), os.scandir(folder) as entries:
        for stem in {match[1] for entry in entries if (match := _TEMPORARY.fullmatch(entry.name))}:
            with suppress(OSError), hold_lock(folder / f"{stem}{_LOCK_ENDING}") as is_abandoned:
                if is_abandoned:
                    (folder / f"{stem}{ENDING}").unlink()


def is_pipe_or_device(path: Path) -> bool:
    """Whether *path* is a pipe or device.

    An atomic write would replace it. ``/dev/null``, for example, would then be gone for all programs.
    """
    try:
        mode = path.stat().st_mode
    except OSError:
        return False
    # If stdout is redirected to a file, /dev/stdout looks like a regular file.
    return not (stat.S_ISREG(mode) or stat.S_ISDIR(mode)) or str(path.parent) in ("/dev", "/dev/fd")


def write_text(path: Path, text: str, *, parents: bool = False) -> None:
    """Writes *text* as UTF-8, atomically.

    Raises:
        GsanetError: the file cannot be written.
    """
    with atomic_write(path, parents=parents) as temp:
        temp.write_text(text, encoding="utf-8")


def make_folder(folder: Path, advice: str = "") -> None:
    """Creates a folder and its parents, unless they exist.

    Args:
        advice: what the user can do if this fails, for the message.

    Raises:
        RetryableError: the folder cannot be created.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        reason = f"cannot make the folder {folder} ({error.strerror or error})"
        raise RetryableError(f"{reason}: {advice}" if advice else reason) from None
