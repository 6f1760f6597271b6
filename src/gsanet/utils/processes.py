"""CPU count, signals and child processes. Does not import NumPy."""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from math import ceil
from multiprocessing import connection, parent_process
from pathlib import Path

from gsanet.utils.startup import SIGNALS, StopSignal, stop_signal

CONTROL_GROUPS = Path("/sys/fs/cgroup")
"""Files with the limits of a container."""

_CPU_LIMITS = (("cpu.max",), ("cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"))
"""CPU time per period and length of the period, in microseconds: one file in version 2 of control groups, two files in
version 1. ``max`` or -1 means no limit."""

_MEMORY_LIMITS = (
    ("memory.max", "memory.current", "memory.stat", "inactive_file"),
    ("memory/memory.limit_in_bytes", "memory/memory.usage_in_bytes", "memory/memory.stat", "total_inactive_file"),
)
"""Files with the limit, the used bytes and their kinds, and the name of the page cache there, in versions 2 and 1."""


def cpu_count() -> int:
    """Number of CPU cores that this process may use, within the limit of its container."""
    count = os.process_cpu_count() or 1
    for files in _CPU_LIMITS:
        with suppress(OSError, ValueError):  # no container, or one without a limit
            time, period = (int(number) for file in files for number in (CONTROL_GROUPS / file).read_text().split())
            if time > 0:
                count = min(count, ceil(time / period))
    return count


def free_memory() -> int:
    """Available memory in bytes, without swapping and within the limit of a container."""
    import psutil

    free = psutil.virtual_memory().available
    for limit, used, kinds, page_cache in _MEMORY_LIMITS:
        with suppress(OSError, ValueError, KeyError):  # no container, or one without a limit
            sizes = dict(line.split() for line in (CONTROL_GROUPS / kinds).read_text().splitlines())
            # The page cache counts as used memory, but the system frees it on demand.
            used_bytes = int((CONTROL_GROUPS / used).read_text()) - int(sizes[page_cache])
            free = min(free, int((CONTROL_GROUPS / limit).read_text()) - used_bytes)
    return free


def thread_count() -> int:
    """Number of compute threads: ``OMP_NUM_THREADS``, or else :func:`cpu_count`."""
    value = os.environ.get("OMP_NUM_THREADS", "").split(",")[0]
    return int(value) if value.isdecimal() and int(value) > 0 else cpu_count()


def exit_with_parent() -> None:
    """Ends this process without cleanup as soon as its parent process ends. Nothing reads its output any more."""
    parent = parent_process()

    def wait_and_exit() -> None:
        if parent is not None:
            connection.wait([parent.sentinel])
            os._exit(1)

    threading.Thread(target=wait_and_exit, daemon=True).start()


def exit_reason(code: int | None) -> str:
    """Exit code in words: ``was killed (SIGKILL): out of memory?``, ``ended by itself (exit code 3)``."""
    if code is None or code >= 0:
        return f"ended by itself (exit code {code})"
    try:
        name = signal.Signals(-code).name
    except ValueError:
        name = f"signal {-code}"
    return f"was killed ({name})" + (": out of memory?" if name == "SIGKILL" else "")


Progress = Callable[[int, int], None]
"""Called with the number of finished items and the total, from one thread at a time."""


@contextmanager
def handle_interrupts(finish: Callable[[], bool]) -> Iterator[StopSignal]:
    """Handles SIGINT and SIGTERM inside the ``with`` block. Schedulers and ``docker stop`` send SIGTERM.

    The first signal calls *finish*. If it returns False, and at the second signal, the block gets a
    ``KeyboardInterrupt``.

    Signals that the process was started to ignore (``nohup``, background jobs of a shell) stay ignored. Python can only
    set handlers in the main thread. In other threads, nothing changes.
    """
    if threading.current_thread() is not threading.main_thread():
        yield StopSignal()
        return
    stop_signal.code, stop_signal.is_done, stop_signal.finish = 0, False, finish
    previous_handlers = {}
    for number in SIGNALS:
        if signal.getsignal(number) != signal.SIG_IGN:
            previous_handlers[number] = signal.signal(number, stop_signal)
    try:
        yield stop_signal
    finally:
        stop_signal.finish = None
        for number, previous_handler in previous_handlers.items():
            signal.signal(number, previous_handler)
