"""Locks exclude each other, and leave no files."""

import time
from concurrent.futures import ThreadPoolExecutor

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
