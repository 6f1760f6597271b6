"""Temporary folders. The next process deletes those of a killed one."""

import os
import shutil
import tempfile
from contextlib import ExitStack
from pathlib import Path

from gsanet.utils.locks import hold_lock

_LOCK = ".gsanet-lock"

_MARKER = ".gsanet-temporary"
"""File that identifies a temporary folder. It is created after the lock is taken."""


class TempFolder:
    """Temporary folder that only this user can access. It is locked while this process runs.

    Args:
        purpose: part of the name. Unlocked folders with the same purpose are deleted.
        parent: folder that contains it; the system's folder for temporary files if None.

    Attributes:
        path: path of the folder.

    Raises:
        OSError: the folder cannot be created.
    """

    def __init__(self, purpose: str, parent: Path | None = None) -> None:
        parent, prefix = parent or Path(tempfile.gettempdir()), f"gsanet-{purpose}-"
        for folder in parent.glob(f"{prefix}*"):
            if os.access(folder / _MARKER, os.W_OK):
                with hold_lock(folder / _LOCK) as is_abandoned:
                    pass  # Windows cannot delete the folder while its lock is open
                if is_abandoned:
                    shutil.rmtree(folder, ignore_errors=True)
        self.path = Path(tempfile.mkdtemp(prefix=prefix, dir=parent))
        self._lock = ExitStack()
        self._lock.enter_context(hold_lock(self.path / _LOCK))
        (self.path / _MARKER).touch()

    def close(self) -> None:
        """Deletes the folder."""
        self._lock.close()
        shutil.rmtree(self.path, ignore_errors=True)
