"""Settings of glibc's allocator: reuse freed memory, or return it to the kernel."""

import ctypes
import sys
from collections.abc import Callable

_M_TRIM_THRESHOLD, _M_TOP_PAD, _M_MMAP_THRESHOLD, _M_ARENA_MAX = -1, -2, -3, -8

_ARENAS = 2
"""Number of arenas that all threads share. With one, all threads wait for the same lock.

Peak memory at 854×480 with overlay: 500 MiB with glibc's default, 432 with two arenas, 414 with one.
"""


def keep_freed_memory() -> None:
    """Makes glibc reuse large blocks instead of returning them to the kernel.

    Each step of a network allocates the same few hundred megabytes. By default, the kernel maps and clears new pages
    each time, which takes a fifth of a training step on a CPU. Without glibc, nothing changes.
    """
    if (mallopt := _glibc("mallopt")) and mallopt(_M_MMAP_THRESHOLD, 1 << 30):
        mallopt(_M_TRIM_THRESHOLD, (1 << 31) - 1)
        mallopt(_M_TOP_PAD, 1 << 28)


def share_freed_memory() -> None:
    """Limits the number of glibc's arenas, to save a sixth of the peak memory.

    By default nearly every thread has its own arena, and no other thread can reuse memory freed there. Frames pass from
    thread to thread, so each arena grows to its own peak. Threads that already have an arena keep it.
    """
    if mallopt := _glibc("mallopt"):
        mallopt(_M_ARENA_MAX, _ARENAS)


def give_back_freed_memory() -> None:
    """Returns freed memory to the kernel, including gaps between used blocks.

    glibc does not do this by itself. The original weights, which are freed after fusing, would stay in the process.
    """
    if malloc_trim := _glibc("malloc_trim"):
        malloc_trim(0)


def _glibc(name: str) -> Callable[..., int] | None:
    """Function of glibc. None on systems with another library."""
    try:
        return getattr(ctypes.CDLL(None), name) if sys.platform.startswith("linux") else None
    except OSError, AttributeError:
        return None
