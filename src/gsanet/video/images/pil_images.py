"""PIL images that a program has opened. PIL hides their other frames, and drops the lower bits of their colors."""

import os
from contextlib import suppress
from pathlib import Path

import numpy as np
from PIL import Image

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.color.bit_depth import clip_levels, value_range
from gsanet.video.images.display import MOVING, DecodedImage, rgb_or_rgba
from gsanet.video.images.io import open_bytes


def is_animation(image: Image.Image) -> bool:
    """Whether an *image* stands for several frames. After ``seek``, it stands for the chosen one."""
    return image.format in (*MOVING, "TIFF") and getattr(image, "is_animated", False) and image.tell() == 0


def original_file(image: Image.Image) -> bytes | None:
    """Content of the file that an *image* was opened from. None if it has none, or if the program has changed it."""
    with suppress(GsanetError, OSError, ValueError):  # the file is closed, deleted or replaced
        if image.tell() == 0 and (data := _file_content(image)):
            with open_bytes(data, "the image") as stored:
                if _is_decoded(image):
                    stored.load()
                    image.load()  # after seek(0), WebP still has the pixels of another frame
                    is_same = stored == image
                else:  # decoding would close its file
                    is_same = (stored.size, stored.mode, stored.info) == (image.size, image.mode, image.info)
            return data if is_same else None
    return None


def pixels_of(image: Image.Image) -> ImageArray:
    """The current frame of an *image* in sRGB, as RGB or RGBA. Values of more than 8 bits are scaled as in a file."""
    if not image.mode.startswith(("I", "F")):
        return rgb_or_rgba(image)
    decoded = DecodedImage.of_deep(image, values := np.array(image))
    return decoded.to_srgb(None if decoded.states_white else clip_levels([value_range(values)], values.dtype.name))


def _is_decoded(image: Image.Image) -> bool:
    """Whether PIL has read the pixels of an opened *image*. Only then can a program have changed them."""
    if image.format in ("WEBP", "AVIF"):  # they have no tiles
        return getattr(image, "fp", None) is None
    return not getattr(image, "tile", None)


def _file_content(image: Image.Image) -> bytes:
    file = getattr(image, "fp", None)
    if file is None and (name := getattr(image, "filename", None)):
        return Path(os.fsdecode(name)).read_bytes()
    if (file := file or getattr(image, "_fp", None)) is None:  # GIF, PNG and TIFF keep it for their other frames
        return b""
    position = file.tell()
    file.seek(0)
    data: bytes = file.read()
    file.seek(position)
    return data
