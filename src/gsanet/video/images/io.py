"""Reads and writes images and masks as stored.

The EXIF orientation is not applied, so images, masks and flow with the same name always align. Only the first frame of
an animation is read. Datasets need this. :mod:`gsanet.video.images.display` reads images as a viewer displays them.

Functions that read raise a GsanetError if a file does not exist, is not an image, or is truncated. Functions that write
raise it if the file cannot be written.
"""

import io
import struct
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Lock
from typing import Any, cast

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, PngImagePlugin, UnidentifiedImageError

from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint
from gsanet.utils.files import atomic_write
from gsanet.utils.limits import MAX_IMAGE_PIXELS
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray

Mask = NDArray[np.bool_]
"""(H,W), true on the object."""

_ENDINGS = "png jpg jpeg jpe jfif webp bmp dib tif tiff gif ppm pgm pbm pnm jp2 avif apng heic heif hif tga"
FILM_SUFFIXES = frozenset((".exr", ".dpx", ".hdr"))
"""Extensions of film and visual effects formats in lower case (:mod:`gsanet.video.images.exr_dpx`)."""

SUFFIXES = FILM_SUFFIXES | {f".{ending}" for ending in _ENDINGS.split()}
"""Extensions of image files in lower case."""

_SIGNATURES = {
    b"\x89PNG": "png", b"\xff\xd8\xff": "jpeg", b"GIF8": "gif",
    b"II*\0": "tiff", b"MM\0*": "tiff", b"II+\0": "tiff", b"MM\0+": "tiff",
    b"v/1\x01": "exr", b"SDPX": "dpx", b"XPDS": "dpx", b"#?RA": "hdr", b"#?RG": "hdr",
}  # fmt: skip
"""First bytes of a file -> image type."""

_BRANDS = {b"avif": "avif", b"avis": "avif"} | dict.fromkeys(
    (b"heic", b"heix", b"heim", b"heis", b"mif1", b"heif"), "heif"
)
"""Brands of files in the ISO container -> image type."""

_RUN_LENGTHS = 3
"""zlib's Z_RLE. On smooth images such as flow and masks, it compresses as well as level 6 and is four times as fast."""

# Errors of PIL's decoders for files that are empty, truncated, damaged, of another type or too large.
_DECODING_ERRORS = (
    OSError, SyntaxError, ValueError, EOFError, IndexError, RuntimeError, struct.error, Image.DecompressionBombError
)  # fmt: skip

_changing_limit = Lock()


@contextmanager
def open_image(path: Path) -> Iterator[Image.Image]:
    """Opens an image file with PIL. Decode it inside the ``with`` block."""
    try:
        with _open(path) as image:
            yield image
    except _DECODING_ERRORS as error:
        raise _unreadable(path, error) from None


@contextmanager
def open_bytes(data: bytes, name: str) -> Iterator[Image.Image]:
    """Opens an image file in memory, as :func:`open_image` does. Messages call it *name*."""
    try:
        with _of_any_size(io.BytesIO(data)) as image:
            yield image
    except _DECODING_ERRORS as error:
        reason = "its format is unknown" if isinstance(error, UnidentifiedImageError) else error
        raise GsanetError(f"{name} cannot be read as an image ({reason})") from None


def read_size(path: Path) -> tuple[int, int]:
    """Stored (height, width) by the file header, without decoding."""
    with open_image(path) as image:
        return image.height, image.width


def read_rgb(path: Path) -> ImageArray:
    """Reads RGB (H,W,3). Gray is repeated, 16 bits are reduced to 8, and alpha is dropped."""
    with open_image(path) as image:
        if image.mode.startswith(("I", "F")):
            gray = np.asarray(image)
            # Values above 255 mean 16 bits. PIL would clip them instead of scaling.
            scaled = np.clip(gray if gray.max() <= 255 else gray / 257, 0, 255).astype(np.uint8)
            return np.repeat(scaled[..., None], 3, axis=2)
        return np.array(image.convert("RGB"))


def read_mask(path: Path) -> Mask:
    """Reads a mask (H,W) written by :func:`write_mask`. Pixels brighter than half are true.

    :mod:`gsanet.data.mask_rules` reads the many formats of annotations.
    """
    return object_mask(read_rgb(path)[..., 0] / np.float32(255))


def write_mask(path: Path, mask: Mask) -> None:
    """Writes a mask (H,W) atomically as an 8-bit PNG of 0 and 255. The folder must exist."""
    if mask.ndim != 2 or mask.dtype != np.bool_:
        raise ValueError(f"a mask must be bool (H,W), got {mask.dtype} {mask.shape}")
    write_image(path, mask.astype(np.uint8) * np.uint8(255))


def write_ids(path: Path, ids: NDArray[np.uint16]) -> None:
    """Writes object IDs (H,W) atomically as an 8-bit PNG with the DAVIS palette. The folder must exist.

    A palette has 256 entries, and 0 is the background. ID 256 is therefore written as 1, 257 as 2 and so on.
    """
    indices = np.where(ids > 0, (ids - 1) % 255 + 1, 0).astype(np.uint8)
    image = Image.fromarray(indices, "P")
    image.putpalette(PALETTE.tobytes())
    with atomic_write(path) as temporary_path:
        image.save(temporary_path, format="PNG", compress_level=3, compress_type=_RUN_LENGTHS)


PALETTE = np.stack(
    [sum((np.arange(256) >> (3 * bit + channel) & 1) << (7 - bit) for bit in range(3)) for channel in range(3)], axis=1
).astype(np.uint8)
"""RGB colors (256,3) of the object IDs, as in Pascal VOC and DAVIS. The bits of an ID go to red, green and blue in
turn."""


def write_rgb(path: Path, image: ImageArray) -> None:
    """Writes an RGB image (H,W,3) atomically as a PNG. The folder must exist."""
    if image.ndim != 3 or image.shape[-1] != 3 or image.dtype != np.uint8:
        raise ValueError(f"an image must be uint8 (H,W,3), got {image.dtype} {image.shape}")
    write_image(path, image)


def write_image(path: Path, pixels: ImageArray | NDArray[np.uint16]) -> None:
    """Writes gray (H,W) of 8 or 16 bits, RGB (H,W,3) or RGBA (H,W,4) atomically as a PNG. The folder must exist."""
    with atomic_write(path) as temporary_path:
        Image.fromarray(pixels).save(temporary_path, format="PNG", compress_level=3, compress_type=_RUN_LENGTHS)


def encode_image(image: Image.Image, format: str, **options: Any) -> bytes:
    """Content of an image file. *format* and *options* are those of PIL."""
    buffer = io.BytesIO()
    image.save(buffer, format, **options)
    return buffer.getvalue()


def image_type(path: Path) -> str | None:
    """Type of an image file by its first bytes, such as ``jpeg``. None for other files, and for a few image formats.

    Motion JPEG videos begin with the same bytes as JPEG images.
    """
    with path.open("rb") as file:
        head = file.read(12)
    if head[4:8] == b"ftyp":
        return _BRANDS.get(head[8:])
    if head[:4] == b"RIFF" and head[8:] == b"WEBP":
        return "webp"
    return next((name for signature, name in _SIGNATURES.items() if head.startswith(signature)), None)


def decode_by_opencv(data: NDArray[np.uint8]) -> NDArray[Any] | None:
    """Decodes an image file in memory to its stored values, (H,W) or (H,W,K) in BGR order. None if OpenCV cannot.

    OpenCV's own messages are left out. Given a file name that is not UTF-8, it would crash the process.
    """
    level = cv2.utils.logging.setLogLevel(cv2.utils.logging.LOG_LEVEL_SILENT)
    try:
        return cv2.imdecode(data, cv2.IMREAD_UNCHANGED)
    except cv2.error:  # image above its size limit
        return None
    finally:
        cv2.utils.logging.setLogLevel(level)


def _open(path: Path) -> Image.Image:
    try:
        image = _of_any_size(path)
    except OSError:
        if image_type(path) != "heif":
            raise
    else:
        if image.format == "TIFF":
            # Given a file name, PIL memory-maps uncompressed gray images. For rotated images it then uses the row
            # length after rotation.
            cast(Any, image).filename = ""
        return image
    try:
        import pillow_heif
    except ImportError:
        raise GsanetError(
            f"{path} is a HEIC photograph, and these need pillow-heif: {install_hint('heif')}, or save it as JPEG"
        ) from None
    pillow_heif.register_heif_opener()
    return Image.open(path)


def _of_any_size(file: Path | io.BytesIO) -> Image.Image:
    """Open an image of up to MAX_IMAGE_PIXELS. PIL's own limit is lower than the 200 megapixels of some phones."""
    # PIL's limit for text and profiles in a PNG is 1 MB, and some programs write more metadata.
    PngImagePlugin.MAX_TEXT_CHUNK = max(PngImagePlugin.MAX_TEXT_CHUNK, 1 << 26)
    try:
        return Image.open(file)
    except Image.DecompressionBombError:
        with _changing_limit:
            limit = Image.MAX_IMAGE_PIXELS
            Image.MAX_IMAGE_PIXELS = MAX_IMAGE_PIXELS // 2  # PIL raises an error above twice its limit
            try:
                return Image.open(file)
            finally:
                Image.MAX_IMAGE_PIXELS = limit


def _unreadable(path: Path, error: Exception) -> GsanetError:
    if not path.exists():
        return GsanetError(f"no such file: {path}")
    if path.is_file() and path.stat().st_size == 0:
        return GsanetError(f"{path} is empty (0 bytes): restore it or remove it")
    if isinstance(error, Image.DecompressionBombError):
        return GsanetError(f"{path} has more than {MAX_IMAGE_PIXELS // 10**6} megapixels, the limit: scale it down")
    reason = str(error).replace(str(path), "").strip(" :'\"") or type(error).__name__
    return GsanetError(f"{path} cannot be read as an image ({reason}): restore it or remove it")
