"""Renders cut-outs and composites for video encoders, without a way through RGB."""

from dataclasses import replace

import cv2
import numpy as np
from av.video.reformatter import VideoReformatter
from numpy.typing import NDArray

from gsanet.results.render import FrameRenderer
from gsanet.segment.matting.colors import cutout_planes
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray
from gsanet.video.color.tags import default_matrix, rgb_to_yuv
from gsanet.video.color.yuv import Pixels, YuvImage
from gsanet.video.resize import resize
from gsanet.video.writers.output_file import OutputFile


class YuvRenderer:
    """Renders the *content* of the consecutive frames of one *file*.

    Edits, other contents, and frames or files with other pixel formats take the way through RGB.
    """

    def __init__(self, content: str, file: OutputFile) -> None:
        self._content, self._file = content, file
        self._converter = VideoReformatter()
        self._background: tuple[ImageArray, YuvImage] | None = None

    def __call__(self, frame: FrameRenderer, remainder: NDArray[np.int16] | None = None) -> Pixels:
        """The image of the next frame. *remainder*: as for :meth:`FrameRenderer.render`; only ProRes has one."""
        source, result = frame.result.pixels, frame.result
        is_plain = self._content in ("cutout", "composite") and not frame.is_edited
        if not (is_plain and isinstance(source, YuvImage) and self._file.takes(source)):
            return frame.render(self._content, remainder)
        cutout = cutout_planes(source, frame.region)
        if self._content == "cutout" or frame.background is None:
            return cutout
        assert cutout.alpha is not None
        return _composite(cutout, self._to_planes(frame.background(result, cutout.alpha)))

    def _to_planes(self, background: ImageArray) -> YuvImage:
        """A color or a photograph is converted once."""
        if self._background is None or self._background[0] is not background:
            matrix = default_matrix(background.shape[1], background.shape[0])
            self._background = (
                background,
                YuvImage.of(rgb_to_yuv(self._converter, background, "yuv420p", matrix), matrix),
            )
        return self._background[1]


def _composite(cutout: YuvImage, background: YuvImage) -> YuvImage:
    assert cutout.alpha is not None
    half = resize(cutout.alpha, cutout.u.shape[:2])
    y, u, v = map(_blend, cutout.yuv, background.yuv, (cutout.alpha, half, half))
    return replace(cutout, y=y, u=u, v=v, alpha=None)


def _blend(front: ImageArray, back: ImageArray, alpha: ImageArray) -> ImageArray:
    """One plane (h,w) over another one."""
    blended = back.copy()
    if box := bounding_box(alpha > 0):
        weight = alpha[box].astype(np.float32)
        blended[box] = cv2.blendLinear(front[box], back[box], weight, 255 - weight)
    return blended
