"""Locks between processes."""

import errno
import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

FOREVER = -1.0
"""Timeout that waits until the lock is free."""

_DELETED = b"deleted by gsanet"
"""Content of a lock file after its deletion. On NFS, only this tells a waiting process that the name is gone."""


@contextmanager
def hold_lock(file: Path, timeout: float = 0) -> Iterator[bool | None]:
    """Holds a lock during the ``with`` block. The system releases the lock of a killed process.

    Args:
        file: exists only for the lock, and is deleted afterwards. It must hold no data, because an SMB share denies
            access to a locked file.
        timeout: seconds to wait for another holder, which may be in this process.

    Yields:
        True if the block holds the lock, False if another holder has it. None if *file* cannot be locked: some network
        file systems have no locks, and a sticky folder protects the files of other users.
    """
    is_new = not os.path.lexists(file)
    with ExitStack() as stack:
        state: bool | None = True
        try:
            descriptor = _acquire(file, timeout, stack)
        except TimeoutError:
            state = False
        except OSError:
            state = None
            if is_new:
                stack.callback(_delete, file)
        else:
            stack.callback(_delete, file, descriptor)
            if is_new:
                with suppress(OSError):  # some network file systems have no modes
                    os.fchmod(descriptor, 0o666)  # lets other users of a shared folder test the lock
        yield state


def _acquire(file: Path, timeout: float, stack: ExitStack) -> int:
    """Locks the file that has this name now, until the *stack* closes. Returns its descriptor."""
    from filelock import FileLock

    descriptors: list[int] = []
    # A soft lock would outlast a killed process.
    lock = FileLock(file, timeout, thread_local=False, fallback_to_soft=False, on_acquired=descriptors.append)
    stack.callback(lock.release)
    while True:
        try:
            lock.acquire()
            if os.read(descriptors[-1], len(_DELETED)) != _DELETED:
                return descriptors[-1]
        except OSError as error:
            if error.errno != errno.ESTALE:  # another host has deleted the file
                raise
        lock.release()


def _delete(file: Path, descriptor: int | None = None) -> None:
    with suppress(OSError):  # Windows cannot delete an open file, so filelock deletes it there
        file.unlink()
        if descriptor is not None:
            os.write(descriptor, _DELETED)
