"""Schedules clips on workers, and retries temporary failures.

A thread waits for each worker. The queue holds no frames or results, so memory use does not grow with them.
"""

import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Sequence
from queue import Empty, SimpleQueue
from typing import NamedTuple, Protocol

from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.utils.errors import GsanetError
from gsanet.utils.worker_process import WorkerDiedError
from gsanet.workers.report import ClipReport
from gsanet.workers.task import ClipResult

RETRIES = 2
"""Maximum number of retries of a clip after a killed worker or a disk error."""

PAUSE = 1.0
"""Seconds before the first retry. Each further pause is four times as long, up to :data:`LONGEST_PAUSE`."""

LONGEST_PAUSE = 60.0

_MAX_FAILED_STARTS = 3
"""Number of consecutive failed starts after which no worker is replaced. The machine probably lacks memory for them."""

_GRACE = 10.0
"""Seconds for workers to remove incomplete output."""


class ClipProgress(NamedTuple):
    """Progress of a clip."""

    number: int
    done: int
    """Number of finished frames."""
    total: int | None


class ClipRetry(NamedTuple):
    """Announces a retry of a clip."""

    number: int
    why: str
    seconds: float
    """Delay before the retry."""


class ClipFinished(NamedTuple):
    """Report on a clip that is finished or failed."""

    number: int
    outcome: ClipReport


Event = ClipProgress | ClipRetry | ClipFinished


class Worker(Protocol):
    """A process or Ray actor that segments one clip at a time. Its methods raise a WorkerDiedError if it is lost."""

    def load(self) -> None:
        """Waits until the model is loaded. Raises a GsanetError if no worker can load it."""

    def segment(self, job: ClipJob, attempt: int, progress: Callable[[int, int | None], None]) -> ClipResult:
        """Segments a clip, and waits for the result."""

    def interrupt(self) -> None:
        """Cancels the clip. The worker removes its incomplete output. Any thread may call this."""

    def kill(self) -> None:
        """Ends the worker immediately. Any thread may call this."""

    def close(self) -> None:
        """Ends an idle worker, and waits for its end."""


class WorkerPool(Protocol):
    """Starts workers, on this machine or on a cluster."""

    size: int
    """Number of workers that run at the same time."""

    def start_worker(self) -> Worker:
        """Starts a worker. Raises a WorkerDiedError if the system refuses, because of too many processes."""

    def close(self) -> None:
        """Releases the resources of the pool after its workers have ended."""


class Scheduler:
    """Runs the clips of a batch on a pool of workers.

    Args:
        outcomes: one report for each job. The scheduler fills them in.
        retries: maximum number of retries of a clip after a lost worker or a disk error.
        pause: seconds before the first retry.
    """

    def __init__(
        self,
        jobs: Sequence[ClipJob],
        outcomes: Sequence[ClipReport],
        pool: WorkerPool,
        *,
        retries: int = RETRIES,
        pause: float = PAUSE,
    ) -> None:
        self._jobs, self._outcomes, self._pool = jobs, outcomes, pool
        self._retries, self._pause = retries, pause
        self._waiting = deque(number for number, job in enumerate(jobs) if not job.error or job.may_continue)
        self._events: SimpleQueue[Event | Exception] = SimpleQueue()
        self._workers: dict[Worker, bool] = {}
        """Running workers, and whether each of them segments a clip."""
        self._failed_starts = 0
        self._last_loss = ""
        self._stopping = threading.Event()

    def run(self) -> Generator[Event]:
        """Runs all clips and yields events. Closing this generator stops the workers.

        Raises:
            GsanetError: no worker can start, or the model cannot be loaded.
        """
        waiting = {*self._waiting}
        for number, job in enumerate(self._jobs):
            if job.error and number not in waiting:
                self._finish(number, ClipResult("failed", error=job.error))
        threads = [threading.Thread(target=self._run_workers, daemon=True) for _ in range(self._pool.size)]
        unfinished = len(self._jobs)
        try:
            for thread in threads:
                thread.start()
            while unfinished:
                has_threads = any(thread.is_alive() for thread in threads)
                try:
                    event = self._events.get(timeout=float(has_threads))  # Windows cannot interrupt a longer wait
                except Empty:
                    if not has_threads:
                        raise GsanetError(f"no worker can start: {self._last_loss}") from None
                    continue
                if isinstance(event, Exception):
                    raise event
                unfinished -= isinstance(event, ClipFinished)
                yield event
        finally:
            self._stop(threads)
            self._pool.close()

    def _run_workers(self) -> None:
        """Main function of a thread. It has one worker, which is replaced if it is lost."""
        while self._waiting and self._failed_starts < _MAX_FAILED_STARTS and not self._stopping.is_set():
            worker = None
            try:
                worker = self._pool.start_worker()
                self._workers[worker] = False
                worker.load()
                self._failed_starts = 0
                while self._waiting and not self._stopping.is_set():
                    self._run_next_clip(worker)
            except WorkerDiedError as error:
                self._failed_starts += 1
                self._last_loss = str(error)
            except Exception as error:
                self._events.put(error)
                return
            finally:
                if worker is not None:
                    del self._workers[worker]
                    worker.close()

    def _run_next_clip(self, worker: Worker) -> None:
        try:
            number = self._waiting.popleft()
        except IndexError:  # another thread has taken the last one
            return
        job, outcome = self._jobs[number], self._outcomes[number]
        outcome.attempts += 1
        self._workers[worker] = True
        try:
            result = worker.segment(
                job, outcome.attempts, lambda done, total: self._events.put(ClipProgress(number, done, total))
            )
        except WorkerDiedError as error:
            self._finish(number, ClipResult("failed", error=f"{job.source.display_name}: {error}", retryable=True))
            raise
        self._workers[worker] = False
        self._finish(number, result)

    def _finish(self, number: int, result: ClipResult) -> None:
        """Reports the result of a clip, or waits and then adds the clip to the queue again."""
        if self._stopping.is_set():
            return
        outcome = self._outcomes[number]
        outcome.seconds += result.seconds
        if result.retryable and outcome.attempts <= self._retries:
            seconds = min(LONGEST_PAUSE, self._pause * 4 ** (outcome.attempts - 1))
            self._events.put(ClipRetry(number, result.error or "", seconds))
            self._stopping.wait(seconds)
            self._waiting.appendleft(number)
            return
        outcome.state, outcome.error = result.state, result.error
        outcome.frames, outcome.warnings = result.frames, list(result.warnings)
        self._events.put(ClipFinished(number, outcome))

    def _stop(self, threads: Sequence[threading.Thread]) -> None:
        """Interrupts the workers that segment a clip, and kills all others. After :data:`_GRACE`, all are killed."""
        self._stopping.set()
        for may_clean_up in (True, False):
            for worker, is_busy in list(self._workers.items()):
                if is_busy and may_clean_up:
                    worker.interrupt()
                else:
                    worker.kill()
            end = time.monotonic() + _GRACE
            for thread in threads:
                thread.join(max(0.0, end - time.monotonic()))
