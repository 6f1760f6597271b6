"""Writes a single image with its metadata."""

import zlib
from fractions import Fraction
from pathlib import Path
from typing import Any

from numpy.typing import NDArray
from PIL import Image, PngImagePlugin

from gsanet.utils.files import atomic_write
from gsanet.utils.types import ImageArray
from gsanet.video.resize import limit_size
from gsanet.video.writers.frame_writer import FrameWriter
from gsanet.video.writers.metadata import PhotoMetadata

IMAGE_FORMATS = {".png": "PNG", ".webp": "WEBP", ".jpg": "JPEG", ".jpeg": "JPEG"}
"""Suffixes of files that show one frame, with the name of the format in PIL."""

LARGEST = {"PNG": 2**31 - 1, "WEBP": 16_383, "JPEG": 65_500}
"""Maximum width and height of each format in pixels. Larger images are scaled down."""


def write_photo(path: Path, pixels: NDArray[Any], metadata: PhotoMetadata, *, durable: bool = False) -> None:
    """Writes gray (H,W), RGB (H,W,3) or RGBA (H,W,4) atomically, in the format of the suffix. The folder must exist.

    Args:
        durable: as for :func:`gsanet.utils.files.atomic_write`.

    Raises:
        GsanetError: the file cannot be written.
    """
    format = IMAGE_FORMATS[path.suffix.lower()]
    options: dict[str, Any] = {"compress_level": 3, "compress_type": zlib.Z_RLE} if format == "PNG" else {"quality": 95}
    options |= {name: value for name, value in metadata._asdict().items() if value}
    if format == "PNG" and metadata.xmp:
        options["pnginfo"] = PngImagePlugin.PngInfo()
        options["pnginfo"].add_itxt("XML:com.adobe.xmp", metadata.xmp)
    with atomic_write(path, durable=durable) as file:
        Image.fromarray(limit_size(pixels, LARGEST[format])).save(file, format, **options)


class ImageWriter(FrameWriter):
    """Writes the only frame of a clip with :func:`write_photo`."""

    def __init__(self, path: Path, fps: Fraction, stretch: Fraction, metadata: PhotoMetadata) -> None:
        super().__init__(path, fps, stretch)
        self._metadata = metadata

    def _write(self, image: ImageArray, time: float) -> None:
        write_photo(self.path, image, self._metadata, durable=True)
