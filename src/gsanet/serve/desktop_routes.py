"""The routes that only the page of ``gsanet app`` has: all clips of the user, and Quit."""

import threading
from collections.abc import Mapping
from typing import Any

from fastapi import APIRouter

from gsanet.serve import sample
from gsanet.serve.job import ServedJob
from gsanet.serve.job_queue import JobQueue, folder_bytes

IDLE_SECONDS = 300
"""Time without a page and without a job after which the app ends. A hidden tab reports only once a minute."""


class Desktop:
    """State of the app beside its *queue*. A second start compares its own *settings* with those of the app."""

    def __init__(self, queue: JobQueue, settings: Mapping[str, str] | None = None) -> None:
        self._queue, self._settings, self._idle_ticks = queue, settings or {}, 0
        self._quit = threading.Event()

    def routes(self) -> APIRouter:
        """The routes of ``/v1/app``."""
        router = APIRouter(prefix="/v1/app", include_in_schema=False)
        router.get("")(self.status)
        router.delete("/clips/{key}", status_code=204)(self.delete_clip)
        router.post("/quit", status_code=204)(self.quit)
        return router

    def status(self) -> dict[str, Any]:
        """The clips with their previews, and the space that they take. Each open page asks for it regularly."""
        self._idle_ticks, queue = 0, self._queue
        clips: dict[str, dict[str, Any]] = {}
        for job in self._own_jobs():
            if job.watch:
                key = job.origin or job.id
                clips.setdefault(key, {"key": key, "name": job.name, "jobs": []})["jobs"].append(job.id)
        return {
            "clips": [*clips.values()],
            "bytes": folder_bytes(*(job.folder for job in self._own_jobs())),
            "folder": str(queue.root),
            "busy": self._is_busy(),
            "free_weights": queue.free_weights,
            "settings": self._settings,
        }

    def delete_clip(self, key: str) -> None:
        """Deletes all jobs of a clip, also its downloads."""
        for job in self._own_jobs():
            if key in (job.id, job.origin):
                self._queue.remove(job)

    def quit(self) -> None:
        """Ends :meth:`wait`. The next start runs unfinished jobs again."""
        self._quit.set()

    def wait(self, tick: float = 1.0) -> None:
        """Returns after :meth:`quit`, or when the app is idle. It counts ticks, so a sleeping laptop is not idle."""
        while self._idle_ticks < IDLE_SECONDS and not self._quit.wait(tick):
            self._idle_ticks = 0 if self._is_busy() else self._idle_ticks + 1

    def _own_jobs(self) -> list[ServedJob]:
        return [job for job in self._queue.jobs() if job.id != sample.ID]

    def _is_busy(self) -> bool:
        counts = self._queue.counts()
        return bool(counts["waiting"] or counts["running"])
