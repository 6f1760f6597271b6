"""Keeps two runs from writing the same output, and removes the leftovers of killed runs."""

import json
import os
import socket
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any
from uuid import uuid4

from gsanet.results.store.folder_names import OLD, PART, hidden_sibling, link_target
from gsanet.results.store.folder_replacement import is_being_replaced, is_real_folder, undo_replacement
from gsanet.results.store.output_paths import is_output
from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.utils.locks import FOREVER, hold_lock
from gsanet.video.inputs.file_kinds import SUMMARY

_CLAIM = ".gsanet-{}.run"
"""File with the names that a run writes in this folder. The run locks the file with the suffix ``.lock`` beside it."""

_MUTEX = ".gsanet-claims.lock"
"""File that a run locks while it checks the claims of others and writes its own."""


@contextmanager
def lock_folders(folders: Iterable[Path]) -> Iterator[None]:
    """Locks output folders, by a file beside them that claims their names for this run.

    Creates their parents, and removes the leftovers of killed runs.

    Raises:
        GsanetError: another run is writing one of the folders, a parent cannot be created, or a folder of the user has
            the name of a hidden one.
    """
    names: dict[Path, list[str]] = {}
    for folder in map(link_target, folders):
        names.setdefault(folder.parent, []).append(folder.name)
    with ExitStack() as stack:
        for parent in names:
            stack.enter_context(_lock_names(parent, folders=names[parent]))
        yield


def recover_folder(folder: Path) -> None:
    """Restores a *folder* whose run was killed during the replacement. Any command calls this before it reads one.

    Raises:
        GsanetError: as for :func:`lock_folders`.
    """
    if is_being_replaced(link_target(folder)):
        with lock_folders([folder]):
            pass


def lock_output_file(file: Path) -> AbstractContextManager[None]:
    """As :func:`lock_folders`, for a *file*. It needs no hidden folders, so those with its name belong to the user."""
    file = link_target(file)
    return _lock_names(file.parent, files=[file.name])


@contextmanager
def _lock_names(parent: Path, *, folders: Sequence[str] = (), files: Sequence[str] = ()) -> Iterator[None]:
    claim = parent / _CLAIM.format(uuid4().hex[:12])
    with ExitStack() as stack:
        if not parent.exists():
            stack.callback(_try_to_remove, parent.rmdir)  # only removes an empty folder
        try:
            parent.mkdir(parents=True, exist_ok=True)
            with hold_lock(parent / _MUTEX, FOREVER):
                for other in sorted(parent.glob(_CLAIM.format("[0-9a-f]" * 12))):
                    _check_claim(other, [*folders, *files])
                for name in folders:
                    _check_hidden_names(parent / name)
                stack.enter_context(hold_lock(claim.with_suffix(".lock")))
                stack.callback(_try_to_remove, claim.unlink)
                owner = {"process": os.getpid(), "host": socket.gethostname()}
                claim.write_text(json.dumps({**owner, "folders": folders, "files": files}), "utf-8")
        except OSError as error:
            raise RetryableError(f"cannot make the folder {parent}: {error.strerror or error}") from None
        yield


def _try_to_remove(remove: Callable[[], None]) -> None:
    with suppress(OSError):
        remove()


def _check_claim(claim: Path, names: Sequence[str]) -> None:
    """Removes the leftovers of a killed run. Raises an error if a running one writes any of *names*."""
    parent = claim.parent
    try:
        owner = json.loads(claim.read_text(encoding="utf-8"))
    except OSError, ValueError:
        owner = {}
    folders = [name for name in owner.get("folders", ()) if Path(name).name == name]
    if not _is_running(claim, owner):
        for name in folders:
            undo_replacement(parent / name)
        for file in (claim, claim.with_suffix(".lock")):
            file.unlink(missing_ok=True)
        return
    if conflicts := [name for name in names if name in (*folders, *owner.get("files", ()))]:
        raise RetryableError(
            f"another run (process {owner.get('process')} on {owner.get('host')}) is writing "
            f"{parent / conflicts[0]}: wait for it, or write to another folder"
        )


def _check_hidden_names(folder: Path) -> None:
    """Checks that the hidden names beside *folder* are free. A claim then shows that such folders are its run's.

    A second Ctrl-C can leave new outputs without a claim. They have no summary yet.
    """
    for ending in (OLD, PART):
        hidden = hidden_sibling(folder, ending)
        if hidden.is_dir() and not (ending == PART and _has_only_unfinished_outputs(hidden)):
            raise GsanetError(f"cannot write {folder}: the folder {hidden.name} beside it is in the way, so rename it")


def _has_only_unfinished_outputs(folder: Path) -> bool:
    files = (path.relative_to(folder) for path in folder.rglob("*") if not is_real_folder(path))
    are_outputs = all(file.name != SUMMARY and (is_output(file) or file.match(f".*{PART}")) for file in files)
    return are_outputs and not folder.is_symlink()


def _is_running(claim: Path, owner: Mapping[str, Any]) -> bool:
    """Whether the run of a *claim* still holds its lock. On a file system without locks, its process ID decides.

    A process on another host then counts as running.
    """
    import psutil

    with hold_lock(claim.with_suffix(".lock")) as is_free:
        if is_free is not None:
            return not is_free
    return bool(owner) and (owner.get("host") != socket.gethostname() or psutil.pid_exists(owner["process"]))
