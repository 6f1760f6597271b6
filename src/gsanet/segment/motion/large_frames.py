"""Memory limits for large frames: shorter queues, and images that are decoded a second time.

A result follows many frames after its image was decoded. Above 2560x1440 the waiting images would take most of the
memory. A second decoder reads them again instead, and the second network gets reduced images.
"""

from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager

from gsanet.segment.motion.frames import FrameInfo
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.writers.formats import HUGE, LARGE

NETWORK_SIDE = 1920
"""Long side of the reduced images that wait for the second network."""


def queue_size(pixels: int, count: int) -> int:
    """Number of frames that may wait between two stages: *count*, one of large frames, none of huge ones."""
    if pixels > HUGE:
        return 0
    return 1 if pixels > LARGE else count


@contextmanager
def reread_images(clip: Clip) -> Iterator[Callable[[FrameInfo], ImageArray]]:
    """Decodes the clip again. Yields a function that returns the image of a frame; call it in frame order.

    That function raises a GsanetError if the clip has changed in the meantime.
    """
    frames = iter(clip)

    def image_of(info: FrameInfo) -> ImageArray:
        frame = next((own for own in frames if own.index == info.index), None)
        if frame is None or frame.image.shape[:2] != info.size:
            raise clip_changed_error(clip, info.index)
        return frame.image

    try:
        yield image_of
    finally:
        if isinstance(frames, Generator):
            frames.close()


def clip_changed_error(clip: Clip, index: int) -> GsanetError:
    """The error for frame *index* missing when *clip* is decoded again."""
    return GsanetError(f"{clip.path or clip.name} changed while it was read: frame {index} is missing")
