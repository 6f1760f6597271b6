"""State of one job, from its upload to its end, and the file that stores it."""

import json
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Literal

from pydantic import TypeAdapter

from gsanet.migrations.job import migrate_job
from gsanet.model_files.models import DEFAULT_MODEL, is_model_name, model_for
from gsanet.preview.correct.request import DRAFTS, EARLIER_PREVIEW, CorrectionRequest
from gsanet.preview.correct.unfinished import count_until
from gsanet.preview.download.request import ExportRequest
from gsanet.preview.finished_frames import FINISHED, read_finished
from gsanet.preview.frames import PREVIEW, copy_to_preview
from gsanet.preview.state import PreviewState
from gsanet.results.correct.options import Correction
from gsanet.segment.networks.choose import model_beside_own
from gsanet.segment.networks.load import Networks
from gsanet.segment.result import CutoutFields
from gsanet.serve.jobs.probe import MediaInfo
from gsanet.serve.jobs.progress import Progress
from gsanet.serve.jobs.requests import KINDS, JobKind, JobRequest, SegmentationRequest
from gsanet.serve.jobs.settings import JobSettings, validate_options
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from gsanet.utils.sync import sync
from gsanet.video.clip import is_damage

State = Literal["waiting", "running", "done", "failed", "cancelled", "stopped"]
"""A job is ``stopped`` only before its first frame. Later, Stop makes it a ``done`` job of a shorter part."""

RESULTS = "results"
"""Name of the folder for result files, in the folder of a job."""

STATE = "job.json"
"""File from which the next server reads the job."""

STORED = "stored"
"""Folder of a job that writes results again, with the files of its source."""


@dataclass(frozen=True)
class Upload:
    """The uploaded clip. All jobs of a clip have the same one."""

    name: str = ""
    """Display name. It is never part of a path."""
    media: MediaInfo = field(default=MediaInfo("", 0, 0, 0.0))
    damage: tuple[str, ...] = ()
    """The warnings about a damaged file. Later jobs need them, because they read only parts of it."""


@dataclass(eq=False)
class ServedJob:
    """State of one job. Its worker process gets a copy and sends messages, which :meth:`update` handles."""

    id: str
    """Random ID. Every client that knows it may read the results."""
    folder: Path
    request: JobRequest = field(default_factory=SegmentationRequest)
    upload: Upload = Upload()
    options: dict[str, Any] = field(default_factory=dict)
    """As the client has sent them. :attr:`settings` has their checked values."""
    origin: str = ""
    """ID of the job that got the upload, if this is a later job of the same clip."""
    source: str = ""
    """ID of the job from which this one takes its clip."""
    free_weights: bool = False
    """Whether the job may only open the weights of the model ``free``."""
    model: str | None = None
    """Name of the model that has segmented the clip, if it is known."""
    state: State = "waiting"
    progress: Progress = field(default_factory=Progress)
    ended: float | None = None
    """End time (system clock). None also for the sample, which never expires."""
    error: str | None = None
    warnings: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    results: dict[str, int] = field(default_factory=dict)
    """Size of each result file in bytes, by name."""
    preview: PreviewState = field(default_factory=PreviewState)
    """Empty in a job that writes result files."""
    format: Literal[3] = 3
    """Of :data:`STATE`."""

    @classmethod
    def load(cls, folder: Path) -> ServedJob:
        """Reads the job in a *folder*.

        Raises:
            OSError, ValueError, TypeError, LookupError: its file is missing, damaged, or from a later release.
        """
        return _JSON.validate_json(json.dumps(stored_values(folder) | {"folder": str(folder)}))

    def save(self) -> bool:
        """Store the job for the next server: when it is submitted, and when its process reports its end.

        Returns:
            False if the file cannot be written, as on a full disk. It then keeps its last content.
        """
        try:
            with atomic_write(self.folder / STATE, durable=True) as file:
                file.write_bytes(_JSON.dump_json(self, exclude={"folder"}))
        except GsanetError:
            return False
        return True

    @property
    def kind(self) -> JobKind:
        """The worker processes that run the job."""
        return KINDS[type(self.request)]

    @property
    def clip(self) -> str:
        """Name of the upload in the folder. It contains nothing from the client."""
        return f"clip{self.upload.media.suffix}"

    @cached_property
    def settings(self) -> JobSettings:
        """The :attr:`options`, validated (:func:`validate_options`)."""
        request = self.request
        if isinstance(request, CorrectionRequest | ExportRequest):  # the options are those of its source
            return validate_options(self.options)
        return validate_options(self.options, background_file=bool(request.background), behind=request.behind)

    @property
    def networks(self) -> Networks:
        """The packaged networks that serve the stored masks of the job."""
        options, is_packaged = self.settings.options, is_model_name(self.model or DEFAULT_MODEL)
        model = model_for(self.free_weights) if is_packaged else model_beside_own(self.free_weights, options)
        return Networks(options, model=model)

    def edges(self, device: str) -> CutoutFields:
        """The fields of a result that say how the cut-out of a stored mask gets its edges, on a *device*."""
        matting = self.networks.chosen.model.matting
        return {"device": device, "matting": matting, "backdrop_choice": self.settings.options.backdrop}

    @property
    def has_preview(self) -> bool:
        """Whether the job writes a preview for the page instead of result files."""
        request = self.request
        return request.preview if isinstance(request, SegmentationRequest) else isinstance(request, CorrectionRequest)

    @property
    def corrections(self) -> list[Correction]:
        """All corrections that the masks follow, the oldest first."""
        owner = self.request if isinstance(self.request, ExportRequest) else self.preview
        return [correction for _, correction in owner.corrections]

    @property
    def applies_corrections(self) -> bool:
        """Whether the job changes masks. Other jobs with corrections only add frames."""
        return isinstance(self.request, CorrectionRequest) and bool(self.preview.corrections)

    @property
    def can_stop(self) -> bool:
        """Whether the job runs or waits, and its frames are usable before its end."""
        return self.has_preview and not self.over and (bool(self.preview.drafts) or not self.applies_corrections)

    @property
    def over(self) -> bool:
        """Whether the job has a final state."""
        return self.state not in ("waiting", "running")

    def update(self, kind: str, *payload: Any) -> None:
        """Handle a message of the worker process (:func:`gsanet.serve.jobs.worker.run_jobs`)."""
        preview = self.preview
        if kind == "frames":
            self.progress.report(*payload)
        elif kind == "playback":
            preview.playback = replace(preview.playback, **payload[0])
        elif kind == "view":
            preview.views.append(*payload)
        elif kind == "draft":
            index, view = payload
            preview.drafts[index] = view
        elif kind == "unfinished":
            preview.unfinished, parts = payload
            preview.applied = len(preview.corrections) - len(preview.unfinished.waiting)
            preview.parts.update(parts)
        elif kind == "losses":
            preview.losses += payload[0]
        elif kind == "done":
            warnings, self.notes, self.results = payload
            damage = tuple(line for line in warnings if is_damage(line.removeprefix(f"{self.upload.name}: ")))
            self.upload = replace(self.upload, damage=self.upload.damage or damage)
            self.warnings = [*dict.fromkeys([*self.warnings, *self.upload.damage, *warnings])]
            self.end("done")
        else:
            self.end("failed", *payload)
        if self.over:
            self._store_end()

    def set_part(self, start: float, end: float | None) -> None:
        """Changes the options ``start`` and ``end``."""
        self.options = self.options | {"start": start, "end": end}
        vars(self).pop("settings", None)

    def stop(self, times: Sequence[float]) -> None:
        """Ends a preview with its finished frames. *times* are those of all frames of its clip."""
        preview = self.preview
        if self.applies_corrections:
            preview.views = copy_to_preview(self.folder / DRAFTS, preview.drafts) if self.progress.frames else []
            preview.corrections = preview.corrections[: preview.applied]
        else:
            preview.views = read_finished(self.folder)
        with suppress(OSError):
            sync(self.folder / PREVIEW)
        if preview.views:
            following = count_until(times, preview.views[-1].time)
            end = times[following] if following < len(times) else self.settings.span.end
            self.set_part(preview.views[0].time, end)
            self.progress.frames = self.progress.total = len(preview.views)
        preview.playback = replace(preview.playback, draft=None)
        self.state, self.error, self.ended = "done" if preview.views else "stopped", None, time.time()
        self._store_end()

    def _store_end(self) -> None:
        self.preview.drafts = []
        if not self.save():
            return  # the next server continues the job from these files
        # A client may still stop a failed job, to keep its finished frames.
        for name in (EARLIER_PREVIEW, DRAFTS) if self.state == "failed" else (EARLIER_PREVIEW, DRAFTS, FINISHED):
            with suppress(OSError):  # only some kinds of jobs have them
                (self.folder / name).unlink()

    def end(self, state: State, error: str | None = None) -> None:
        """Set the final state, if the job has none."""
        if not self.over:
            self.state, self.error, self.ended = state, error, time.time()

    def with_upload_name(self, text: str) -> str:
        """Replace the internal file name in a message with the name of the upload."""
        return text.replace(self.clip, self.upload.name)


_JSON, _VALUES = TypeAdapter(ServedJob), TypeAdapter(dict[str, Any])


def stored_values(folder: Path) -> dict[str, Any]:
    """The unchecked content of :data:`STATE` in the current format. Raises the errors of :meth:`ServedJob.load`."""
    return migrate_job(_VALUES.validate_json((folder / STATE).read_bytes()))
