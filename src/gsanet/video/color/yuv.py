"""Converts planar 8-bit YUV to RGB with correct rounding.

The fast code of swscale rounds down, which makes frames one to two levels darker. Its accurate code is slower than
OpenCV.
"""

from functools import cache

import cv2
import numpy as np
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray

_FORMATS = ("yuv420p", "yuvj420p")

_STRIP = 128
"""Rows that are converted at once. Small temporary arrays stay in the cache."""

_LUMA = {1: (0.2126, 0.0722), 4: (0.30, 0.11), 5: (0.299, 0.114), 7: (0.212, 0.087), 9: (0.2627, 0.0593)}
"""Color space of swscale -> weights of red and blue in luma (ITU-T H.273)."""


def is_plain_yuv(frame: VideoFrame) -> bool:
    """Whether :func:`yuv_to_rgb` takes this frame: 8-bit 4:2:0 with even sides, stored from top to bottom."""
    return frame.format.name in _FORMATS and frame.width % 2 == frame.height % 2 == 0 and frame.planes[0].line_size > 0


def yuv_to_rgb(frame: VideoFrame, color_space: int) -> ImageArray:
    """RGB (H,W,3) of a frame in a *color_space* of swscale."""
    y, u, v = (
        np.ndarray((plane.height, plane.width), np.uint8, memoryview(plane), strides=(plane.line_size, 1))
        for plane in frame.planes
    )
    full_range = frame.color_range == ColorRange.JPEG or frame.format.name.startswith("yuvj")
    matrix, rgb = _matrix(color_space, full_range), np.empty((*y.shape, 3), np.uint8)
    for top in range(0, len(y), _STRIP):
        rows, chroma_rows = slice(top, top + _STRIP), slice(top // 2, (top + _STRIP) // 2)
        cv2.transform(cv2.merge([y[rows], _doubled(u[chroma_rows]), _doubled(v[chroma_rows])]), matrix, rgb[rows])
    return rgb


@cache
def _matrix(color_space: int, full_range: bool) -> NDArray[np.float64]:
    """Affine map (3,4) from stored Y, U and V to RGB."""
    red, blue = _LUMA[color_space]
    luma = np.array([red, 1 - red - blue, blue])
    to_yuv = np.array([luma, ((0, 0, 1) - luma) / (2 - 2 * blue), ((1, 0, 0) - luma) / (2 - 2 * red)])
    spans, black = ((255, 255, 255), 0) if full_range else ((219, 224, 224), 16)
    to_rgb = np.linalg.inv(to_yuv) * 255 / spans
    return np.column_stack([to_rgb, -to_rgb @ (black, 128, 128)])


def _doubled(chroma: ImageArray) -> ImageArray:
    """A plane (h,w) in which each sample fills its four pixels, (2h,2w)."""
    return np.asarray(cv2.merge([chroma, chroma])).reshape(len(chroma), -1).repeat(2, axis=0)
