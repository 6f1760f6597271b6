"""Flushes files to the disk, so that they outlast a power failure."""

import errno
import os
import sys
from pathlib import Path

if sys.platform != "win32":
    import fcntl


def sync(path: Path) -> None:
    """Waits until a file, or the list of names in a folder, is on the disk.

    Windows cannot do this for folders and read-only files, and some network file systems cannot do it at all.

    Raises:
        OSError: the disk is full, or has failed.
    """
    _flush(path, drive_cache=True)


def sync_tree(folder: Path) -> None:
    """Like :func:`sync`, for a *folder* with all its files and folders."""
    for path in folder.rglob("*"):
        if not path.is_symlink() and (path.is_file() or path.is_dir()):  # opening a pipe would block
            _flush(path, drive_cache=False)
    sync(folder)  # the drive then writes its whole cache, which is too slow for each file


def _flush(path: Path, *, drive_cache: bool) -> None:
    """Calls ``fsync``. On macOS, this leaves the data in the cache of the drive, unless *drive_cache* is set."""
    try:
        descriptor = os.open(path, os.O_RDWR if sys.platform == "win32" else os.O_RDONLY)
        try:
            os.fsync(descriptor)
            if sys.platform == "darwin" and drive_cache:
                fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno in (errno.EIO, errno.ENOSPC, errno.EDQUOT):
            raise
