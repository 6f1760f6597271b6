"""Locks exclude each other, and leave no files."""

import errno
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from unittest.mock import Mock

import pytest

from gsanet.utils.files import atomic_write, remove_leftovers
from gsanet.utils.locks import FOREVER, hold_lock


def test_a_lock_has_one_holder(tmp_path):
    with hold_lock(tmp_path / "lock") as first:
        for timeout in (0, 0.01):  # a failed attempt leaves the lock in place
            with hold_lock(tmp_path / "lock", timeout) as second:
                assert (first, second) == (True, False)
    assert not any(tmp_path.iterdir())


def test_waiting_holders_take_turns(tmp_path):
    holders = []

    def count_holders(number):
        with hold_lock(tmp_path / "lock", FOREVER):
            holders.append(number)
            time.sleep(0.002)
            count = len(holders)
            holders.remove(number)
        return count

    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(count_holders, range(40))) == {1}
    assert not any(tmp_path.iterdir())


def test_a_file_system_without_locks_blocks_nothing(tmp_path, without_locks):
    with hold_lock(tmp_path / "lock", FOREVER) as first, hold_lock(tmp_path / "lock", FOREVER) as second:
        assert first is None and second is None
    assert not any(tmp_path.iterdir())


def test_a_lock_holds_where_chmod_fails(tmp_path, monkeypatch):
    """As on an SMB share that GNOME has mounted."""
    monkeypatch.setattr(os, "fchmod", Mock(side_effect=OSError(errno.ENOTSUP, "Operation not supported")))
    with hold_lock(tmp_path / "lock") as first, hold_lock(tmp_path / "lock") as second:
        assert (first, second) == (True, False)
    with atomic_write(tmp_path / "a.png") as file:
        remove_leftovers(tmp_path)
        assert file.exists()


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such modes")
def test_other_users_can_test_a_lock(tmp_path):
    with hold_lock(tmp_path / "lock"):
        assert (tmp_path / "lock").stat().st_mode & 0o777 == 0o666


@pytest.mark.parametrize("is_stale", [False, True], ids=["renamed", "stale"])
def test_a_file_that_another_host_has_deleted_is_no_lock(tmp_path, monkeypatch, is_stale):
    """NFS renames a deleted file while its host has it open. Afterwards, the handles of other hosts are stale."""
    fcntl, file = pytest.importorskip("fcntl"), tmp_path / "lock"
    flock, first = fcntl.flock, ExitStack()

    def flock_after_the_first_has_ended(descriptor, operation):
        monkeypatch.setattr(fcntl, "flock", flock)
        first.close()
        if is_stale:
            raise OSError(errno.ESTALE, "Stale file handle")
        flock(descriptor, operation)

    monkeypatch.setattr(Path, "unlink", lambda path: path.rename(tmp_path / ".nfs0001"))
    assert first.enter_context(hold_lock(file))
    monkeypatch.setattr(fcntl, "flock", flock_after_the_first_has_ended)
    with hold_lock(file, 60) as second, hold_lock(file) as third:
        assert (second, third) == (True, False)
