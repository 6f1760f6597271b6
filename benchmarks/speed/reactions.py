"""How soon a run reports its progress, and how soon it ends when it is cancelled."""

import os
import signal
import time
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from math import nan
from pathlib import Path
from typing import NamedTuple

from benchmarks.speed.interfaces import open_segmenter
from benchmarks.speed.processes import GSANET, cpu_seconds_of, running
from gsanet import Segmenter, segment_to_file


class Delay(NamedTuple):
    """A time on both clocks."""

    seconds: float
    cpu_seconds: float

    @classmethod
    def now(cls) -> Delay:
        """The clocks of this process."""
        return cls(time.perf_counter(), time.process_time())

    def until(self, later: Delay) -> Delay:
        """The time from this moment to a *later* one."""
        return Delay(later.seconds - self.seconds, later.cpu_seconds - self.cpu_seconds)


class _CancelledError(Exception):
    """Of the progress callback."""


def reactions(clip: Path, scratch: Path) -> Iterator[tuple[str, Delay]]:
    """The name and the delay of each reaction."""
    segmenter, out = open_segmenter(clip), scratch / "a.webm"
    calls = _calls_until(segmenter, clip, out, frames=0)
    yield "first progress", calls[0].until(calls[1])
    yield "the callback cancels before the first frame", calls[-2].until(calls[-1])
    calls = _calls_until(segmenter, clip, out, frames=8)
    yield "longest pause of the progress", max(before.until(after) for before, after in pairwise(calls[1:-1]))
    yield "the callback cancels at frame 8", calls[-2].until(calls[-1])
    results = segmenter.stream(clip)
    next(results)
    closed = Delay.now()
    results.close()
    yield "closing `Segmenter.stream`", closed.until(Delay.now())
    yield "Ctrl-C, until the process has ended", _interrupt(clip, scratch)


def _calls_until(segmenter: Segmenter, clip: Path, out: Path, frames: int) -> list[Delay]:
    """The start of a run, each call of its progress, and its end. The callback cancels after some *frames*."""
    moments = [Delay.now()]

    def progress(done: int, total: int | None) -> None:
        moments.append(Delay.now())
        if done >= frames:
            raise _CancelledError

    with suppress(_CancelledError):
        segment_to_file(clip, out, segmenter=segmenter, progress=progress, overwrite=True)
    return [*moments, Delay.now()]


def _interrupt(clip: Path, folder: Path) -> Delay:
    """Interrupts the command when its journal has the first frame."""
    with running([*GSANET, "segment", clip, "-o", folder / "stopped.webm"]) as process:
        while not (folder / ".stopped.webm.resume").exists():
            if process.poll() is not None:
                return Delay(nan, nan)
            time.sleep(0.02)
        started, cpu_seconds = time.perf_counter(), cpu_seconds_of(process)
        process.send_signal(signal.SIGINT)
        usage = os.wait4(process.pid, 0)[2]
        return Delay(time.perf_counter() - started, usage.ru_utime + usage.ru_stime - cpu_seconds)
