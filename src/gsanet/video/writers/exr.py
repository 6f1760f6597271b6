"""Writes OpenEXR images for compositing programs."""

from fractions import Fraction
from pathlib import Path

import av
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.files import atomic_write

_SRGB = np.arange(256, dtype=np.float32) / 255
_LINEAR = np.where(_SRGB <= 0.04045, _SRGB / 12.92, ((_SRGB + 0.055) / 1.055) ** 2.4)
"""Linear light of each 8-bit value (IEC 61966-2-1)."""


def write_exr(path: Path, image: NDArray[np.uint16], pixel_aspect: Fraction = Fraction(1)) -> None:
    """Writes 8-bit sRGB with straight 16-bit alpha (H,W,4) as premultiplied half floats in linear light."""
    alpha = image[..., 3:] / np.float32(65535)
    # FFmpeg truncates to half floats, and NumPy rounds.
    rgba = np.dstack((_LINEAR[image[..., :3]] * alpha, alpha)).astype(np.float16).astype(np.float32)
    encoder = av.CodecContext.create("exr", "w")
    encoder.height, encoder.width, encoder.pix_fmt = image.shape[0], image.shape[1], "gbrapf32le"
    encoder.sample_aspect_ratio, encoder.options = pixel_aspect, {"format": "half", "compression": "zip1"}
    (packet,) = encoder.encode(av.VideoFrame.from_ndarray(rgba, format="gbrapf32le")) + encoder.encode(None)
    with atomic_write(path) as temporary:
        temporary.write_bytes(bytes(packet))
