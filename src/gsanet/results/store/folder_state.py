"""The state of a result folder: the size and the modification time of each file.

A lock excludes other commands, but no image editor. A comparison of two states shows what it has saved in between.
"""

import os
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path, PurePath

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import SUFFIXES

MASK_FOLDERS = ("masks", "ids", "probability")
"""The outputs from which all others are made."""

Stamp = tuple[int, int]
"""Size and modification time of a file. Hard links and renames keep both."""

FolderState = Mapping[str, Stamp]
"""By the path of the file inside the folder, with forward slashes."""


def stamp(file: Path) -> Stamp | None:
    """That of a *file* or a link; None if it does not exist."""
    try:
        status = file.lstat()
    except FileNotFoundError, NotADirectoryError:
        return None
    return status.st_size, status.st_mtime_ns


def list_files(folder: Path, prefix: str = "") -> dict[str, Stamp]:
    """All files and links in a *folder*, which may be missing. Their paths begin with the *prefix*."""
    files: dict[str, Stamp] = {}
    with suppress(FileNotFoundError, NotADirectoryError), os.scandir(folder) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                files |= list_files(Path(entry), f"{prefix}{entry.name}/")
            elif found := stamp(Path(entry)):
                files[prefix + entry.name] = found
    return files


def read_state(folder: Path) -> FolderState:
    """The state of a *folder*. It includes masks behind a link."""
    state = list_files(folder)
    for name in state.keys() & {*MASK_FOLDERS}:
        state |= list_files(folder / name, f"{name}/")
    return state


def changed_files(old: FolderState, new: FolderState) -> set[str]:
    """The paths of the files that were added, changed or deleted."""
    return {path for path, _ in old.items() ^ new.items()}


def is_mask(path: str) -> bool:
    """Whether a *path* of a state may be a mask, in any format that an image editor saves."""
    file = PurePath(path)
    return file.parent.name in MASK_FOLDERS and file.suffix.lower() in SUFFIXES and not file.name.startswith(".")


def refuse_changes(folder: Path, paths: Iterable[str]) -> None:
    """Raises a GsanetError if there are *paths* of files in a *folder* that have changed during the command."""
    if first := min(paths, default=None):
        raise GsanetError(f"{folder / first} has changed while the command ran, so nothing was written: repeat it")
