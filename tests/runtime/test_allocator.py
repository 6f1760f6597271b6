import platform
import subprocess
import sys
from pathlib import Path

import pytest

from gsanet.runtime.allocator import give_back_freed_memory

pytestmark = pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="needs glibc's allocator")


def _megabytes():
    """Resident memory of this process."""
    pages = int(Path("/proc/self/statm").read_text().split()[1])
    return pages * 4096 / 1e6


def test_freed_memory_returns_to_the_system():
    give_back_freed_memory()
    blocks = [bytes(60_000) for _ in range(3000)]
    before = _megabytes()
    last_block = blocks[-1:]  # the heap cannot shrink below this block by itself
    del blocks
    give_back_freed_memory()
    assert _megabytes() < before - 120, "of 180 MB freed"
    assert len(last_block[0]) == 60_000


_THREADS = """
import sys, threading
from gsanet.runtime.allocator import share_freed_memory
if sys.argv[1] != "apart":
    share_freed_memory()
leave = threading.Event()
def work(done):
    blocks = [b"x" * (60_000 + i) for i in range(500)]
    kept = blocks[-1:]  # the arena cannot shrink below this block
    del blocks
    done.set()
    leave.wait()
threads = []
for _ in range(8):  # they work in turn, and all stay alive until the end
    done = threading.Event()
    threads.append(threading.Thread(target=work, args=(done,)))
    threads[-1].start()
    done.wait()
print(int(open("/proc/self/statm").read().split()[1]) * 4096 / 1e6)
leave.set()
"""


@pytest.mark.process
def test_threads_share_freed_memory():
    def megabytes(mode):
        command = [sys.executable, "-c", _THREADS, mode]
        return float(subprocess.run(command, capture_output=True, text=True, check=True).stdout)

    assert megabytes("shared") < megabytes("apart") - 100, "of 240 MB, 30 in each thread"
