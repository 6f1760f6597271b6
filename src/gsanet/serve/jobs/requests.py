"""What a job does. Each kind of request has its own class, and names its worker processes."""

from dataclasses import dataclass
from typing import Annotated, Literal

from pydantic import Field

from gsanet.preview.correct.request import CorrectionRequest
from gsanet.preview.download.request import ExportRequest


@dataclass(frozen=True)
class SegmentationRequest:
    """Segments a clip."""

    preview: bool = False
    """Whether the job writes a preview for the page instead of result files."""
    background: str | None = None
    """Name of an uploaded background image or video in the folder of the job."""
    behind: str | None = None
    """The same for the layer between subject and background."""
    task: Literal["segment"] = "segment"


@dataclass(frozen=True)
class RenderRequest:
    """Writes result files from the masks of another job."""

    background: str | None = None
    behind: str | None = None
    """As in :class:`SegmentationRequest`."""
    task: Literal["render"] = "render"


JobRequest = Annotated[
    SegmentationRequest | CorrectionRequest | ExportRequest | RenderRequest, Field(discriminator="task")
]

JobKind = Literal["segmentation", "export", "correction"]
"""Each kind has its own worker processes and its own queue."""

KINDS: dict[type, JobKind] = {
    SegmentationRequest: "segmentation",
    CorrectionRequest: "correction",
    ExportRequest: "export",
    RenderRequest: "export",
}
