"""Time of the stages of a run, and of its threads, for ``gsanet bench``."""

import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import ClassVar

_switch: ContextVar[Callable[[str], str]] = ContextVar("switch", default=lambda stage: stage)
"""Starts the clock of a stage, and returns the stage before."""


class ThreadTimes:
    """Measures the CPU time of each thread that more cores cannot shorten, as a context manager.

    The time of a thread is known up to the end of its last :func:`timed` or :func:`parallel` block.
    """

    running: ClassVar[ThreadTimes | None] = None

    def __enter__(self) -> ThreadTimes:
        self._serial: dict[threading.Thread, float] = {}
        self._excluded = defaultdict(float, {threading.current_thread(): time.thread_time()})
        self._started, ThreadTimes.running = time.process_time(), self
        return self

    def record(self, excluded: float = 0) -> None:
        """Reads the clock of this thread. The last *excluded* seconds do not count."""
        thread = threading.current_thread()
        self._excluded[thread] += excluded
        self._serial[thread] = time.thread_time() - self._excluded[thread]

    def __exit__(self, *error: object) -> None:
        self.record()
        ThreadTimes.running = None
        self.serial_share = max(self._serial.values()) / (time.process_time() - self._started)
        """That of the busiest thread in the CPU time of the process."""


@contextmanager
def parallel() -> Iterator[None]:
    """Marks a block or a function whose work a library divides among the cores."""
    started = time.thread_time()
    yield
    if times := ThreadTimes.running:
        times.record(time.thread_time() - started)


@contextmanager
def timed(stage: str) -> Iterator[None]:
    """Counts the time of a block or a function for a *stage*, without that of other stages inside it."""
    outer = _switch.get()(stage)
    yield
    _switch.get()(outer)
    if times := ThreadTimes.running:
        times.record()


@contextmanager
def measure_stages(clock: Callable[[], float]) -> Iterator[defaultdict[str, float]]:
    """Yields the seconds of each stage in the block. The rest is the stage ``other``."""
    seconds, running, started = defaultdict[str, float](float), "other", clock()

    def switch(stage: str) -> str:
        nonlocal running, started
        seconds[running] += (now := clock()) - started
        before, running, started = running, stage, now
        return before

    try:
        with _switch.set(switch):
            yield seconds
    finally:
        switch("other")
