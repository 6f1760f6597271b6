"""The state from which a stopped run continues."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from gsanet.segment.motion.large_frames import clip_changed_error
from gsanet.segment.result import FrameResult, no_image
from gsanet.segment.settings import SETTINGS
from gsanet.video.clip import Clip, Frame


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


class Sighting(NamedTuple):
    """An object in a finished frame."""

    frame: int
    id: int
    area: int
    is_picked: bool = True


def resume_after(
    clip: Clip, count: int, sightings: Iterable[Sighting], stored: Callable[[Frame], FrameResult]
) -> ResumePoint:
    """The state after the first *count* frames of a *clip*, for a journal and for a job of the app.

    Args:
        sightings: of all objects in these frames, in the order of the frames.
        stored: returns the finished result of a frame.

    Raises:
        GsanetError: the clip no longer has these frames.
    """

    def read(index: int) -> FrameResult:
        if not (frames := [*clip.frames_at([index])]):
            raise clip_changed_error(clip, index)
        return stored(frames[0])

    highest_id = 0
    largest: dict[int, tuple[int, int]] = {}
    for index, id, area, is_picked in sightings:
        highest_id = max(highest_id, id)
        if is_picked:
            largest[id] = max(largest.pop(id, (0, 0)), (area, index))
    indices = {id: index for id, (_, index) in [*largest.items()][-SETTINGS.recognized :]}
    views = {index: read(index).copy_with(image=no_image, backdrop=None) for index in {*indices.values()}}
    return ResumePoint(read(count - 1), {id: views[index] for id, index in indices.items()}, highest_id, read)
