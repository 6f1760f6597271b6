"""Messages between a batch and its workers. All are small and can be pickled.

Worker processes import this module before they set the number of threads, so it must not import NumPy.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Literal

from gsanet.model_files.models import DEFAULT_MODEL

if TYPE_CHECKING:
    from gsanet.results.resume.clip_jobs import Existing


@dataclass(frozen=True)
class BatchConfig:
    """Settings for all clips of a batch. Each worker gets them once and loads the model."""

    out: str
    """Output folder, or a URL that fsspec supports (``s3://bucket/masks``)."""
    model: str = DEFAULT_MODEL
    arguments: Mapping[str, Any] = field(default_factory=dict)
    """Arguments of :meth:`gsanet.segment.segmenter.Segmenter.from_pretrained`."""
    save: tuple[str, ...] = ()
    """Outputs (:data:`gsanet.results.store.folder_writer.KINDS`)."""
    background: str = "blur"
    existing: Existing = "error"
    working_directory: str = ""
    """Base folder of relative paths, for workers that start in another folder."""
    truth: str | None = None
    """Folder with ground truth masks, for panels."""


@dataclass(frozen=True)
class ClipResult:
    """Result of an attempt to segment a clip."""

    state: Literal["done", "kept", "failed"]
    frames: int = 0
    seconds: float = 0.0
    error: str | None = None
    """Error message in one line."""
    retryable: bool = False
    """Whether a retry may help, as after a disk or network error."""
    warnings: tuple[str, ...] = ()
    """Warnings about the clip."""
