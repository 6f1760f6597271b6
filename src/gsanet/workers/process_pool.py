"""Pool of worker processes on this machine. Each loads the model and uses its share of the CPU cores."""

import os
from collections.abc import Callable
from multiprocessing.connection import Connection
from typing import TYPE_CHECKING

from gsanet.utils.processes import cpu_count, thread_count
from gsanet.utils.worker_process import WorkerProcess
from gsanet.workers.task import BatchConfig, ClipResult

if TYPE_CHECKING:
    from gsanet.results.resume.clip_jobs import ClipJob


class ProcessWorker(WorkerProcess):
    """Process that segments clips (:class:`gsanet.workers.scheduler.Worker`)."""

    def load(self) -> None:
        self.receive(None)

    def segment(self, job: ClipJob, attempt: int, progress: Callable[[int, int | None], None]) -> ClipResult:
        self.send((job, attempt))
        while not isinstance(answer := self.receive(None), ClipResult):
            progress(*answer)
        return answer


class ProcessPool:
    """Pool of processes on this machine (:class:`gsanet.workers.scheduler.WorkerPool`).

    Args:
        batch: configuration of each worker.
        threads: threads per worker. None: its share of the CPU cores, limited by ``OMP_NUM_THREADS``.
    """

    def __init__(self, batch: BatchConfig, size: int, threads: int | None = None) -> None:
        self.size, self._batch = size, batch
        self.threads = threads or max(1, min(cpu_count() // size, thread_count()))

    def start_worker(self) -> ProcessWorker:
        worker = ProcessWorker(_run_clips, self._batch, self.threads)
        worker.begin()
        return worker

    def close(self) -> None:
        """Nothing is left to release."""


def _run_clips(pipe: Connection, batch: BatchConfig, threads: int) -> None:
    """Main function of a worker process."""
    os.environ["OMP_NUM_THREADS"] = str(threads)  # NumPy reads it at import
    from gsanet.workers.worker import ClipWorker

    worker = ClipWorker(batch)
    pipe.send("ready")
    while True:
        job, attempt = pipe.recv()
        pipe.send(worker.run(job, attempt, lambda *frames: pipe.send(frames)))
