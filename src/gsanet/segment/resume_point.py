"""The state from which a stopped run continues."""

from collections.abc import Mapping
from dataclasses import dataclass

from gsanet.segment.result import FrameResult


@dataclass(frozen=True)
class ResumePoint:
    """Finished results of a clip, for :meth:`gsanet.Segmenter.stream`. They have no flow images or slot maps."""

    last: FrameResult
    """The last finished frame, with its image. It may be the last frame of the clip."""
    views: Mapping[int, FrameResult]
    """Picked ID -> the finished frame in which this object is largest, without image and backdrop. Empty without IDs.

    It has the ``SETTINGS.recognized`` objects that were visible most recently, the latest one last."""
    highest_id: int
    """Of all objects so far, picked or not. 0 without IDs."""
