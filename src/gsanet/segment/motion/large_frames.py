"""Memory limits for large frames: their images are decoded a second time.

A result follows many frames after its image was decoded. Above 2560x1440 the waiting images would take most of the
memory. A second decoder reads them again instead, and the tracker gets reduced images.

Above 1280x720, only the frames between key frames wait without their images, except with ``fast``.
That changes no mask.
"""

from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager

from gsanet.segment.motion.frames import FrameInfo, Reread
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.yuv import Pixels

NETWORK_SIDE = 1920
"""Long side of the reduced images that wait for the tracker."""


def frames_from(clip: Clip, start: int) -> Generator[Frame]:
    """The frames of a clip from the index *start* on."""
    yield from clip.frames_at(range(start, clip.length or 0)) if start else iter(clip)


@contextmanager
def reread_images(clip: Clip, start: int = 0) -> Iterator[Reread]:
    """Decodes the clip again from frame *start*. Yields a function that returns the images of frames, in order.

    That function raises a GsanetError if the clip has changed in the meantime.
    """
    frames = frames_from(clip, start)

    def image_of(info: FrameInfo) -> Pixels:
        frame = next((own for own in frames if own.index == info.index), None)
        if frame is None or frame.size != info.size:
            raise clip_changed_error(clip, info.index)
        return frame.pixels

    with closing(frames):
        yield image_of


def clip_changed_error(clip: Clip, index: int) -> GsanetError:
    """The error for frame *index* missing when *clip* is decoded again."""
    return GsanetError(f"{clip.path or clip.name} changed while it was read: frame {index} is missing")
