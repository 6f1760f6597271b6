"""Renders numbered clips in other processes."""

import logging
import os
import pickle
import shutil
import signal
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from torch.utils.data import DataLoader, Dataset

from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import exit_with_parent, thread_count
from gsanet.utils.startup import SIGNALS

log = logging.getLogger(__name__)

_AHEAD = 8
"""Results that each process computes before they are needed."""

_RESULT_BYTES = 16 << 20
"""Of one result, at most."""

_SHARED_MEMORY = Path("/dev/shm")

_NICENESS = 10
"""Of the processes. The training process needs its cores first."""

_ATTEMPTS = 3
"""Random clips that one number may try."""


@dataclass(frozen=True)
class Pool:
    """So many *workers*. With none, the calling process does the work."""

    workers: int
    pins_memory: bool = False
    """Whether tensors arrive in memory that a GPU reads by itself."""

    def map[Result](self, make: Callable[[int], Result], numbers: Sequence[int]) -> Generator[Result]:
        """Yields the result for each of the *numbers*, in their order.

        The processes are forked, so they share the photographs in memory. Closing the generator ends them.

        Raises:
            GsanetError: *make* has raised it.
        """
        if not self.workers:
            yield from map(make, numbers)
            return
        is_shared = _has_shared_memory(self.workers * _AHEAD * _RESULT_BYTES)
        loader = DataLoader(
            _Results(make),
            batch_size=None,
            sampler=numbers,
            collate_fn=(lambda result: result) if is_shared else pickle.dumps,
            num_workers=self.workers,
            pin_memory=self.pins_memory,
            worker_init_fn=_start_worker,
            multiprocessing_context="fork",
            prefetch_factor=_AHEAD,
        )
        results: Any = iter(loader)
        try:
            yield from results if is_shared else map(pickle.loads, results)
        except GsanetError as error:  # PyTorch has put the worker's traceback before the message
            raise GsanetError(str(error).strip().rpartition("GsanetError: ")[2]) from None
        finally:
            results._shutdown_workers()  # they ignore signals, so Python would wait for them at exit

    def draw[Result](
        self, draw: Callable[[np.random.Generator], Result], seed: Sequence[int], numbers: Sequence[int]
    ) -> Generator[Result]:
        """Like :meth:`map`, for random results. Each depends only on the *seed* and its number."""
        return self.map(lambda number: _draw(draw, (*seed, number)), numbers)


def default_workers() -> int:
    """One for each core but the first."""
    return thread_count() - 1


def _has_shared_memory(size: int) -> bool:
    """Whether tensors of this *size* in bytes fit into it. Docker has little, and PyTorch would then wait forever."""
    return not _SHARED_MEMORY.is_dir() or shutil.disk_usage(_SHARED_MEMORY).free > size


def _draw[Result](draw: Callable[[np.random.Generator], Result], seed: Sequence[int]) -> Result:
    """Replaces a clip that fails, for example with a mask of one pixel. It would stop the run at each attempt."""
    rng = np.random.default_rng(seed)
    for _ in range(_ATTEMPTS - 1):
        try:
            return draw(rng)
        except (ValueError, LookupError, cv2.error) as error:
            log.warning("replacing clip %s: %r", seed, error)
    return draw(rng)


class _Results[Result](Dataset[Result]):
    def __init__(self, make: Callable[[int], Result]) -> None:
        self._make = make

    def __getitem__(self, index: int) -> Result:
        return self._make(index)


def _start_worker(_: int) -> None:
    """Signals often reach the whole process group. The parent handles them, and then ends its workers."""
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    exit_with_parent()
    os.nice(_NICENESS)
    os.environ["OMP_NUM_THREADS"] = "1"  # for the sessions of ONNX Runtime
