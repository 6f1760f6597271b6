"""Replaces an output folder atomically, and copies its other files."""

import errno
import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from uuid import uuid4

from gsanet.results.store.folder_names import OLD, PART, hidden_sibling, link_target
from gsanet.results.store.hard_links import link_or_copy
from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.utils.files import make_folder, move, open_error
from gsanet.utils.input_files import check_not_input
from gsanet.utils.sync import sync, sync_tree
from gsanet.video.inputs.file_kinds import SUMMARY

_DISK_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.ESTALE)
"""Errors of a write to an open file. They name no file."""


@contextmanager
def atomic_folder(folder: Path) -> Iterator[Path]:
    """Yields a hidden folder that replaces *folder* after the ``with`` block. If the block fails, it is deleted.

    A link stays, and the folder behind it is replaced. The new files are on the disk before they get their name.

    Raises:
        GsanetError: *folder* contains an input or cannot be written, or the block cannot open a file elsewhere.
            Other errors of the block, such as those of a user's callback, stay as they are.
    """
    check_not_input(folder)
    folder = link_target(folder)
    new = hidden_sibling(folder, PART)
    shutil.rmtree(new, ignore_errors=True)  # left by a killed run
    make_folder(new)
    try:
        yield new
        sync_tree(new)
        replace_folder(new, folder)
        sync(folder.parent)
    except OSError as error:
        if _is_write_error(error, new, folder):
            reason = error if error.filename else error.strerror
            raise RetryableError(f"cannot write {folder}: {reason}") from error
        if unreadable := open_error(error, folder):
            raise unreadable from error
        raise
    finally:
        shutil.rmtree(new, ignore_errors=True)


def _is_write_error(error: OSError, *folders: Path) -> bool:
    """Whether *error* is about one of the *folders*, or about the disk."""
    if not isinstance(error.filename, str | os.PathLike):
        return error.errno in _DISK_ERRORS
    return any(Path(error.filename).absolute().is_relative_to(folder.absolute()) for folder in folders)


def replace_folder(part: Path, folder: Path) -> None:
    """Renames *part* to *folder*. An existing folder is removed only after the rename succeeds.

    Windows renames no folder with an open file. The new results are then copied, if necessary to another name. Inside
    the working directory, only files are replaced. After a rename, the user's shell would show the old, empty folder.

    Raises:
        GsanetError: the existing folder cannot be replaced.
    """
    old = hidden_sibling(folder, OLD)
    shutil.rmtree(old, ignore_errors=True)
    try:
        if _holds_working_directory(folder):
            _replace_files(part, folder)
            return
        if folder.exists():
            move(folder, old)
        move(part, folder)
        shutil.rmtree(old, ignore_errors=True)
    except KeyboardInterrupt:
        undo_replacement(folder)
        raise
    except OSError as error:
        if folder.exists():
            new = folder.with_name(f"{folder.name}-{uuid4().hex[:6]}")
            copy_tree(part, new)
            reason = error.strerror or error
            raise GsanetError(f"cannot replace {folder} ({reason}): the new results are in {new}") from None
        copy_tree(part, folder)
        shutil.rmtree(old, ignore_errors=True)


def _holds_working_directory(folder: Path) -> bool:
    with suppress(OSError):  # the working directory was deleted
        return folder.resolve() in (Path.cwd(), *Path.cwd().parents)
    return False


def _replace_files(part: Path, folder: Path) -> None:
    """Replaces the files in *folder* by those in *part*, the summary last. Both have the same folders afterwards."""
    for source in sorted(part.iterdir(), key=lambda path: path.name == SUMMARY):
        target = folder / source.name
        if is_real_folder(source):
            if target.is_symlink():
                target.unlink()
            target.mkdir(exist_ok=True)
            _replace_files(source, target)
        elif not (source.is_symlink() or (target.exists() and target.samefile(source))):
            new = hidden_sibling(target, f".gsanet{PART}")
            new.unlink(missing_ok=True)
            link_or_copy(source, new)
            move(new, target)
    for path in [*folder.iterdir()]:
        if not os.path.lexists(part / path.name):
            shutil.rmtree(path) if is_real_folder(path) else path.unlink()


def is_real_folder(path: Path) -> bool:
    """Whether *path* is a folder, and no link to one."""
    return path.is_dir() and not path.is_symlink()


def copy_tree(source: Path, target: Path, ignore: Callable[[Path], bool] = lambda path: False) -> None:
    """Copies a folder, with its links and empty folders. Files that exist in *target* stay.

    The copies are hard links if the file system has them, so they take no space.

    Args:
        ignore: says which files to leave out, by their paths relative to *source*.
    """

    def copy(path: Path) -> None:
        old, new = source / path, target / path
        if is_real_folder(old) or (old.is_dir() and is_real_folder(new)):
            names = [child.name for child in old.iterdir()]
            for name in names:
                copy(path / name)
            if not names:
                new.mkdir(parents=True, exist_ok=True)
        elif not (os.path.lexists(new) or ignore(path)):
            new.parent.mkdir(parents=True, exist_ok=True)
            if old.is_symlink():
                new.symlink_to(old.readlink(), old.is_dir())
            else:
                link_or_copy(old, new)

    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
        copy(Path())


def undo_replacement(folder: Path) -> None:
    """Deletes the hidden folders beside *folder*. If it is missing, its old results return."""
    old = hidden_sibling(folder, OLD)
    if old.exists() and not folder.exists():
        old.rename(folder)  # the run was killed between two renames
    for leftover in (old, hidden_sibling(folder, PART)):
        shutil.rmtree(leftover, ignore_errors=True)
