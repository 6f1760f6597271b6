"""The state of a preview: its frames, and the corrections that their masks follow."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from gsanet.preview.correct.losses import LostChoice
from gsanet.preview.correct.marked_shots import MarkedShot
from gsanet.preview.correct.unfinished import Unfinished, WaitingStep
from gsanet.preview.frames import PreviewFrame, PreviewPosition
from gsanet.results.correct.options import Steps


@dataclass(frozen=True)
class Playback:
    """What a player needs beside the frames."""

    fps: float = 24.0
    pixel_aspect: float = 1.0
    sound: bool = False
    """Whether the file with the sound is written."""
    draft: PreviewPosition | None = None
    """The first frame, segmented as a photo. It is ready seconds before the others."""


@dataclass
class PreviewState:
    """Metadata of the files of a preview."""

    views: list[PreviewFrame] = field(default_factory=list)
    """The finished frames."""
    drafts: list[PreviewFrame] = field(default_factory=list)
    """All frames while a correction runs. At first, they are those of its source."""
    playback: Playback = Playback()
    things: dict[int, list[dict[str, Any]]] = field(default_factory=dict)
    """Things of each shot that a client has asked for."""
    corrections: Steps = field(default_factory=list)
    """All corrections of the clip, the oldest first."""
    applied: int = 0
    """Number of corrections that come from earlier jobs, or that have begun."""
    unfinished: Unfinished = field(default_factory=Unfinished)
    """Remaining work of the corrections. At first, it is that of a stopped source, without the new corrections."""
    masks_start: float | None = None
    """Time of the frame that has the index 0 in the corrections, if they come from a job of a shorter part."""
    parts: dict[int, int] = field(default_factory=dict)
    """ID of each separate region that marks have added -> ID of the object with which it stays, or 0."""
    outside: list[MarkedShot] = field(default_factory=list)
    """The corrected shots outside the part. A later job with their frames starts from their masks."""
    losses: list[LostChoice] = field(default_factory=list)
    """The choices that new runs have not repeated. Each stays until the user corrects its shot again."""

    @property
    def uncorrected(self) -> list[range]:
        """The runs of frames that a running or stopped correction has not finished."""
        return self.unfinished.frames_left(self.drafts or self.views) if self.unfinished else []

    @property
    def removing(self) -> list[int]:
        """IDs of the objects that a running or stopped correction has yet to remove."""
        work = self.unfinished
        if self.drafts:  # before its first report, the job has not planned its new corrections
            waiting = tuple(WaitingStep(step, False) for _, step in self.corrections[self.applied :])
            work = replace(work, waiting=waiting)
        return work.removed_ids(self.drafts or self.views) if work else []

    def corrections_from(self, first: int = 0) -> Steps:
        """The corrections with the present indices of their frames, counted from the frame *first*."""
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
