"""The state from which a stopped run continues."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from gsanet.segment.result import FrameResult
from gsanet.segment.settings import SETTINGS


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
    read: Callable[[int], FrameResult] | None = None
    """Returns the finished frame with an index. That of a click shows the corrected objects."""


def largest_views(sightings: Iterable[tuple[int, int, int]]) -> dict[int, int]:
    """Chooses the frames of :attr:`ResumePoint.views`. Returns ID -> position of its frame.

    Args:
        sightings: ID, area and position of the frame, for each picked object in each frame, in their order.
    """
    largest: dict[int, tuple[int, int]] = {}
    for id, area, position in sightings:
        largest[id] = max(largest.pop(id, (0, 0)), (area, position))
    return {id: position for id, (_, position) in [*largest.items()][-SETTINGS.recognized :]}
