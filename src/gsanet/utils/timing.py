"""Time of the stages of a run in one thread, for ``gsanet bench``."""

from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_switch: ContextVar[Callable[[str], str]] = ContextVar("switch", default=lambda stage: stage)
"""Starts the clock of a stage, and returns the stage before."""


@contextmanager
def timed(stage: str) -> Iterator[None]:
    """Counts the time of a block or a function for a *stage*, without that of other stages inside it."""
    outer = _switch.get()(stage)
    yield
    _switch.get()(outer)


@contextmanager
def measure_stages(clock: Callable[[], float]) -> Iterator[defaultdict[str, float]]:
    """Yields the seconds of each stage in the block. The rest is the stage ``other``."""
    seconds, running, started = defaultdict[str, float](float), "other", clock()

    def switch(stage: str) -> str:
        nonlocal running, started
        seconds[running] += (now := clock()) - started
        before, running, started = running, stage, now
        return before

    token = _switch.set(switch)
    try:
        yield seconds
    finally:
        switch("other")
        _switch.reset(token)
