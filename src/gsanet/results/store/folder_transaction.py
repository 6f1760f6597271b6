"""Changes a locked result folder in one transaction. The folder gets all new files, or it stays as it was."""

import os
import shutil
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path, PurePath

from gsanet.results.store.folder_names import PART, hidden_sibling, link_target
from gsanet.results.store.folder_replacement import copy_tree, replace_folder
from gsanet.results.store.folder_state import FolderState, changed_files, is_mask, read_state, refuse_changes
from gsanet.results.store.output_paths import is_output
from gsanet.utils.errors import RetryableError
from gsanet.utils.files import DISK_ERRORS, make_folder, open_error
from gsanet.utils.input_files import check_not_input
from gsanet.utils.startup import SIGNALS
from gsanet.utils.sync import sync, sync_tree

OnCommit = Callable[[], object]
"""Called as soon as a folder has its new files. A signal takes effect before the replacement, or after this call."""


@contextmanager
def folder_transaction(
    folder: Path,
    state: FolderState,
    is_outdated: Callable[[Path], bool] = lambda path: False,
    on_commit: OnCommit | None = None,
) -> Iterator[Path]:
    """Yields a hidden folder whose files replace those of *folder* after the ``with`` block, unless it fails.

    All other files stay. A link stays, and the folder behind it is replaced. The new files are on the disk before they
    get their name.

    Args:
        state: of *folder*, from before the command has read any of its files.
        is_outdated: says which files to delete, by their paths inside *folder*.

    Raises:
        GsanetError: a mask or another output was saved since that *state*, *folder* contains an input or cannot be
            written, or the block cannot open a file elsewhere. Other errors of the block, such as those of a user's
            callback, stay as they are.
    """
    check_not_input(folder)
    folder = link_target(folder)
    new = hidden_sibling(folder, PART)
    shutil.rmtree(new, ignore_errors=True)  # left by a killed run
    make_folder(new)
    try:
        yield new
        written = read_state(new)
        copy_tree(folder, new, is_outdated)
        sync_tree(new)

        def take_changes(present: Path, now: FolderState) -> None:
            changed = changed_files(state, now)
            refuse_changes(folder, filter(_is_result, changed & now.keys()))
            if others := changed - written.keys():  # such as notes of the user
                for path in others:
                    (new / path).unlink(missing_ok=True)
                copy_tree(present, new, is_outdated)

        with _deferred_signals():
            replace_folder(new, folder, take_changes)
            sync(folder.parent)
            if on_commit is not None:
                on_commit()
    except OSError as error:
        if _is_write_error(error, new, folder):
            reason = error if error.filename else error.strerror
            raise RetryableError(f"cannot write {folder}: {reason}") from error
        if unreadable := open_error(error, folder):
            raise unreadable from error
        raise
    finally:
        shutil.rmtree(new, ignore_errors=True)


def _is_result(path: str) -> bool:
    return is_mask(path) or is_output(PurePath(path))


@contextmanager
def _deferred_signals() -> Iterator[None]:
    """Delays Ctrl-C and SIGTERM until the end of the block. They never interrupt other threads than the main one."""
    with ExitStack() as stack:
        arrived = stack.enter_context(ExitStack())
        if threading.current_thread() is threading.main_thread():
            for number in filter(lambda number: signal.getsignal(number) is not None, SIGNALS):  # None: set by C code
                previous = signal.signal(number, lambda number, _: arrived.callback(signal.raise_signal, number))
                stack.callback(signal.signal, number, previous)
        yield


def _is_write_error(error: OSError, *folders: Path) -> bool:
    """Whether *error* is about one of the *folders*, or about the disk."""
    if not isinstance(error.filename, str | os.PathLike):
        return error.errno in DISK_ERRORS
    return any(Path(error.filename).absolute().is_relative_to(folder.absolute()) for folder in folders)
