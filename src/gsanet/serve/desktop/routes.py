"""The routes that only the page of ``gsanet app`` has: all clips of the user, their projects, and Quit."""

import shutil
import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from fastapi import APIRouter, UploadFile
from fastapi.responses import FileResponse

from gsanet.serve.desktop.projects import (
    BACKGROUND,
    PageSettings,
    Project,
    read_project,
    read_settings,
    remove_project,
    write_project,
    write_settings,
)
from gsanet.serve.http.submissions import find_job
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import RequestError
from gsanet.serve.jobs.queue import JobQueue, folder_bytes
from gsanet.utils.files import atomic_write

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
        router.get("/clips/{key}", response_model_exclude_unset=True)(self.get_project)
        router.put("/clips/{key}", status_code=204)(self.put_project)
        router.get("/clips/{key}/background")(self.get_background)
        router.put("/clips/{key}/background", status_code=204)(self.put_background)
        router.put("/settings", status_code=204)(self.put_settings)
        router.post("/quit", status_code=204)(self.quit)
        return router

    def status(self) -> dict[str, Any]:
        """The clips with their previews, and the space that they take. Each open page asks for it regularly."""
        self._idle_ticks, queue = 0, self._queue
        clips: dict[str, dict[str, Any]] = {}
        for job in self._own_jobs():
            if job.has_preview:
                key = job.origin or job.id
                clips.setdefault(key, {"key": key, "name": job.upload.name or job.id, "jobs": []})["jobs"].append(
                    job.id
                )
        projects = {job.id: read_project(job.folder) for job in queue.jobs() if not job.origin}
        return {
            "clips": [*clips.values()],
            "changed": {key: project.changed if project else 0 for key, project in projects.items()},
            "bytes": folder_bytes(*(job.folder for job in self._own_jobs())),
            "folder": str(queue.root),
            "busy": any(not job.over and job.has_preview for job in queue.jobs()),
            "settings": self._settings,
            "page_settings": read_settings(queue.root),
        }

    def get_project(self, key: str) -> Project | None:
        """The project of a clip."""
        return read_project(self._folder(key))

    def put_project(self, key: str, project: Project) -> None:
        """Stores the project of a clip."""
        write_project(self._folder(key), project)

    def get_background(self, key: str) -> FileResponse:
        """The user's own background of a clip."""
        file = self._folder(key) / BACKGROUND
        if not file.is_file():
            raise RequestError("the clip has no background file", 404)
        return FileResponse(file, media_type="application/octet-stream")

    def put_background(self, key: str, file: UploadFile) -> None:
        """Stores the user's own background of a clip."""
        with atomic_write(self._folder(key) / BACKGROUND) as new, new.open("wb") as target:
            shutil.copyfileobj(file.file, target)

    def put_settings(self, settings: PageSettings) -> None:
        """Stores the settings for new clips."""
        write_settings(self._queue.root, settings)

    def delete_clip(self, key: str) -> None:
        """Deletes all jobs of a clip, also its downloads and its project."""
        if key == sample.ID:  # its first job stays
            remove_project(self._folder(key))
        for job in self._own_jobs():
            if key in (job.id, job.origin):
                self._queue.remove(job)

    def quit(self) -> None:
        """Ends :meth:`wait`. The next start continues unfinished jobs."""
        self._quit.set()

    def wait(self, tick: float = 1.0) -> None:
        """Returns after :meth:`quit`, or when the app is idle. It counts ticks, so a sleeping laptop is not idle."""
        while self._idle_ticks < IDLE_SECONDS and not self._quit.wait(tick):
            self._idle_ticks = 0 if self._is_busy() else self._idle_ticks + 1

    def _folder(self, key: str) -> Path:
        """Of the project of a clip."""
        return find_job(self._queue, key).folder

    def _own_jobs(self) -> list[ServedJob]:
        return [job for job in self._queue.jobs() if job.id != sample.ID]

    def _is_busy(self) -> bool:
        counts = self._queue.counts()
        return bool(counts["waiting"] or counts["running"])
