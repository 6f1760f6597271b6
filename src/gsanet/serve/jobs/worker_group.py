"""Runs the jobs of one kind in worker processes."""

import logging
import shutil
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from typing import Any

from gsanet.serve.jobs.folder import remove_job_folder
from gsanet.serve.jobs.job import RESULTS, ServedJob
from gsanet.utils.errors import GsanetError
from gsanet.utils.worker_process import WorkerDiedError, WorkerProcess

log = logging.getLogger("gsanet.serve")


class WorkerGroup:
    """Worker processes for one kind of job. A thread for each process sends it one job after the other.

    Args:
        lock: protects the state of all jobs.
        timeout: seconds without a message after which a process is killed.
        target, arguments: main function of each process (:class:`WorkerProcess`).
        count: number of processes. They start with their first job, to save memory.
    """

    def __init__(
        self, lock: threading.RLock, timeout: float, target: Callable[..., None], *arguments: Any, count: int = 1
    ) -> None:
        self._lock, self._timeout = lock, timeout
        self._workers = [WorkerProcess(target, *arguments) for _ in range(count)]
        self._threads = ThreadPoolExecutor(count)
        self._idle = [*self._workers]
        self._running: dict[ServedJob, WorkerProcess] = {}
        self._mean_seconds = 30.0  # an estimate until the first job is done
        self._closed = threading.Event()

    def submit(self, job: ServedJob) -> None:
        """Run a job as soon as a process is idle. If the server is stopping, the next server runs it."""
        with suppress(RuntimeError):
            self._threads.submit(self._run, job)

    def kill(self, job: ServedJob) -> None:
        """Kill the process of a job, if it runs. The caller holds the lock, and ends the job."""
        if job.state == "running":
            self._running[job].kill()

    def seconds_to_start(self, position: int) -> float:
        """Estimated time until the waiting job at *position* starts."""
        with self._lock:
            first = 0.0 if self._idle else min(map(self._seconds_left, self._running))
            return first + position * self._mean_seconds / len(self._workers)

    def close(self) -> None:
        """Stop all jobs and processes."""
        self._closed.set()
        for worker in self._workers:
            worker.kill()
        self._threads.shutdown(cancel_futures=True)
        for worker in self._workers:
            worker.close()

    def _seconds_left(self, job: ServedJob) -> float:
        usual = max(0.0, self._mean_seconds - (time.monotonic() - job.progress.began))
        return usual if job.progress.seconds_left is None else job.progress.seconds_left

    def _run(self, job: ServedJob) -> None:
        """Run a job in an idle process, unless it has ended."""
        with self._lock:
            if job.over:
                return
            job.state, job.progress.began = "running", time.monotonic()
            worker = self._running[job] = self._idle.pop()
        self._follow(worker, job)
        with suppress(GsanetError):  # the next job reports it
            self.start(worker)
        with self._lock:
            self._idle.append(self._running.pop(job))

    def _follow(self, worker: WorkerProcess, job: ServedJob) -> None:
        """Send a job to a process, and handle its messages until the job is over."""
        has_reported_end = False
        try:
            self.start(worker)
            worker.send(replace(job))  # a copy: pickle fails if a request caches the settings of the job meanwhile
            # Objects that are followed backwards give no result for a long time: a second for each frame is added.
            timeout = self._timeout + len(job.preview.corrections) * (job.progress.total or 0)
            while not job.over:
                kind, *payload = worker.receive(timeout)
                with self._lock:
                    if not job.over:
                        job.update(kind, *payload)
                        has_reported_end = job.over
        except GsanetError as error:
            self._fail(job, f"the job crashed: {error}" if isinstance(error, WorkerDiedError) else str(error))
        except Exception as error:  # the thread pool would hide it, and the job would never end
            self._fail(job, f"the job crashed: the server raised {type(error).__name__}", error)
        if not has_reported_end:
            worker.close()  # a killed process may still count as alive for a moment
        elif job.state == "done":
            self._mean_seconds = 0.7 * self._mean_seconds + 0.3 * (time.monotonic() - job.progress.began)
        if job.state == "failed":
            shutil.rmtree(job.folder / RESULTS, ignore_errors=True)
        if job.state == "cancelled":
            remove_job_folder(job.folder)  # the process may have written another file

    def _fail(self, job: ServedJob, message: str, cause: Exception | None = None) -> None:
        """End a job with a *message* for its client. Only the log gets the *cause*, which may name server paths."""
        with self._lock:
            if not job.over and not self._closed.is_set():
                log.warning("job %s: %s", job.id, message, exc_info=cause)
            job.end("failed", message)

    def start(self, worker: WorkerProcess | None = None) -> None:
        """Start a process, by default that of the next job, if it does not run. Wait until it is ready.

        Raises:
            GsanetError: the model cannot be loaded.
        """
        worker = worker or self._idle[-1]
        if self._closed.is_set() or not worker.begin():
            return
        if self._closed.is_set():  # since the line before
            worker.kill()
        worker.receive(self._timeout)
