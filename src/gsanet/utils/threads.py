"""Prefetching, a background writer and a parallel map, each with a bounded queue. Checkpoints cancel their work."""

import queue
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from contextvars import ContextVar
from itertools import islice
from typing import NamedTuple

HEARTBEAT = 0.25
"""Seconds between two calls of :func:`heartbeat`."""

_POLL = 0.05
"""Seconds between the checkpoints of a thread that waits for another one."""

_check: ContextVar[Callable[[], None]] = ContextVar("check", default=lambda: None)
"""Runs at each checkpoint of this thread."""


class _Cancelled(BaseException):
    """Ends the work of a thread. Like ``KeyboardInterrupt``, it passes the handlers of errors."""


def checkpoint() -> None:
    """Marks a place where long work may be cancelled: by closing its :func:`prefetch`, or by a :func:`heartbeat`."""
    _check.get()()


@contextmanager
def heartbeat(beat: Callable[[], None]) -> Iterator[None]:
    """Calls *beat* regularly, at the checkpoints of this thread. An exception of *beat* ends the block at once."""
    last, outer = time.monotonic(), _check.get()

    def check() -> None:
        nonlocal last
        outer()
        if (now := time.monotonic()) - last >= HEARTBEAT:
            last = now
            try:
                beat()
            except Exception as error:
                raise _Cancelled from error

    try:
        with _check.set(check):
            yield
    except _Cancelled as cancelled:
        if cancelled.__cause__ is None:  # this thread is closed
            raise
        raise cancelled.__cause__ from cancelled.__cause__.__cause__


class _End(NamedTuple):
    """Last element of a queue, with the error that ended the items."""

    error: BaseException | None = None


class DeferredErrors[Item]:
    """Iterates over *items* and stores an exception until :meth:`raise_deferred`.

    Stages first yield the frames that they buffer. So a truncated clip keeps all its good frames.
    """

    def __init__(self, items: Iterable[Item]) -> None:
        self._items = items
        self.error: Exception | None = None

    def __iter__(self) -> Iterator[Item]:
        try:
            # Unlike `yield from`, a slice does not close the items with this generator.
            yield from islice(self._items, None)
        except Exception as error:
            self.error = error

    def raise_deferred(self) -> None:
        """Raises the stored exception, if there is one."""
        if self.error is not None:
            raise self.error


def prefetch[Item](items: Iterable[Item], depth: int, timeout: float | None = None) -> Generator[Item]:
    """Iterates over *items* in a background thread that is at most *depth* items ahead, and computes one more.

    Exceptions are raised here, after the items before them. Closing this generator stops the thread at its next item
    or :func:`checkpoint`, and waits for it.

    Args:
        timeout: maximum wait at closing, in seconds, for sources whose next item may never come.
    """
    ready: queue.SimpleQueue[Item | _End] = queue.SimpleQueue()
    free_slots, closed = threading.Semaphore(depth + 2), threading.Event()  # one more is in use

    def check() -> None:
        if closed.is_set():
            raise _Cancelled

    def produce() -> None:
        _check.set(check)
        iterator, end = iter(items), _End()
        try:
            while free_slots.acquire() and not closed.is_set():
                ready.put(next(iterator))
        except StopIteration, _Cancelled:
            pass
        except BaseException as error:
            end = _End(error)
        ready.put(end)
        # A generator may hold open files, which must be closed in the thread that used them.
        if (close := getattr(iterator, "close", None)) is not None:
            close()

    thread = threading.Thread(target=produce, name="gsanet-prefetch", daemon=True)
    thread.start()
    try:
        while not isinstance(item := _wait_for(ready), _End):
            yield item
            del item  # frees it while the next one is computed
            free_slots.release()
        if item.error is not None:
            raise item.error
    finally:
        closed.set()
        free_slots.release()
        thread.join(timeout)


def _wait_for[Item](ready: queue.SimpleQueue[Item]) -> Item:
    """The next item of a queue. The wait has checkpoints."""
    while True:
        checkpoint()
        with suppress(queue.Empty):
            return ready.get(timeout=_POLL)


def parallel_map[Item](
    tasks: Iterable[Callable[[], Item]], workers: int, initializer: Callable[[], None] = lambda: None, queued: int = 1
) -> Generator[Item]:
    """Runs *tasks* in several threads and yields their results in order.

    An exception of a task is raised in its place. An exception of the iterable *tasks* is raised after the results of
    the tasks before it. Closing this generator waits for running tasks.

    Args:
        workers: number of threads. With 1 there is no thread: each task runs when its result is requested.
        initializer: runs once in each thread, and in all of them before the first task.
        queued: tasks that wait in addition to the running ones, to keep the threads busy.
    """
    if workers == 1:
        yield from (task() for task in tasks)
        return
    initialized = threading.Barrier(workers)

    def initialize() -> None:
        try:
            initializer()
        finally:
            initialized.wait()  # so no thread can take two of these tasks

    with ThreadPoolExecutor(workers, "gsanet-worker") as pool:
        try:
            starts = [pool.submit(initialize) for _ in range(workers)]
        except RuntimeError:  # the system allows no more threads
            initialized.abort()  # the threads that have started wait for all others
            raise
        for future in starts:
            future.result()
        # Tasks are submitted in another thread, so that a finished result does not wait for the next task. That thread
        # and this one hold two of them.
        with closing(prefetch(map(pool.submit, tasks), workers + queued - 2)) as futures:
            try:
                for task_future in futures:
                    yield task_future.result()
                    del task_future  # frees its value before the next one is ready
            finally:
                pool.shutdown(wait=False, cancel_futures=True)


class BackgroundWriter[Item](AbstractContextManager["BackgroundWriter[Item]"]):
    """Calls *write* with each item in a background thread that is at most *depth* items behind.

    With a depth of 0 there is no thread: :meth:`put` calls *write* directly.

    An exception of *write* is raised by the next :meth:`put` or at the end of the ``with`` block, and no further item
    is written. If the block itself fails, the waiting items are dropped.
    """

    def __init__(self, write: Callable[[Item], None], depth: int) -> None:
        self._write, self._depth = write, depth
        self._pool = ThreadPoolExecutor(1, "gsanet-writer")
        self._pending: deque[Future[None]] = deque()
        self._stopped = False

    def put(self, item: Item) -> None:
        """Adds an item; blocks while the queue is full."""
        if self._depth == 0:
            self._write(item)
            return
        self._pending.append(self._pool.submit(self._write_next, item))
        while self._pending and (len(self._pending) > self._depth + 1 or self._pending[0].done()):
            self._pending.popleft().result()

    def _write_next(self, item: Item) -> None:
        if self._stopped:
            return
        try:
            self._write(item)
        except BaseException:
            self._stopped = True
            raise

    def __exit__(self, kind: object, *details: object) -> None:
        if kind is not None:
            self._stopped = True
        self._pool.shutdown()
        if kind is None:
            for future in self._pending:
                future.result()
