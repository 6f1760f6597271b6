"""State of one job, from its upload to its end."""

import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import AliasChoices, BeforeValidator, Field, TypeAdapter

from gsanet.preview.correct.marked_shots import KeptMask, MarkedShot
from gsanet.preview.correct.options import Correction
from gsanet.preview.correct.unfinished import Unfinished, count_until
from gsanet.preview.download.options import ExportOptions
from gsanet.preview.finished_frames import FINISHED, read_finished
from gsanet.preview.frames import PREVIEW, PreviewFrame, copy_to_preview
from gsanet.segment.object_choice import ALL
from gsanet.segment.options import NO_BACKDROP
from gsanet.serve.jobs.probe import MediaInfo
from gsanet.serve.jobs.request import JobRequest, validate_request
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from gsanet.utils.sync import sync
from gsanet.video.clip import is_damage

State = Literal["waiting", "running", "done", "failed", "cancelled", "stopped"]
"""A job is ``stopped`` only before its first frame. Later, Stop makes it a ``done`` job of a shorter part."""

Kind = Literal["segmentation", "export", "correction"]
"""Each kind has its own worker processes."""

RESULTS = "results"
"""Name of the folder for result files, in the folder of a job."""

STATE = "job.json"
"""File from which the next server reads the job."""

STORED = "stored"
"""Folder of a job that writes results again, with the files of its source."""

MASKS, EARLIER_MASKS, BEFORE, AFTER = "masks.npz", "earlier.npz", "before.png", "after.png"
"""Files of a correction: the masks of its corrected frames, those of its source, and its first new frame."""

EARLIER_PREVIEW, DRAFTS = "earlier.bin", "drafts.bin"
"""Files of a running correction: the preview of its source, and a copy to which it appends the changed frames."""

_Repeats = Annotated[bool, BeforeValidator(bool), Field(validation_alias=AliasChoices("repeats", "replaced_views"))]
"""Earlier releases stored the frames of the source instead."""

_MEASURED_FRAMES = 8
_MEASURED_SECONDS = 2.0
"""Minimum frames and seconds after the first frame to estimate the speed. The first frame takes much longer."""


@dataclass(eq=False)
class ServedJob:
    """State of one job. Its worker process gets a copy and sends messages, which :meth:`update` handles."""

    id: str
    """Random ID. Every client that knows it may read the results."""
    folder: Path
    kind: Kind = "segmentation"
    origin: str = ""
    """ID of the job that got the upload, if this is a later job of the same clip."""
    source: str = ""
    """ID of the job from which this one takes its clip."""
    name: str = ""
    """Display name of the upload. It is never part of a path."""
    media: MediaInfo = field(default=MediaInfo("", 0, 0, 0.0))
    """Metadata of the upload."""
    options: dict[str, Any] = field(default_factory=dict)
    background: str | None = None
    """Name of an uploaded background image or video in the folder."""
    behind: str | None = None
    """The same for the layer between subject and background."""
    watch: bool = False
    """Whether the job writes a preview for the page instead of result files."""
    export: ExportOptions | None = None
    """Options of a download that is rendered from the preview of another job."""
    things: dict[int, list[dict[str, Any]]] = field(default_factory=dict)
    """Things of each shot that a client has asked for."""
    corrections: list[tuple[int, Correction]] = field(default_factory=list)
    """All corrections of the clip, the oldest first, each with the index of its frame."""
    applied: int = 0
    """Number of corrections that come from earlier jobs, or that have begun."""
    masks_start: float | None = None
    """Time of the frame that has the index 0 in :data:`MASKS`, if this file comes from a job of a shorter part."""
    parts: dict[int, int] = field(default_factory=dict)
    """ID of each separate region that marks have added -> ID of the object with which it stays, or 0."""
    keep_earlier: bool = False
    """Whether the new corrections hold only from their frames on."""
    runs_again: bool = False
    """Whether the whole clip is segmented again after the new corrections."""
    unfinished: Unfinished = field(default_factory=Unfinished)
    """Remaining work of the corrections. At first, it is that of a stopped source, without the new corrections."""
    drafts: list[PreviewFrame] = field(default_factory=list)
    """Frames in :data:`DRAFTS` until a correction is over. At first, they are those of its source."""
    repeats: _Repeats = False
    """Whether the job cuts out its part afresh, and then repeats all corrections."""
    kept_masks: list[KeptMask] = field(default_factory=list)
    """For such a job: the objects that stay in the shots from which the user has removed some."""
    outside: list[MarkedShot] = field(default_factory=list)
    """The corrections outside the part. A later job with their frames repeats them."""
    marked_shots: list[int] = field(default_factory=list)
    """For an export: the numbers of the shots with corrections."""
    free_weights: bool = False
    """Whether the job may only open the weights of the model ``free``."""
    model: str | None = None
    """Name of the model that has segmented the clip. Releases up to ec5dfeec stored none."""
    device: str = "cpu"
    """Of the matting network. The process that runs the job sets it."""
    state: State = "waiting"
    frames: int = 0
    """Number of finished frames."""
    total: int | None = None
    error: str | None = None
    warnings: list[str] = field(default_factory=list)
    damage: list[str] = field(default_factory=list)
    """The warnings about a damaged upload. Later jobs of the clip inherit them, because they read only parts of it."""
    notes: list[str] = field(default_factory=list)
    results: dict[str, int] = field(default_factory=dict)
    """Size of each result file in bytes, by name."""
    views: list[PreviewFrame] = field(default_factory=list)
    """Frames of the preview."""
    clip_info: dict[str, Any] = field(default_factory=dict)
    """Frame rate and pixel aspect ratio of the clip, and whether it has sound."""
    began: float = 0.0
    """Start time (monotonic clock)."""
    first_frames: tuple[int, float] = (0, 0.0)
    """Number of finished frames and the time, at the first message with a newly finished frame."""
    updated: float = 0.0
    """Time of the last message with a number of frames."""
    ended: float | None = None
    """End time (system clock). None also for the sample, which never expires."""

    @property
    def edges(self) -> dict[str, Any]:
        """The fields of a result that say how the cut-out of a stored mask gets its edges."""
        options = self.request.options
        is_before_backdrops = any(view.boxes and not view.areas for view in self.views)
        return {
            "device": self.device,
            "matting": options.chosen_matting,
            "free_weights": self.free_weights,
            "backdrop_choice": NO_BACKDROP if is_before_backdrops else options.backdrop,
            "from_user": bool(self.corrections) or options.has_prompts,
        }

    @property
    def clip(self) -> str:
        """Name of the upload in the folder. It contains nothing from the client."""
        return f"clip{self.media.suffix}"

    @cached_property
    def request(self) -> JobRequest:
        """The options of the client, validated (:func:`validate_request`)."""
        if self.export:  # the uploads belong to the export, and the options to its source
            return validate_request(self.options)
        return validate_request(self.options, background_file=bool(self.background), behind=self.behind)

    @property
    def applies_corrections(self) -> bool:
        """Whether the job changes masks. Other jobs with corrections only add frames, or render them."""
        return self.kind == "correction" and bool(self.corrections)

    @property
    def can_stop(self) -> bool:
        """Whether the job runs or waits, and its frames are usable before its end."""
        return self.watch and not self.over and (bool(self.drafts) or not self.applies_corrections)

    @property
    def has_chosen_objects(self) -> bool:
        """Whether the options say which objects the clip keeps. New shots then get no subjects of their own."""
        options = self.request.options
        return bool(options.hint) or options.object not in (None, ALL)

    @property
    def uncorrected(self) -> list[range]:
        """The runs of frames that a running or stopped correction has not finished."""
        return self.unfinished.frames_left(self.drafts or self.views) if self.unfinished else []

    @property
    def over(self) -> bool:
        """Whether the job has a final state."""
        return self.state not in ("waiting", "running")

    def update(self, kind: str, *payload: Any) -> None:
        """Handle a message of the worker process (:func:`gsanet.serve.jobs.worker.run_jobs`)."""
        if kind == "frames":
            frames, self.total = payload
            self.updated = time.monotonic()
            if frames > self.frames and not self.first_frames[0]:
                self.first_frames = (frames, self.updated)
            self.frames = frames
        elif kind == "clip":
            self.clip_info.update(*payload)
        elif kind == "view":
            self.views.append(*payload)
        elif kind == "draft":
            index, view = payload
            self.drafts[index] = view
        elif kind == "unfinished":
            self.unfinished, parts = payload
            self.applied = len(self.corrections) - len(self.unfinished.waiting)
            self.parts.update(parts)
        elif kind == "done":
            warnings, self.notes, self.results = payload
            self.damage = self.damage or [line for line in warnings if is_damage(line.removeprefix(f"{self.name}: "))]
            self.warnings = [*dict.fromkeys([*self.warnings, *self.damage, *warnings])]
            self.end("done")
        else:
            self.end("failed", *payload)
        if self.over:
            self._store_end()

    def set_part(self, start: float, end: float | None) -> None:
        """Changes the options ``start`` and ``end``."""
        self.options = self.options | {"start": start, "end": end}
        vars(self).pop("request", None)

    def stop(self, times: Sequence[float]) -> None:
        """Ends a preview with its finished frames. *times* are those of all frames of its clip."""
        if self.applies_corrections:
            self.views = copy_to_preview(self.folder / DRAFTS, self.drafts) if self.frames else []
            self.corrections = self.corrections[: self.applied]
        else:
            self.views = read_finished(self.folder)
        with suppress(OSError):
            sync(self.folder / PREVIEW)
        if self.views:
            following = count_until(times, self.views[-1].time)
            end = times[following] if following < len(times) else self.request.span.end
            self.set_part(self.views[0].time, end)
            self.frames = self.total = len(self.views)
        self.clip_info.pop("draft", None)
        self.state, self.error, self.ended = "done" if self.views else "stopped", None, time.time()
        self._store_end()

    def _store_end(self) -> None:
        self.drafts, self.kept_masks = [], []
        self.save()
        # A client may still stop a failed job, to keep its finished frames.
        for name in (EARLIER_PREVIEW, DRAFTS) if self.state == "failed" else (EARLIER_PREVIEW, DRAFTS, FINISHED):
            with suppress(OSError):  # only some kinds of jobs have them
                (self.folder / name).unlink()

    def save(self) -> None:
        """Store the job for the next server: when it is submitted, and when its process reports its end."""
        # If the disk is full, this server still has the job.
        with suppress(GsanetError), atomic_write(self.folder / STATE, durable=True) as file:
            file.write_bytes(JOB_JSON.dump_json(self))

    def end(self, state: State, error: str | None = None) -> None:
        """Set the final state, if the job has none."""
        if not self.over:
            self.state, self.error, self.ended = state, error, time.time()

    @property
    def speed(self) -> float | None:
        """Frames per second after the first one. None until it is known."""
        if not self.first_frames[0]:
            return None
        frames, seconds = self.frames - self.first_frames[0], self.updated - self.first_frames[1]
        return frames / seconds if frames >= _MEASURED_FRAMES and seconds >= _MEASURED_SECONDS else None

    @property
    def seconds_left(self) -> float | None:
        """Estimated time to the end, once the speed is known."""
        if self.state != "running" or self.total is None or not self.speed:
            return None
        return max(0.0, (self.total - self.frames) / self.speed - (time.monotonic() - self.updated))

    def corrections_from(self, first: int = 0) -> list[tuple[int, Correction]]:
        """The corrections with the present indices of their frames, counted from the frame *first* of the preview."""
        shift = self.added_before(self.views) - first
        return [(index + shift, step) for index, step in self.corrections]

    def added_before(self, frames: Sequence[PreviewFrame]) -> int:
        """Number of the *frames* that were added before the corrected ones. They shift the stored indices."""
        return sum(frame.time < (self.masks_start or 0) for frame in frames)

    def with_parts(self, objects: Sequence[int] | None) -> tuple[int, ...] | None:
        """The IDs of the chosen *objects* and of their :attr:`parts`. None means all objects."""
        if objects is None:
            return None
        ids = dict.fromkeys(objects)
        for part, owner in sorted(self.parts.items()):  # a part has a higher ID than its owner
            if owner and owner in ids:
                ids[part] = None
        return tuple(ids)

    def with_upload_name(self, text: str) -> str:
        """Replace the internal file name in a message with the name of the upload."""
        return text.replace(self.clip, self.name)


JOB_JSON = TypeAdapter(ServedJob)
