"""Reads the jobs of an earlier server."""

import logging
from contextlib import suppress
from pathlib import Path

from pydantic import ValidationError

from gsanet.serve.jobs.folder import end_time, job_folders, remove_job_folder
from gsanet.serve.jobs.job import STATE, ServedJob, Upload, stored_values
from gsanet.serve.jobs.requests import RenderRequest, SegmentationRequest
from gsanet.utils.errors import GsanetError, error_reason

log = logging.getLogger("gsanet.serve")


class UnreadableJob(ServedJob):
    """Placeholder for a job whose file is damaged, or from a later release. It is a failed job until it is deleted."""

    def save(self) -> bool:
        """Leave the file as it is. Another release may be able to read it."""
        return False


def stored_jobs(root: Path) -> dict[str, ServedJob]:
    """The jobs in *root* by their IDs, the oldest first. Incomplete uploads are deleted."""
    jobs: dict[str, ServedJob] = {}
    for folder in job_folders(root):
        try:
            job = ServedJob.load(folder)
            _ = job.settings  # validates the options
            jobs[job.id] = job
        except FileNotFoundError:
            remove_job_folder(folder)
        except (OSError, ValueError, TypeError, LookupError, AttributeError, GsanetError) as error:
            job = jobs.setdefault(folder.name, _placeholder(folder, error))
            if isinstance(job, UnreadableJob):
                log.warning("%s: %s", folder, job.error)
    return jobs


def _placeholder(folder: Path, error: Exception) -> UnreadableJob:
    job = UnreadableJob(folder.name, folder, SegmentationRequest(preview=True), state="failed", ended=end_time(folder))
    job.error = f"this job cannot be read, and keeps its files ({_cause(error)}): update gsanet, or delete the job"
    with suppress(OSError, ValueError, TypeError, LookupError, AttributeError):
        stored = stored_values(folder)
        job.upload, job.origin = Upload(str(stored["upload"]["name"])), str(stored.get("origin", ""))
        if stored["request"]["task"] in ("export", "render"):
            job.request = RenderRequest()
        elif stored["request"]["task"] == "segment":
            job.request = SegmentationRequest(preview=bool(stored["request"]["preview"]))
    return job


def _cause(error: Exception) -> str:
    """One line without paths of the server."""
    if isinstance(error, ValidationError):
        first = error.errors()[0]
        return ": ".join(filter(None, (STATE, ".".join(map(str, first["loc"])), first["msg"])))
    return f"{STATE}: {error.strerror if isinstance(error, OSError) else error_reason(error)}"
