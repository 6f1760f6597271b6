"""Files that a command or a call reads. No output replaces them."""

import os
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path

from gsanet.utils.errors import GsanetError

type FileId = tuple[int, int]
"""Device and inode. All names of a file share it: links, relative paths, and other letter case on some systems."""


@contextmanager
def protect_inputs(paths: Iterable[str | os.PathLike[str]]) -> Iterator[None]:
    """Protects files and folders from every output of this process inside the ``with`` block.

    Args:
        paths: missing ones are ignored.
    """
    inputs = cache(partial(_ids_of, paths))  # may be many thousands, and are read only if an output exists already
    _protected.append(inputs)
    try:
        yield
    finally:
        _protected.remove(inputs)


def check_not_input(output: Path) -> None:
    """Checks that writing *output* replaces no input.

    Raises:
        GsanetError: *output* is an input, or a folder that contains one.
    """
    source = find_input(output)
    if source is not None:
        other_name = "" if str(source) == str(output) else f" ({source})"
        raise GsanetError(f"cannot replace {output}: it is an input of this command{other_name}. Choose another output")


def find_input(path: Path) -> Path | None:
    """The protected input that *path* is, by any of its names, or that the folder *path* contains."""
    path_id = _file_id(path)
    if path_id is None:
        return None
    with _lock:  # several threads may compute a cached value
        return next((inputs()[path_id] for inputs in list(_protected) if path_id in inputs()), None)


def _ids_of(paths: Iterable[str | os.PathLike[str]]) -> dict[FileId, Path]:
    """ID -> path of each input. The folders that contain an input have its path too."""
    found: dict[FileId, Path] = {}
    cached_id = cache(_file_id)  # most inputs share their folders
    for path in map(Path, paths):
        if (input_id := _file_id(path)) is None:
            continue
        found[input_id] = path
        # The folder before ".." does not contain the input.
        for folder in (*Path(os.path.normpath(path.absolute())).parents, *path.resolve().parents):
            if (folder_id := cached_id(folder)) is not None:
                found.setdefault(folder_id, path)
    return found


_protected: list[Callable[[], dict[FileId, Path]]] = []
_lock = threading.Lock()


def _file_id(path: Path) -> FileId | None:
    """ID of an existing file or folder, otherwise None."""
    try:
        status = path.stat()
    except OSError, ValueError:
        return None
    return status.st_dev, status.st_ino
