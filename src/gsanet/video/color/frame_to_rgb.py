"""Converts decoded video frames to RGB as a player displays them."""

import re
import struct
import sys
from fractions import Fraction
from typing import Any, NamedTuple, cast

import numpy as np
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange, Interpolation, VideoReformatter
from av.video.stream import VideoStream
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray
from gsanet.video.color.alpha import ON_WHITE, composite_on_white, unpremultiply
from gsanet.video.color.bit_depth import Levels, to_uint8
from gsanet.video.color.container_crop import Crop
from gsanet.video.color.hdr import HLG, LINEAR, PQ, tone_map
from gsanet.video.color.orientation import UPRIGHT, Orientation, of_angle, of_matrix
from gsanet.video.color.tags import SWSCALE_MATRICES, default_matrix
from gsanet.video.color.yuv import Pixels, YuvImage, is_plain_yuv, ten_bits_to_rgb, with_planes
from gsanet.video.rational import as_fraction

_KINDS = {LINEAR: "linear light", PQ: "high dynamic range (PQ)", HLG: "high dynamic range (HLG)"}
"""Display names of transfer functions."""

_MIN_PLANES = 1280 * 720
"""Pixels of a frame that stays in its planes. The networks need smaller frames at nearly their full size."""

_ORDER = "be" if sys.byteorder == "big" else "le"

_SIXTEEN_BITS, _WITH_ALPHA = f"gbrp16{_ORDER}", f"gbrap16{_ORDER}"
"""Planar 16-bit formats. They are faster than RGB48."""

_ACCURATE = Interpolation.BILINEAR | Interpolation.FULL_CHR_H_INT | Interpolation.ACCURATE_RND
"""Flags of swscale. Without the last two, 8-bit RGB is two levels too dark."""


class DisplayInfo(NamedTuple):
    """Display metadata of a stream. Colors use the code points of ITU-T H.273.

    The first frame decides for the whole stream, because some codecs store display matrix and light level only with key
    frames.
    """

    matrix: int
    transfer: int
    primaries: int
    orientation: Orientation = UPRIGHT
    pixel_aspect: Fraction = Fraction(1)
    """As :attr:`gsanet.video.clip.Clip.pixel_aspect`."""
    crop: Crop = Crop()
    """Cropping by the container."""
    peak: float = 0
    """Maximum content light level (MaxCLL) in cd/m2; 0 if unknown."""

    @classmethod
    def of_stream(cls, stream: VideoStream) -> DisplayInfo:
        """Color metadata of the container, or of the decoder after the first frame is decoded."""
        context = stream.codec_context
        return cls(context.colorspace, context.color_trc, context.color_primaries)

    def with_first_frame(self, frame: VideoFrame, stream: VideoStream) -> DisplayInfo:
        """Combines the container's metadata in *self* with the metadata of the first decoded *frame*.

        Values of the decoder take precedence over values of the container.
        """
        codes = zip(DisplayInfo.of_stream(stream)[:3], self[:3], strict=True)
        # 0 and 2 mean "unspecified".
        matrix, transfer, primaries = (container if decoder in (0, 2) else decoder for decoder, container in codes)
        if is_float(frame):
            transfer = LINEAR
        if stream.codec_context.codec.canonical_name in ("png", "apng"):
            # PyAV frees the name of their ICC profile twice when side data are read, and the process crashes.
            orientation, peak = of_angle(frame.rotation), 0.0
        else:
            display_matrix, light = _side_data(frame, "DISPLAYMATRIX"), _side_data(frame, "CONTENT_LIGHT_LEVEL")
            orientation = UPRIGHT if display_matrix is None else of_matrix(struct.unpack("=9i", display_matrix))
            peak = 0.0 if light is None else float(struct.unpack_from("=I", light)[0])
        aspect = as_fraction(stream.sample_aspect_ratio) or Fraction(1)
        return DisplayInfo(
            matrix, transfer, primaries, orientation, 1 / aspect if orientation.transposed else aspect, self.crop, peak
        )


class RgbConverter:
    """Converts the frames of one pass over a clip to uint8 RGB (H,W,3).

    It applies color matrix, color range, tone mapping, alpha and the display matrix. Without a color matrix it uses
    BT.709 for HD and BT.601 for smaller frames, as players do.

    Args:
        info: display metadata of the stream, including its first frame.
        levels: black and white level of frames that are :func:`is_16_bit`. None: 0 and the largest value.
    """

    def __init__(self, info: DisplayInfo, levels: Levels | None = None) -> None:
        self._converter = VideoReformatter()
        self._info, self._levels = info, levels
        self._tone = tone_map(info.transfer, info.primaries, info.peak)

    def __call__(self, frame: VideoFrame) -> ImageArray:
        """Returns the displayed frame (H,W,3), cropped and rotated. Non-square pixels are not resampled."""
        return composite_on_white(self.to_displayed(frame))

    def to_displayed(self, frame: VideoFrame) -> NDArray[np.uint8]:
        """The same, but RGBA (H,W,4) if the frame has alpha."""
        return self._info.orientation.apply(self._info.crop.apply(self.to_rgb(frame)))

    def to_pixels(self, frame: VideoFrame) -> Pixels:
        """As :meth:`to_displayed`. A large frame that needs only a color matrix gives its planes, upright."""
        is_as_stored = self._tone is None and self._info.crop == Crop()
        if is_as_stored and is_plain_yuv(frame) and frame.width * frame.height >= _MIN_PLANES:
            stored = YuvImage.of(frame, self._color_space(frame))
            return with_planes(stored, map(self._info.orientation.apply, stored.yuv))
        return self.to_displayed(frame)

    def to_rgb(self, frame: VideoFrame) -> NDArray[np.uint8]:
        """Returns RGB (H,W,3) or RGBA (H,W,4) with straight alpha, before cropping and rotation."""
        if self._tone is not None:
            if is_float(frame) and len(frame.format.components) == 1:
                # swscale would treat single-channel floats as limited range.
                gray = self._converter.reformat(frame, format=f"grayf32{_ORDER}").to_ndarray()
                stored = np.repeat((np.clip(np.nan_to_num(gray), 0, 1) * 65535).astype(np.uint16)[..., None], 3, 2)
            elif is_plain_yuv(frame, bits=10):
                stored = ten_bits_to_rgb(frame, self._color_space(frame))
            else:
                stored = self._converted(frame, _WITH_ALPHA if _has_alpha(frame) else _SIXTEEN_BITS)
            return self._tone(unpremultiply(stored) if is_float(frame) else stored)
        if self._levels is not None and is_16_bit(frame):
            return to_uint8(self.values(frame), self._levels)
        return cast(NDArray[np.uint8], self._converted(frame, "rgba" if _has_alpha(frame) else "rgb24"))

    def has_more_bits(self, frame: VideoFrame) -> bool:
        """Whether :meth:`to_16_bits` takes this frame: color of more than 8 bits, without tone mapping."""
        components = frame.format.components
        return self._tone is None and len(components) >= 3 and components[0].bits > 8 and not is_16_bit(frame)

    def to_16_bits(self, frame: VideoFrame) -> NDArray[np.uint16]:
        """Returns the displayed frame (H,W,3), with 256 times the values of 8 bits. swscale uses this scale for YUV."""
        values = self.values(frame)
        if frame.format.is_rgb:
            values = values - (values >> 8)
        return self._info.orientation.apply(self._info.crop.apply(values))

    def values(self, frame: VideoFrame) -> NDArray[np.uint16]:
        """Returns the stored 16-bit values (H,W,3)."""
        return cast(NDArray[np.uint16], self._converted(frame, _SIXTEEN_BITS))

    def conversion_notes(self, frame: VideoFrame) -> list[str]:
        """Notes on the conversions of frames like this one that not every video needs."""
        notes = []
        if self._info.orientation != UPRIGHT:
            notes.append("its frames are rotated or mirrored by its display matrix")
        if self._tone is not None:
            name = _KINDS.get(self._info.transfer, "wide color")
            notes.append(f"{name} is converted for standard displays (BT.709)")
        if _has_alpha(frame) and np.any(self._converted(frame, "rgba")[..., 3] != 255):
            notes.append(ON_WHITE)
        return notes

    def _color_space(self, frame: VideoFrame) -> int:
        codes = (frame.colorspace, self._info.matrix, default_matrix(frame.width, frame.height))
        return next(SWSCALE_MATRICES[code] for code in codes if code in SWSCALE_MATRICES)

    def _converted(self, frame: VideoFrame, pixels: str) -> NDArray[np.generic]:
        is_rgb = frame.format.is_rgb or frame.format.has_palette
        is_gray = len(frame.format.components) < 3  # it always has full range
        matrix = self._color_space(frame)
        if pixels == "rgb24" and is_plain_yuv(frame):
            return YuvImage.of(frame, matrix)()
        return self._converter.reformat(
            frame,
            format=pixels,
            interpolation=_ACCURATE if pixels in ("rgb24", "rgba") and not is_rgb else None,
            src_colorspace=None if is_rgb else matrix,
            src_color_range=None if is_rgb else ColorRange.JPEG if is_gray else frame.color_range,
            dst_color_range=ColorRange.JPEG,
        ).to_ndarray()


def _has_alpha(frame: VideoFrame) -> bool:
    return frame.format.has_palette or any(component.is_alpha for component in frame.format.components)


def is_16_bit(frame: VideoFrame) -> bool:
    """Whether a frame is 16-bit gray or RGB. Such cameras may use fewer bits."""
    components = frame.format.components
    colored = len(components) > 1 and not frame.format.is_rgb
    return not (colored or is_float(frame)) and all(
        component.bits == 16 and not component.is_alpha for component in components
    )


def is_float(frame: VideoFrame) -> bool:
    """Whether a frame has floating-point values: linear light, with premultiplied alpha if it has alpha. Only OpenEXR,
    Radiance and PFM images have them."""
    return re.search("f(16|32)", frame.format.name) is not None


def _side_data(frame: VideoFrame, kind: str) -> bytes | None:
    try:
        data = cast(Any, frame.side_data).get(kind)
    except ValueError:
        return None  # this PyAV fails on side data of an unknown type
    return None if data is None else bytes(data)
