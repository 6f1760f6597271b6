"""Job queue: keeps jobs and their files until a time limit, also across restarts."""

import os
import secrets
import shutil
import threading
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import Any

from gsanet.model_files.models import DEFAULT_MODEL, commercial_model
from gsanet.preview.correct.losses import describe_losses
from gsanet.preview.finished_frames import read_finished
from gsanet.runtime.load import has_free_weights
from gsanet.serve.http.openapi import JobProgress, JobStatus, ResultFile
from gsanet.serve.jobs.clicks import ClickedMasks
from gsanet.serve.jobs.exports import run_exports
from gsanet.serve.jobs.folder import make_job_folder, remove_expired_jobs, remove_job_folder
from gsanet.serve.jobs.job import RESULTS, ServedJob
from gsanet.serve.jobs.limits import Limits, RequestError
from gsanet.serve.jobs.probe import MediaProbe
from gsanet.serve.jobs.requests import JobKind
from gsanet.serve.jobs.source import SourceReader
from gsanet.serve.jobs.stored_jobs import UnreadableJob, stored_jobs
from gsanet.serve.jobs.worker import run_worker
from gsanet.serve.jobs.worker_group import WorkerGroup

_EXPIRY_INTERVAL = 2.0
"""Seconds between two checks for expired jobs."""

_SWEEP_INTERVAL = 60.0
"""Seconds between two checks for expired jobs of stopped servers."""


class JobQueue:
    """Job queue of a server. All methods are thread-safe.

    Args:
        root: folder for the files of all jobs. The queue continues with the jobs in it. Other files and folders stay.
        arguments: of :meth:`gsanet.Segmenter.from_pretrained`, for the workers.
        keeps_work: whether only downloads expire. All other jobs then stay until a client deletes them.

    Attributes:
        probe: reads the metadata of uploads.
        source: reads the frames of uploads.
        free_weights: whether all jobs get the model ``free``, or one that was trained from it.
            Otherwise, only those with the option ``commercial`` do.
        clicked_masks: corrects masks of single frames. Its process starts with the first click.
    """

    def __init__(
        self,
        root: Path,
        limits: Limits | None = None,
        arguments: Mapping[str, Any] | None = None,
        *,
        keeps_work: bool = False,
    ) -> None:
        self.keeps_work = keeps_work
        self.root, self.limits, arguments = root, limits or Limits(), arguments or {}
        self.probe = MediaProbe(self.limits)
        self.source = SourceReader()
        self.free_weights = has_free_weights(arguments.get("name_or_path", DEFAULT_MODEL))
        self._model = Path(arguments.get("name_or_path", DEFAULT_MODEL)).name  # clients see no folders of the server
        self.clicked_masks = ClickedMasks(arguments.get("device", "auto"), self.free_weights)
        self._jobs = stored_jobs(root)
        self._closed = threading.Event()
        self._lock = threading.RLock()
        self._arriving: Counter[JobKind] = Counter()  # uploads in progress
        shared = self._lock, self.limits.worker_timeout
        max_frames = int(self.limits.max_seconds * 240)  # at 240 frames per second
        self._groups: dict[JobKind, WorkerGroup] = {
            "segmentation": WorkerGroup(*shared, run_worker, arguments, max_frames, count=self.limits.jobs),
            "export": WorkerGroup(*shared, run_exports, arguments),
            "correction": WorkerGroup(*shared, run_worker, arguments, max_frames),
        }

    def start(self) -> None:
        """Load the model in the first worker process, and continue unfinished jobs.

        Raises:
            GsanetError: the model cannot be loaded.
        """
        self.probe.start()
        threading.Thread(target=self._expire_jobs, daemon=True).start()
        self._groups["segmentation"].start()
        for job in [job for job in self._jobs.copy().values() if not job.over]:
            shutil.rmtree(job.folder / RESULTS, ignore_errors=True)
            job.progress.frames = len(read_finished(job.folder))
            self.submit(job)

    @contextmanager
    def reserve(self, kind: JobKind = "segmentation") -> Iterator[ServedJob]:
        """Reserve a place in the queue. Yields a new job with a folder for the upload.

        The block writes the upload, sets the request of the job, and calls :meth:`submit`. A job that is not submitted
        in the block is deleted.

        Raises:
            RequestError: 429, too many jobs are waiting; 413, the block cannot write the upload.
        """
        with self._lock:
            if self._arriving[kind] + len(self._waiting(kind)) >= self.limits.queue:
                seconds = max(1, round(self._groups[kind].seconds_to_start(0)))
                raise RequestError("too many jobs are waiting: try again later", 429, seconds)
            self._arriving[kind] += 1
        job_id = secrets.token_urlsafe(18)
        job = ServedJob(job_id, self.root / job_id)
        try:
            make_job_folder(job.folder)
            yield job
        except OSError as error:
            raise RequestError(f"cannot store the upload: {error.strerror}", 413) from None
        finally:
            with self._lock:
                self._arriving[kind] -= 1
            if self.find(job.id) is None:
                remove_job_folder(job.folder)

    def check_space(self, job: ServedJob) -> None:
        """Check that the upload of a job from :meth:`reserve` fits beside the unfinished jobs.

        Raises:
            RequestError: 413, the upload alone exceeds the disk limit; 429, unfinished jobs use the space.
        """
        limit = self.limits.max_disk
        if folder_bytes(job.folder) > limit * 1e9:
            raise RequestError(f"the upload is larger than {limit:g} GB, the disk limit of this server", 413)
        if folder_bytes(job.folder, *(other.folder for other in self.jobs() if not other.over)) > limit * 1e9:
            raise RequestError("unfinished jobs use all disk space: try again later", 429, 30)

    def make_space(self, job: ServedJob) -> None:
        """Delete the oldest finished jobs until a submitted *job* fits within the disk limit.

        The jobs that it and other unfinished jobs come from stay. Their clients still work with them.
        """
        jobs = self.jobs()
        in_use = {id for own in jobs if own is job or not own.over for id in (own.id, own.source, own.origin)}
        deletable = [own for own in jobs if self._expires(own) and own.id not in in_use]
        for oldest in sorted(deletable, key=lambda own: own.ended or 0):
            if folder_bytes(*(own.folder for own in self.jobs())) <= self.limits.max_disk * 1e9:
                return
            self.remove(oldest)

    def submit(self, job: ServedJob) -> None:
        """Add a job from :meth:`reserve`, whose files are complete, or a finished one that never expires.

        Raises:
            RequestError: 413, a new job cannot be stored. The next server would lack it.
        """
        with self._lock:
            if not job.over:
                job.free_weights |= self.free_weights or job.options.get("commercial", False)
                is_fresh = job.kind != "export" and not (job.progress.frames or job.preview.drafts)
                if is_fresh and job.model != commercial_model().name:  # finished frames keep the license of their model
                    job.model = commercial_model().name if job.free_weights and not self.free_weights else self._model
                if not job.save() and job.id not in self._jobs:
                    raise RequestError("cannot store the job: the disk of the server is full or not writable", 413)
                self._groups[job.kind].submit(job)
            self._jobs[job.id] = job

    def find(self, id: str) -> ServedJob | None:
        """Find a job by its ID. None if it does not exist or was deleted."""
        return self._jobs.get(id)

    def jobs(self) -> list[ServedJob]:
        """All jobs, the oldest first."""
        return [*self._jobs.copy().values()]

    def status(self, job: ServedJob) -> JobStatus:
        """Current state of a job, as the REST service returns it."""
        with self._lock:
            position = self._waiting(job.kind).index(job) if job.state == "waiting" else None
            progress, upload, url = job.progress, job.upload, f"/v1/jobs/{job.id}/results"
            speed, left = progress.speed, progress.seconds_left if job.state == "running" else None
            speed, left = speed and round(speed, 2), left and round(left, 1)
            return JobStatus(
                **{name: getattr(job, name) for name in ("id", "state", "notes", "error")},
                name=upload.name,
                damage=[*upload.damage],
                warnings=[*job.warnings, *self._license_warnings(job)],
                waiting_before=position,
                starts_in=None if position is None else round(self._groups[job.kind].seconds_to_start(position)),
                progress=JobProgress(
                    frames=progress.frames, total=progress.total, frames_per_second=speed, seconds_left=left
                ),
                options=job.settings.values,
                model=self._model_of(job),
                commercial_use=self._allows_commercial_use(job),
                width=upload.media.width,
                height=upload.media.height,
                results=[ResultFile(name=name, bytes=size, url=f"{url}/{name}") for name, size in job.results.items()],
                expires_in=round(self._seconds_kept(job)) if self._expires(job) else None,
                media=upload.media.kind,
                part=(job.settings.span.start, job.settings.span.end),
                unreadable=isinstance(job, UnreadableJob),
                can_stop=job.can_stop,
                applies_corrections=job.applies_corrections,
                removing=job.preview.removing,
                corrections=job.corrections,
                uncorrected=[(run[0], run[-1]) for run in job.preview.uncorrected],
                not_repeated=describe_losses(job.preview.losses),
            )

    def stop(self, job: ServedJob) -> None:
        """End a job with a preview now. It keeps its finished frames, also if it has failed.

        Raises:
            RequestError: 409, the job repeats corrections on new masks.
        """
        if not (job.can_stop or job.over):
            raise RequestError("this correction cannot end halfway: wait for it, or delete it", 409)
        times = self.source.times(job)
        with self._lock:
            if job.over and not (job.state == "failed" and read_finished(job.folder)):
                return
            self._groups[job.kind].kill(job)
            job.stop(times)
        if job.preview.views:
            job.preview.playback = self.source.write_sound(job)
            job.save()

    def remove(self, job: ServedJob) -> None:
        """Stop a job and delete its files."""
        with self._lock:
            self._groups[job.kind].kill(job)
            job.end("cancelled")
            self._jobs.pop(job.id, None)
        remove_job_folder(job.folder)

    def counts(self) -> dict[str, int]:
        """Number of waiting, running and finished jobs."""
        with self._lock:
            jobs = self._jobs.values()
            return {
                "waiting": self._arriving.total() + sum(job.state == "waiting" for job in jobs),
                "running": sum(job.state == "running" for job in jobs),
                "kept": sum(job.ended is not None for job in jobs),
            }

    def close(self) -> None:
        """Stop all processes. The files of the jobs stay."""
        self._closed.set()
        for group in self._groups.values():
            group.close()
        self.probe.close()
        self.source.close()
        self.clicked_masks.close()

    def _model_of(self, job: ServedJob) -> str | None:
        first = self.find(job.origin) or job
        return job.model or (commercial_model().name if first.free_weights and job.free_weights else None)

    def _allows_commercial_use(self, job: ServedJob) -> bool:
        first, model = self.find(job.origin) or job, self._model_of(job)
        # Other files may have the same name.
        return model == commercial_model().name or (self.free_weights and model == self._model and first.free_weights)

    def _license_warnings(self, job: ServedJob) -> list[str]:
        """An earlier server may have made the masks of a clip with other weights than the free ones of this server."""
        first, is_free = self.find(job.origin) or job, self._allows_commercial_use(job)
        if self.free_weights and not is_free and first.ended is not None and not isinstance(job, UnreadableJob):
            free = commercial_model().name
            return [f"{job.upload.name} was not cut out with the model {free}: for commercial use, upload it again"]
        return []

    def _waiting(self, kind: JobKind) -> list[ServedJob]:
        return [job for job in self._jobs.values() if job.kind == kind and job.state == "waiting"]

    def _expires(self, job: ServedJob) -> bool:
        return job.ended is not None and (job.kind == "export" or not self.keeps_work)

    def _seconds_kept(self, job: ServedJob) -> float:
        """Time until a finished job is deleted."""
        return max(0.0, (job.ended or 0) + 60 * self.limits.keep - time.time())

    def _expire_jobs(self) -> None:
        next_sweep = 0.0
        while not self._closed.is_set():
            if time.monotonic() >= next_sweep:
                remove_expired_jobs(self.root)
                next_sweep = time.monotonic() + _SWEEP_INTERVAL
            for job in self._jobs.copy().values():
                if self._expires(job) and not self._seconds_kept(job):
                    self.remove(job)
            self._closed.wait(_EXPIRY_INTERVAL)


def folder_bytes(*folders: Path) -> int:
    """Size of all files in some folders. The jobs of a clip share hard links, which count once."""
    sizes = {}
    for parent, _, names in chain.from_iterable(map(os.walk, folders)):
        for name in names:
            with suppress(OSError):  # another thread may delete it
                status = Path(parent, name).stat()
                sizes[status.st_ino or (parent, name)] = status.st_size
    return sum(sizes.values())
