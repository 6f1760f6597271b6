"""Gives cut-outs the colors of a source with more than 8 bits. The source is decoded a second time for them."""

from collections.abc import Iterator
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.readers.video_file import VideoFile


class SourceColors:
    """Reads what the 8-bit frames of a video have lost."""

    def __init__(self, video: VideoFile) -> None:
        self._video = video.with_16_bits()
        self._frames: Iterator[Frame] | None = None
        self._last: Frame | None = None  # the files of several objects ask for the same frame

    @classmethod
    def of(cls, clip: Clip) -> SourceColors | None:
        """The reader for a clip; None if its frames have all bits of the source, or are tone-mapped."""
        video = clip.whole
        return cls(video) if isinstance(video, VideoFile) and video.has_more_bits else None

    def remainder(self, name: str, image: ImageArray) -> NDArray[np.int16]:
        """The source minus the *image* (H,W,3) of the frame with this *name*, in 1/256 levels. Call it in frame order.

        Raises:
            GsanetError: the file has changed in the meantime.
        """
        if self._frames is None:
            self._frames = self._video.frames_at(range(int(name), self._video.length))
        if self._last is None or self._last.name != name:
            self._last = next((frame for frame in self._frames if frame.name == name), None)
        if (frame := self._last) is None:
            raise GsanetError(f"{self._video.path} changed while it was read: frame {name} is missing")
        return (frame.image - 256 * image.astype(np.int32)).clip(-256, 256).astype(np.int16)


def add_remainder(image: ImageArray, alpha: ImageArray, remainder: NDArray[np.int16]) -> NDArray[Any]:
    """16-bit RGBA (H,W,4) of an RGB or RGBA *image*, with the *remainder* where the subject's *alpha* (H,W) is above 0.

    Colors have 256 times their 8-bit values, which swscale expects. Alpha has the full range.
    """
    colors = 256 * image[..., :3].astype(np.int32) + remainder * (alpha > 0)[..., None]
    opacity = image[..., 3] * np.uint16(257) if image.shape[2] == 4 else np.full(alpha.shape, 65535, np.uint16)
    return np.dstack([colors.clip(0, 65535).astype(np.uint16), opacity])
