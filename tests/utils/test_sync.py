"""Flushing on macOS, whose ``fsync`` leaves the data in the cache of the drive."""

import errno
import os
import sys
from types import SimpleNamespace

import pytest

from gsanet.utils.sync import sync, sync_tree

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="folders cannot be opened there")


@pytest.fixture
def macos(monkeypatch):
    """Records the ``calls``. ``F_FULLFSYNC`` raises the ``error``, if there is one."""
    system = SimpleNamespace(calls=[], error=None)

    def fcntl(descriptor, command):
        system.calls.append(command)
        if system.error:
            raise OSError(system.error, os.strerror(system.error))

    monkeypatch.setattr("gsanet.utils.sync.sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr("gsanet.utils.sync.fcntl", SimpleNamespace(fcntl=fcntl, F_FULLFSYNC="full"))
    monkeypatch.setattr(os, "fsync", lambda descriptor: system.calls.append("fsync"))
    return system


def test_the_drive_is_flushed_once_after_all_files(macos, tmp_path):
    for name in "ab":
        (tmp_path / name).touch()
    sync_tree(tmp_path)
    assert macos.calls == ["fsync", "fsync", "fsync", "full"]


def test_only_a_failing_disk_is_an_error(macos, tmp_path):
    macos.error = errno.ENOTSUP
    sync(tmp_path)
    assert macos.calls == ["fsync", "full"]
    macos.error = errno.EIO
    with pytest.raises(OSError, match="Input/output"):
        sync(tmp_path)
