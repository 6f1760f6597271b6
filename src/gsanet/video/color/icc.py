"""Converts images with ICC profiles to sRGB.

Phones store photographs in Display P3, many cameras in Adobe RGB, and print images are in CMYK. Read as sRGB, their
colors look dull, also in cutouts.
"""

import io
from contextlib import suppress
from functools import lru_cache
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray
from PIL import Image

if TYPE_CHECKING:
    from PIL import ImageCms

_SPACES = {"RGB": "RGB", "RGBA": "RGB", "CMYK": "CMYK"}
"""Mode of an image -> color space of a matching profile."""


def in_srgb(image: Image.Image) -> Image.Image:
    """Converts an RGB, RGBA or CMYK image to sRGB, as RGB or RGBA.

    Images without a profile, with an unreadable one or with sRGB do not change.
    """
    data = image.info.get("icc_profile")
    if not isinstance(data, bytes) or image.mode not in _SPACES:
        return image
    from PIL import ImageCms  # few images need this import, and it slows down the start

    with suppress(ImageCms.PyCMSError, OSError, ValueError, ImportError):
        if (transform := _transform(data, image.mode)) is not None:
            return ImageCms.applyTransform(image, transform) or image
    return image


def in_srgb_with(profile: bytes | None, pixels: NDArray[np.uint8]) -> NDArray[np.uint8]:
    """Converts RGB (H,W,3) or RGBA (H,W,4) from the color space of an ICC profile to sRGB. Without a profile, nothing
    changes."""
    if profile is None:
        return pixels
    image = Image.fromarray(pixels)
    image.info["icc_profile"] = profile
    return np.array(in_srgb(image))


@lru_cache(maxsize=8)
def _transform(data: bytes, mode: str) -> ImageCms.ImageCmsTransform | None:
    """Color transform to sRGB. None if the profile is sRGB or has another color space than the image.

    Raises:
        PyCMSError, OSError, ValueError: the profile cannot be read.
    """
    from PIL import ImageCms

    profile = ImageCms.ImageCmsProfile(io.BytesIO(data))
    if profile.profile.xcolor_space.strip() != _SPACES[mode]:
        return None
    transform = ImageCms.buildTransform(
        profile,
        ImageCms.createProfile("sRGB"),
        mode,
        "RGB" if mode == "CMYK" else mode,
        ImageCms.Intent.RELATIVE_COLORIMETRIC,
    )
    if mode == "CMYK":
        return transform
    steps = np.linspace(0, 255, 6).astype(np.uint8)
    colors = np.stack(np.meshgrid(steps, steps, steps), axis=-1).reshape(6, 36, 3)
    samples = Image.fromarray(colors).convert(mode)
    converted = ImageCms.applyTransform(samples, transform) or samples
    difference = np.abs(np.asarray(converted, np.int16) - np.asarray(samples, np.int16)).max()
    return transform if difference > 2 else None  # there are many variants of the sRGB profile
