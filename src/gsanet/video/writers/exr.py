"""Writes OpenEXR images for compositing programs."""

from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.files import atomic_write
from gsanet.video.color.yuv import plane_arrays

_PIXELS = "gbrapf32le"

_SRGB = np.arange(256, dtype=np.float32) / 255
_LINEAR = np.where(_SRGB <= 0.04045, _SRGB / 12.92, ((_SRGB + 0.055) / 1.055) ** 2.4)
"""Linear light of each 8-bit value (IEC 61966-2-1)."""


def write_exr(path: Path, image: NDArray[np.uint16], pixel_aspect: Fraction = Fraction(1)) -> None:
    """Writes 8-bit sRGB with straight 16-bit alpha (H,W,4) as premultiplied half floats in linear light."""
    data = _encode(_linear_frame(image), pixel_aspect)
    with atomic_write(path) as temporary:
        temporary.write_bytes(data)


def _encode(frame: av.VideoFrame, pixel_aspect: Fraction) -> bytes:
    encoder = av.CodecContext.create("exr", "w")
    encoder.height, encoder.width, encoder.pix_fmt = frame.height, frame.width, _PIXELS
    encoder.sample_aspect_ratio, encoder.options = pixel_aspect, {"format": "half", "compression": "zip1"}
    (packet,) = encoder.encode(frame) + encoder.encode(None)
    return bytes(packet)


def _linear_frame(image: NDArray[np.uint16]) -> av.VideoFrame:
    """The *image* of :func:`write_exr` for the encoder. Only partly transparent pixels need arithmetic."""
    frame, (*colors, alpha) = av.VideoFrame(image.shape[1], image.shape[0], _PIXELS), cv2.split(image)
    green, blue, red, opacity = plane_arrays(frame, "<f4")
    is_opaque = alpha == 65535
    soft = np.divmod(np.flatnonzero((alpha > 0) & ~is_opaque), alpha.shape[1])
    weights = alpha[soft] / np.float32(65535)
    for plane, values in zip((red, green, blue), colors, strict=True):
        plane[:] = cv2.LUT(values.astype(np.uint8) * is_opaque, _rounded(_LINEAR))
        plane[soft] = _rounded(_LINEAR[values[soft]] * weights)
    opacity[:] = is_opaque
    opacity[soft] = _rounded(weights)
    return frame


def _rounded(values: NDArray[np.float32]) -> NDArray[np.float32]:
    """The nearest half floats. FFmpeg would truncate the *values*."""
    return values.astype(np.float16).astype(np.float32)
