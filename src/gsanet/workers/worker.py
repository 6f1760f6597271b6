"""Worker of a batch: loads the model once and segments one clip after the other."""

import time
from collections.abc import Callable
from contextlib import closing, nullcontext
from dataclasses import replace

from gsanet.results.clip_folder import segment_clip
from gsanet.results.clip_warnings import printed_notes
from gsanet.results.resume.clip_jobs import ClipJob, skip_finished
from gsanet.results.store.summary import read_summary
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError, RetryableError, error_reason
from gsanet.utils.paths import is_url
from gsanet.utils.temp_folder import TempFolder
from gsanet.workers.store import RemoteStore
from gsanet.workers.task import BatchConfig, ClipResult

Progress = Callable[[int, int | None], None]


class ClipWorker:
    """Segments clips with one loaded model.

    Args:
        batch: settings for all clips.

    Raises:
        GsanetError: the model cannot be loaded.
    """

    def __init__(self, batch: BatchConfig) -> None:
        self._batch = batch
        self._store = RemoteStore(batch.out) if is_url(batch.out) else None
        self._segmenter = Segmenter.from_pretrained(batch.model, **batch.arguments)

    def run(self, job: ClipJob, attempt: int, progress: Progress) -> ClipResult:
        """Segments a clip, unless its results exist. The result contains any error, and whether a retry may help.

        Args:
            progress: called with the number of finished frames and the total, or None if unknown. An exception that it
                raises stops the clip.
        """
        started = time.perf_counter()
        try:
            with printed_notes():
                result = self._run(job, attempt, progress)
        except GsanetError as error:
            result = ClipResult("failed", error=str(error), retryable=isinstance(error, RetryableError))
        except Exception as error:
            message = f"{job.source.display_name}: {type(error).__name__}: {error_reason(error)}"
            result = ClipResult("failed", error=message, retryable=True)
        return replace(result, seconds=time.perf_counter() - started)

    def _run(self, job: ClipJob, attempt: int, progress: Progress) -> ClipResult:
        batch, store, name = self._batch, self._store, job.folder.name
        if attempt > 1 and batch.existing != "overwrite":  # perhaps only the message of the last attempt was lost
            previous_summary = read_summary(job.folder) if store is None else store.summaries([name]).get(name)
            job = replace(job, previous_summary=previous_summary)
        (job,) = skip_finished([job], self._segmenter, batch.save, batch.background, batch.truth)
        if job.finished:
            return ClipResult("kept")
        with nullcontext() if store is None else closing(TempFolder("worker")) as temp_folder:
            if temp_folder is not None:
                job = replace(job, folder=temp_folder.path / name)
            summary = segment_clip(
                self._segmenter, job, save=batch.save, background=batch.background, truth=batch.truth, progress=progress
            )
            if store is not None:
                store.put(job.folder, name)
        return ClipResult("done", frames=summary.frames, warnings=tuple(summary.warnings))
