"""Locks between processes."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

FOREVER = -1.0
"""Timeout that waits until the lock is free."""


@contextmanager
def hold_lock(file: Path, timeout: float = 0) -> Iterator[bool | None]:
    """Holds a lock during the ``with`` block. The system releases the lock of a killed process.

    Args:
        file: exists only for the lock, and is deleted afterwards. It must hold no data, because an SMB share denies
            access to a locked file.
        timeout: seconds to wait for another holder, which may be in this process.

    Yields:
        True if the block holds the lock, False if another holder has it. None if *file* cannot be locked: some network
        file systems have no locks.
    """
    from filelock import FileLock, Timeout

    # The mode lets other users of a shared folder test the lock. A soft lock would outlast a killed process.
    lock = FileLock(file, timeout, mode=0o666, thread_local=False, fallback_to_soft=False)
    is_new = not os.path.lexists(file)
    state: bool | None = True
    try:
        lock.acquire()
    except Timeout:
        state = False
    except OSError:
        state = None
    try:
        yield state
    finally:
        if state or (state is None and is_new):
            with suppress(OSError):  # Windows cannot delete an open file, so filelock deletes it there
                file.unlink()
        lock.release()
