"""Gives a folder the files of another one. After a failure or a kill, its old files return."""

import json
import os
import shutil
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from uuid import uuid4

from gsanet.results.store.folder_names import OLD, PART, hidden_sibling
from gsanet.results.store.folder_state import FolderState, changed_files, list_files, read_state, stamp
from gsanet.results.store.hard_links import link_or_copy
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, move

_INCOMING = ".gsanet-incoming.json"
"""File in the folder of old files while they are exchanged one by one. It has the state of the new files."""

Check = Callable[[Path, FolderState], object]
"""Gets the present place of the old files, and their state. An exception cancels the replacement."""


def replace_folder(part: Path, folder: Path, check: Check = lambda present, state: None) -> None:
    """Renames *part* to *folder*. An existing folder is removed only after the rename succeeds.

    The *check* runs when the old files have left their place, so no later change to them is lost.

    Windows renames no folder with an open file. The new results are then copied, if necessary to another name. Inside
    the working directory, only files are replaced. After a rename, the user's shell would show the old, empty folder.

    Raises:
        GsanetError: the existing folder cannot be replaced.
    """
    old = hidden_sibling(folder, OLD)
    shutil.rmtree(old, ignore_errors=True)
    try:
        if _holds_working_directory(folder):
            _exchange_files(part, folder, old, check)
        else:
            if folder.exists():
                move(folder, old)
                check(old, read_state(old))
            move(part, folder)
    except BaseException as error:
        _restore(folder)
        if not isinstance(error, OSError):
            raise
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


def _exchange_files(part: Path, folder: Path, old: Path, check: Check) -> None:
    """Moves the files in which *folder* differs from *part* to *old*, and then moves those of *part* in."""
    check(folder, checked := read_state(folder))
    present, new = list_files(folder), list_files(part)
    different = changed_files(present, new) - {path for path in present if _is_same_file(folder / path, part / path)}
    outgoing, incoming = different & present.keys(), {path: new[path] for path in different & new.keys()}
    with atomic_write(old / _INCOMING, parents=True, durable=True) as file:
        file.write_text(json.dumps(incoming), "utf-8")
    for path in sorted(outgoing):
        _move_file(folder / path, old / path)
    check(folder, {**checked, **{path: found for path in outgoing if (found := stamp(old / path))}})
    for path in sorted(incoming):
        _move_file(part / path, folder / path)
    (old / _INCOMING).unlink()
    _remove_emptied(folder, outgoing, part)


def _remove_emptied(folder: Path, moved: Iterable[str], model: Path) -> None:
    """Removes the empty folders that the *moved* files have left in *folder*, unless the *model* has them, too."""
    for parent in sorted({parent for path in moved for parent in Path(path).parents}, reverse=True):
        if not is_real_folder(model / parent):
            with suppress(OSError):
                (folder / parent).rmdir()


def _is_same_file(file: Path, other: Path) -> bool:
    return os.path.lexists(other) and os.path.samestat(file.lstat(), other.lstat())


def _move_file(source: Path, target: Path) -> None:
    """Moves a file, unless the *target* exists. The user has then just saved it."""
    if not os.path.lexists(target):
        target.parent.mkdir(parents=True, exist_ok=True)
        move(source, target)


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


def is_being_replaced(folder: Path) -> bool:
    """Whether a replacement of *folder* is running, or was killed. The folder may then lack files, or be missing."""
    old = hidden_sibling(folder, OLD)
    return (old / _INCOMING).exists() or (old.is_dir() and not folder.exists())


def undo_replacement(folder: Path) -> None:
    """Deletes the hidden folders beside *folder*. If their replacement is unfinished, the old results return."""
    _restore(folder)
    shutil.rmtree(hidden_sibling(folder, PART), ignore_errors=True)


def _restore(folder: Path) -> None:
    """Takes back an unfinished replacement. Files that the user has saved since then stay."""
    old, part = hidden_sibling(folder, OLD), hidden_sibling(folder, PART)
    if (old / _INCOMING).exists():
        incoming = json.loads((old / _INCOMING).read_bytes())
        for path, written in incoming.items():
            if stamp(folder / path) == tuple(written):
                _move_file(folder / path, part / path)
        _remove_emptied(folder, incoming, old)
        for path in list_files(old).keys() - {_INCOMING}:
            _move_file(old / path, folder / path)
    elif old.exists() and not folder.exists():
        move(old, folder)
    shutil.rmtree(old, ignore_errors=True)
