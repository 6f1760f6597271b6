"""Output folders: names, locks and atomic replacement."""

import errno
import hashlib
import json
import os
import shutil
import socket
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from itertools import product
from pathlib import Path
from typing import Any
from unicodedata import normalize
from uuid import uuid4

from gsanet.results.store.hard_links import link_or_copy
from gsanet.results.store.output_paths import is_output
from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.utils.files import make_folder, move, open_error
from gsanet.utils.input_files import check_not_input
from gsanet.utils.locks import FOREVER, hold_lock
from gsanet.utils.sync import sync, sync_tree
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.file_kinds import SUMMARY

PART, OLD = ".part", ".old"
"""Suffixes of hidden folders: new results, and the results that they replace."""

_CLAIM = ".gsanet-{}.run"
"""File with the names that a run writes in this folder. The run locks the file with the suffix ``.lock`` beside it."""

_MUTEX = ".gsanet-claims.lock"
"""File that a run locks while it checks the claims of others and writes its own."""

_DISK_ERRORS = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EIO, errno.ESTALE)
"""Errors of a write to an open file. They name no file."""


@contextmanager
def lock_folders(folders: Iterable[Path]) -> Iterator[None]:
    """Locks output folders, by a file beside them that claims their names for this run.

    Creates their parents, and removes the leftovers of killed runs.

    Raises:
        GsanetError: another run is writing one of the folders, a parent cannot be created, or a folder of the user has
            the name of a hidden one.
    """
    names: dict[Path, list[str]] = {}
    for folder in map(_link_target, folders):
        names.setdefault(folder.parent, []).append(folder.name)
    with ExitStack() as stack:
        for parent in names:
            stack.enter_context(_lock_names(parent, folders=names[parent]))
        yield


def lock_output_file(file: Path) -> AbstractContextManager[None]:
    """As :func:`lock_folders`, for a *file*. It needs no hidden folders, so those with its name belong to the user."""
    file = _link_target(file)
    return _lock_names(file.parent, files=[file.name])


def _link_target(folder: Path) -> Path:
    """The folder that a symbolic link or a junction leads to. Any other folder keeps its path."""
    target = folder.resolve()
    return folder if target == folder.parent.resolve() / folder.name else target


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


@contextmanager
def atomic_folder(folder: Path) -> Iterator[Path]:
    """Yields a hidden folder that replaces *folder* after the ``with`` block. If the block fails, it is deleted.

    A link stays, and the folder behind it is replaced. The new files are on the disk before they get their name.

    Raises:
        GsanetError: *folder* contains an input or cannot be written, or the block cannot open a file elsewhere.
            Other errors of the block, such as those of a user's callback, stay as they are.
    """
    check_not_input(folder)
    folder = _link_target(folder)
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
        _remove_leftovers(folder)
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
        if _is_real_folder(source):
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
            shutil.rmtree(path) if _is_real_folder(path) else path.unlink()


def _is_real_folder(path: Path) -> bool:
    return path.is_dir() and not path.is_symlink()


def copy_tree(source: Path, target: Path, ignore: Callable[[Path], bool] = lambda path: False) -> None:
    """Copies a folder, with its links and empty folders. Files that exist in *target* stay.

    The copies are hard links if the file system has them, so they take no space.

    Args:
        ignore: says which files to leave out, by their paths relative to *source*.
    """

    def copy(path: Path) -> None:
        old, new = source / path, target / path
        if _is_real_folder(old) or (old.is_dir() and _is_real_folder(new)):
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


def _check_claim(claim: Path, names: Sequence[str]) -> None:
    """Removes the leftovers of a killed run. Raises an error if a running one writes any of *names*."""
    parent = claim.parent
    try:
        owner = json.loads(claim.read_text(encoding="utf-8"))
    except (OSError, ValueError):
        owner = {}
    folders = [name for name in owner.get("folders", ()) if Path(name).name == name]
    if not _is_running(claim, owner):
        for name in folders:
            _remove_leftovers(parent / name)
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
    files = (path.relative_to(folder) for path in folder.rglob("*") if not _is_real_folder(path))
    are_outputs = all(file.name != SUMMARY and (is_output(file) or file.match(f".*{PART}")) for file in files)
    return are_outputs and not folder.is_symlink()


def _remove_leftovers(folder: Path) -> None:
    old = hidden_sibling(folder, OLD)
    if old.exists() and not folder.exists():
        old.rename(folder)  # the run was killed between two renames
    for leftover in (old, hidden_sibling(folder, PART)):
        shutil.rmtree(leftover, ignore_errors=True)


def _is_running(claim: Path, owner: Mapping[str, Any]) -> bool:
    """Whether the run of a *claim* still holds its lock. On a file system without locks, its process ID decides.

    A process on another host then counts as running.
    """
    import psutil

    with hold_lock(claim.with_suffix(".lock")) as is_free:
        if is_free is not None:
            return not is_free
    return bool(owner) and (owner.get("host") != socket.gethostname() or psutil.pid_exists(owner["process"]))


_MAX_NAME_BYTES = 240
"""Maximum bytes of a folder name. File systems allow 255, and hidden folders add a dot and a suffix."""


def unique_folder_names(
    clips: Sequence[ClipSpec], has_results: Callable[[ClipSpec, str], bool] | None = None
) -> list[str]:
    """Unique names for the output folders of *clips*, in the same order.

    A clip with a unique name keeps it. Clips with the same name get the shortest addition that makes all of them
    unique. This is the suffix for clips in one folder (``clip-mp4``, ``clip-mov``), otherwise the parent folders
    (``a-clip``, ``b-clip``). The names do not depend on the order of the clips.

    Args:
        has_results: says whether a clip has results of a name. It then keeps that name if the batch has grown.
    """
    groups: dict[str, list[int]] = {}
    for i, clip in enumerate(clips):
        groups.setdefault(_folded(clip.name), []).append(i)
    names = [clip.name for clip in clips]
    earlier: dict[str, int] = {}
    for group in groups.values():
        if len(group) > 1:
            for i, name in zip(group, _distinct_names([clips[i] for i in group]), strict=True):
                names[i] = name
                if has_results is not None:
                    free = (other for other in (name, *_possible_names(clips[i])) if _folded(other) not in earlier)
                    if known := next((other for other in free if has_results(clips[i], shorten_name(other))), None):
                        names[i], earlier[_folded(known)] = known, i
    taken: set[str] = set()
    for i, name in enumerate(names):
        if _folded(name) in taken or earlier.get(_folded(name), i) != i:
            names[i] = f"{name}-{_short_hash(clips[i])}"
        taken.add(_folded(names[i]))
    return [shorten_name(name) for name in names]


def _folded(name: str) -> str:
    """Key of a name on file systems that ignore letter case and the Unicode form, as those of macOS do."""
    return normalize("NFD", normalize("NFD", name).casefold())


def hidden_sibling(folder: Path, ending: str) -> Path:
    """Absolute path of a hidden folder beside *folder*. FFmpeg reads a relative path with a colon as a URL."""
    absolute = folder.absolute()
    return absolute.with_name(f".{shorten_name(absolute.name)}{ending}")


def journal_path(folder: Path) -> Path:
    """Path of the journal of an output *folder*. The lock of the folder covers it."""
    return hidden_sibling(_link_target(folder), ".resume")


def shorten_name(name: str) -> str:
    """Shortens a name that has too many bytes: its beginning, and a hash of the full name."""
    data = os.fsencode(name)
    if len(data) <= _MAX_NAME_BYTES:
        return name
    return f"{data[: _MAX_NAME_BYTES - 9].decode(errors='ignore')}~{hashlib.sha256(data).hexdigest()[:8]}"


def _distinct_names(clips: Sequence[ClipSpec]) -> list[str]:
    in_one_folder = len({clip.parent_names for clip in clips}) == 1
    depths = [0] if in_one_folder else range(1, 1 + max(len(clip.parent_names) for clip in clips))
    for depth, with_suffix in product(depths, (False, True)):
        names = [_long_name(clip, depth, with_suffix) for clip in clips]
        if len({_folded(name) for name in names}) == len(names):
            return names
    return [f"{clip.name}-{_short_hash(clip)}" for clip in clips]


def _possible_names(clip: ClipSpec) -> list[str]:
    return [_long_name(clip, *way) for way in product(range(len(clip.parent_names) + 1), (False, True))]


def _long_name(clip: ClipSpec, depth: int, with_suffix: bool) -> str:
    parents = [part.strip("/\\:") for part in clip.parent_names[-depth:]] if depth else []
    ending = [clip.suffix.lstrip(".")] if with_suffix else []
    return "-".join(part for part in (*parents, clip.name, *ending) if part)


def _short_hash(clip: ClipSpec) -> str:
    """Short hash of a clip. It does not depend on the other clips of the call."""
    return hashlib.sha256(os.fsencode("/".join((*clip.parent_names, clip.display_name, clip.address)))).hexdigest()[:6]
