"""The request of a job that renders a download."""

from dataclasses import dataclass, field
from typing import Literal

from gsanet.preview.download.options import ExportOptions
from gsanet.preview.frames import PreviewFrame
from gsanet.results.correct.options import Steps


@dataclass(frozen=True)
class ExportRequest:
    """Renders a file from some frames of a preview."""

    options: ExportOptions
    views: list[PreviewFrame]
    background: str | None = None
    """Name of an uploaded background image or video in the folder of the job."""
    corrections: Steps = field(default_factory=list)
    """Those of the preview. Their indices count from the first of the *views*."""
    marked_shots: list[int] = field(default_factory=list)
    """The numbers of the shots with corrections."""
    task: Literal["export"] = "export"
