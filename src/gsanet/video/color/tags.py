"""Converts frames of written videos to YUV, and tags the video with the color matrix used.

Some players ignore the tag, and use BT.709 for HD and BT.601 for smaller video. The writer makes the same choice, so
both kinds of players show correct colors.
"""

import numpy as np
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange, Interpolation, VideoReformatter

from gsanet.utils.types import ImageArray

SWSCALE_MATRICES = {1: 1, 4: 4, 5: 5, 6: 5, 7: 7, 9: 9, 10: 9}
"""Matrix coefficients of ITU-T H.273 -> color spaces of swscale: 5 is BT.601, and 9 is BT.2020."""

_BT709 = 1
"""Code point of ITU-T H.273 for primaries and transfer function. BT.709 has the primaries of sRGB, in which clips store
RGB."""


def default_matrix(width: int, height: int) -> int:
    """Matrix coefficients of ITU-T H.273 that players assume for untagged video of this size: BT.709 for HD, BT.601
    for smaller video."""
    return 1 if width >= 1280 or height > 576 else 6


def tag_stream(context: VideoCodecContext, matrix: int) -> None:
    """Sets matrix, primaries, transfer function and range of the stream. Call it before the first frame is encoded."""
    context.colorspace = matrix
    context.color_primaries = context.color_trc = _BT709
    context.color_range = ColorRange.MPEG  # limited range: luma is stored in 16..235


def rgb_to_yuv(converter: VideoReformatter, image: ImageArray, pixels: str, matrix: int) -> VideoFrame:
    """Converts RGB (H,W,3) or RGBA (H,W,4) to a tagged frame in the pixel format *pixels*.

    RGBA may have 16 bits (:mod:`gsanet.video.readers.source_colors`).
    """
    rgb_format = "rgb24" if image.shape[-1] == 3 else "rgba" if image.itemsize == 1 else "rgba64le"
    image = np.ascontiguousarray(image)
    # If rows are not a multiple of 64 bytes, the vector code of swscale reads beyond their end. Other images need no
    # copy, which would take 100 MB for 8K.
    needs_copy = image.strides[0] % 64 or image.itemsize > 1
    create_frame = VideoFrame.from_ndarray if needs_copy else VideoFrame.from_numpy_buffer
    rgb_frame = create_frame(image, format=rgb_format)
    frame = converter.reformat(
        rgb_frame,
        format=pixels,
        src_colorspace=SWSCALE_MATRICES[matrix],
        dst_colorspace=SWSCALE_MATRICES[matrix],
        interpolation=Interpolation.BILINEAR,  # accurate rounding takes twice as long, and changes chroma by 1 at most
        src_color_range=ColorRange.JPEG,
        dst_color_range=ColorRange.MPEG,
    )
    return tag_frame(frame, matrix)


def tag_frame(frame: VideoFrame, matrix: int) -> VideoFrame:
    """Gives a frame the tags of :func:`tag_stream`."""
    frame.colorspace, frame.color_range = matrix, ColorRange.MPEG
    frame.color_primaries = frame.color_trc = _BT709  # ProRes takes these tags from the frame
    return frame
