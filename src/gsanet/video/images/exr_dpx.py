"""Reads OpenEXR, DPX and Radiance images with FFmpeg. PIL does not support them."""

import re
import struct
from pathlib import Path
from typing import cast

import av
import cv2
import numpy as np
from av.codec.context import CodecContext
from av.packet import Packet
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame

from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import cpu_count
from gsanet.video.color.bit_depth import Values
from gsanet.video.color.frame_to_rgb import DisplayInfo, RgbConverter, is_16_bit, is_float
from gsanet.video.color.hdr import LINEAR
from gsanet.video.color.primaries import BT709, Chromaticities
from gsanet.video.color.yuv import plane_arrays
from gsanet.video.images.io import image_type

FILM = ("exr", "dpx", "hdr")
"""Types of :func:`gsanet.video.images.io.image_type` that this module reads. FFmpeg's decoders have the same names."""

_OTHER_HDR = b"#?RGBE"
"""Signature of Radiance files by some programs. FFmpeg does not accept it."""


def read_exr_dpx(file: Path) -> Values:
    """Reads an image as a viewer displays it: uint8 RGB (H,W,3) or RGBA (H,W,4).

    Images with 16 bits are returned as stored (H,W,3), because a camera may use fewer bits. Floating point is linear
    light with white at 1. The primaries of OpenEXR are converted to those of sRGB, but logarithmic film scans are not.

    Raises:
        GsanetError: the file has another format, is truncated, or FFmpeg cannot read it.
    """
    data = file.read_bytes()
    kind = image_type(file)
    hint, chromaticities = "", BT709
    try:
        context = cast(VideoCodecContext, CodecContext.create(kind or "", "r"))
        context.thread_type, context.thread_count = "SLICE", min(cpu_count(), 4)
        if kind == "exr":
            attributes = _checked_attributes(data)
            if stored := attributes.get(b"chromaticities"):
                chromaticities = Chromaticities.of(struct.unpack("<8f", stored))
            hint = ", or without channels R, G and B outside of layers"
            # Blender also stores layers for light, depth and others.
            if layer := re.search(rb"([^\0]*\bCombined)\.R\0", attributes[b"channels"]):
                context.options = {"layer": layer[1].decode()}
        elif data.startswith(_OTHER_HDR):
            data = b"#?RADIANCE" + data[len(_OTHER_HDR) :]
        frame = [*context.decode(Packet(data)), *context.decode(None)][0]
    except av.FFmpegError, LookupError, ValueError, struct.error:
        reason = f"damaged or cut off{hint}"
        raise GsanetError(f"{file} cannot be read as an image ({reason}): restore it or remove it") from None
    if is_float(frame) and len(frame.planes) >= 3 and chromaticities.needs_conversion():
        _convert_primaries(frame, chromaticities)
    # The transfer function of DPX files is ignored: programs such as FFmpeg write "linear" into all of them.
    unspecified = 2
    transfer = LINEAR if is_float(frame) else unspecified
    converter = RgbConverter(DisplayInfo(context.colorspace, transfer, primaries=unspecified))
    return converter.values(frame) if is_16_bit(frame) else converter.to_rgb(frame)


def _convert_primaries(frame: VideoFrame, chromaticities: Chromaticities) -> None:
    """Converts a *frame* with float planes to BT.709, before values below 0 or above 1 are clipped."""
    green, blue, red, *_ = plane_arrays(frame, f"f{frame.format.components[0].bits // 8}")
    light = np.nan_to_num(np.dstack([red, green, blue])).astype(np.float32)
    converted = cv2.transform(light, chromaticities.to_bt709()).clip(0, 1)
    red[:], green[:], blue[:] = np.moveaxis(converted, 2, 0)


def _checked_attributes(data: bytes) -> dict[bytes, bytes]:
    """Returns the attributes of an OpenEXR file after checking that the file is complete. FFmpeg decodes missing pixels
    as black without an error, and does not report the attributes. Of several parts, it decodes the first.

    Raises:
        LookupError, ValueError, struct.error: the last block is missing or truncated.
    """
    position, is_tiled, is_multipart = 8, bool(data[5] & 0x02), bool(data[5] & 0x10)
    attributes: dict[bytes, bytes] = {}
    while data[position]:
        while data[position]:  # name, type, number of bytes, value
            name = data[position : data.index(0, position)]
            start = data.index(0, position + len(name) + 1) + 5
            position = start + struct.unpack_from("<I", data, start - 4)[0]
            attributes.setdefault(name, data[start:position])
        position += is_multipart  # multi-part headers end with another zero
    position += 1
    (first,) = struct.unpack_from("<Q", data, position)
    offsets = np.frombuffer(data, "<u8", max(0, first - position) // 8, position)
    last = int(offsets.max()) if offsets.all() else len(data)  # the offset table is written last
    last += 4 * is_multipart + (16 if is_tiled else 4)
    if last + 4 + struct.unpack_from("<I", data, last)[0] > len(data):
        raise ValueError("cut off")
    return attributes
