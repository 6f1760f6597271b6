"""Reads the cropping in MP4 (clean aperture) and Matroska files. FFmpeg's libraries leave it to the player."""

import re
import struct
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path
from typing import BinaryIO, NamedTuple

import numpy as np
from av.video.stream import VideoStream
from numpy.typing import NDArray

_SEGMENT, _TRACKS, _TRACK, _VIDEO = 0x18538067, 0x1654AE6B, 0xAE, 0xE0
_CROPS = {0x54CC: "left", 0x54BB: "top", 0x54DD: "right", 0x54AA: "bottom"}
"""IDs of Matroska elements (RFC 9559)."""


class Crop(NamedTuple):
    """Pixels to remove from each side of a stored frame."""

    left: int = 0
    top: int = 0
    right: int = 0
    bottom: int = 0

    def size(self, height: int, width: int) -> tuple[int, int]:
        """Cropped (height, width). An invalid crop that would leave no pixels is ignored."""
        size = height - self.top - self.bottom, width - self.left - self.right
        return size if min(size) > 0 and min(self) >= 0 else (height, width)

    def apply[Values: np.generic](self, image: NDArray[Values]) -> NDArray[Values]:
        """Crops an image (H,W,K)."""
        height, width = self.size(*image.shape[:2])
        if (height, width) == image.shape[:2]:
            return image
        return image[self.top : self.top + height, self.left : self.left + width]


def container_crop(path: Path, stream: VideoStream) -> Crop:
    """Cropping of a stream by the file header. It is zero if the header has none or is damaged."""
    container = stream.container.format.name
    try:
        with path.open("rb") as file:
            end = file.seek(0, 2)
            if container.startswith("mov"):
                return _mp4_crop(file, stream)
            if container.startswith("matroska"):
                return _matroska_crop(file, end, stream.index)
    except OSError, struct.error, ValueError, ZeroDivisionError, LookupError, StopIteration:
        pass
    return Crop()


def _mp4_crop(file: BinaryIO, stream: VideoStream) -> Crop:
    start, size, kind = 0, 0, b""
    while kind != b"moov":  # the header of all tracks
        start += size
        size, kind, long_size = struct.unpack(">I4sQ", _read(file, start, 16))
        size = long_size if size == 1 else size or len(_read(file, start, -1))
    track = _read(file, start, size).split(b"trak")[stream.index + 1]
    box = re.search(rb"\0\0\0\x28clap(.{32})", track, re.S)  # clean aperture (ISO/IEC 14496-12, 12.1.4)
    if box is None:
        return Crop()
    numbers = struct.unpack(">4I4i", box[1])
    width, height, x, y = (Fraction(a, b) for a, b in zip(numbers[::2], numbers[1::2], strict=True))
    margin_x, margin_y = (stream.codec_context.width - width) / 2, (stream.codec_context.height - height) / 2
    return Crop(round(margin_x + x), round(margin_y + y), round(margin_x - x), round(margin_y - y))


def _matroska_crop(file: BinaryIO, end: int, index: int) -> Crop:
    segment = next(_elements(file, 0, end, _SEGMENT))
    tracks = next(_elements(file, *segment, _TRACKS))
    track = list(_elements(file, *tracks, _TRACK))[index]
    video = next(_elements(file, *track, _VIDEO))
    crops = {
        side: int.from_bytes(_read(file, start, stop - start), "big")
        for element, side in _CROPS.items()
        for start, stop in _elements(file, *video, element)
    }
    return Crop(**crops)


def _elements(file: BinaryIO, start: int, end: int, element: int) -> Iterator[tuple[int, int]]:
    """Yields start and end of the content of each Matroska element with this ID."""
    while start < end:
        head = _read(file, start, min(12, end - start))
        id_length = 9 - head[0].bit_length()
        length = 9 - head[id_length].bit_length()
        mask = (1 << 7 * length) - 1
        size = int.from_bytes(head[id_length : id_length + length], "big") & mask
        start += id_length + length
        stop = end if size == mask else min(end, start + size)  # live recordings have elements of unknown size
        if int.from_bytes(head[:id_length], "big") == element:
            yield start, stop
        start = stop


def _read(file: BinaryIO, start: int, count: int) -> bytes:
    file.seek(start)
    return file.read(count)
