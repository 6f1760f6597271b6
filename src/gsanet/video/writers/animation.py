"""Writes animated GIF and WebP images, frame by frame."""

import struct
from abc import abstractmethod
from fractions import Fraction
from pathlib import Path
from typing import BinaryIO, ClassVar

import cv2
import numpy as np
from PIL import GifImagePlugin, Image

from gsanet.utils.types import ImageArray
from gsanet.video.images.io import encode_image
from gsanet.video.resize import limit_size, limited_size
from gsanet.video.writers.frame_writer import FrameWriter
from gsanet.video.writers.metadata import comment_as_exif
from gsanet.video.writers.photo import LARGEST

_PALETTE_SIDE = 256
"""Long side of the grid of pixels from which the palette of a GIF frame is chosen."""


class AnimationWriter(FrameWriter):
    """Base class of writers for animated images.

    Frames less than 20 ms after the previous one are dropped, because browsers slow them down. Each frame is cropped to
    its visible pixels. It replaces the previous frame, and is not blended with it: Safari leaves traces of blended
    frames.

    Args:
        comment: at most 255 characters of ASCII for the metadata.
        plays: how often it is shown; 0 for forever.
    """

    largest = LARGEST["WEBP"]
    """Maximum width and height in pixels. Larger frames are scaled down."""

    alpha = True
    """Whether the format has transparency."""

    ticks: ClassVar[int]
    """Time base, per second."""

    _file: BinaryIO
    _shown: ImageArray | None = None
    _shown_at = 0

    def __init__(
        self, path: Path, fps: Fraction, stretch: Fraction = Fraction(1), comment: str = "", plays: int = 0
    ) -> None:
        super().__init__(path, fps, stretch)
        self._comment, self._plays = comment, min(plays, 65_535)

    def _write(self, image: ImageArray, time: float) -> None:
        tick = round(time * self.ticks)
        if self._shown is not None and tick - self._shown_at < 0.02 * self.ticks:
            return
        image = limit_size(image, self.largest)
        if self._shown is None:
            self._file = self._open_files.enter_context(self._create_file().open("wb"))
            self._file.write(self._header(image.shape[1], image.shape[0]))
        self._write_shown(tick)
        self._shown, self._shown_at = image, tick

    def _write_shown(self, until: int) -> None:
        """Writes the last frame, whose duration is now known."""
        if self._shown is not None:
            left, top, width, height = 0, 0, self._shown.shape[1], self._shown.shape[0]
            if self._shown.shape[2] == 4:
                left, top, width, height = cv2.boundingRect(self._shown[..., 3])
                left, top = left - left % 2, top - top % 2  # WebP has only even offsets
            crop = self._shown[top : top + height + 1, left : left + width + 1]
            self._file.write(self._frame(np.ascontiguousarray(crop), left, top, until - self._shown_at))

    def _finish(self, end: float) -> None:
        self._write_shown(round(end * self.ticks))

    @abstractmethod
    def _header(self, width: int, height: int) -> bytes:
        """Beginning of the file."""

    @abstractmethod
    def _frame(self, image: ImageArray, left: int, top: int, duration: int) -> bytes:
        """One encoded frame, which is shown for *duration* ticks."""


class GifWriter(AnimationWriter):
    """Animated GIF. Each frame has its own palette of 255 colors. Pixels are opaque or transparent."""

    ticks = 100

    def _header(self, width: int, height: int) -> bytes:
        repetitions = struct.pack("<H", max(0, self._plays - 1))  # after the first play; 0 is forever
        loop = b"" if self._plays == 1 else b"!\xff\x0bNETSCAPE2.0\x03\x01%b\0" % repetitions
        comment = b"!\xfe%c%b\0" % (len(self._comment), self._comment.encode()) if self._comment else b""
        return b"GIF89a" + struct.pack("<HHBBB", width, height, 0, 0, 0) + loop + comment

    def _frame(self, image: ImageArray, left: int, top: int, duration: int) -> bytes:
        rgb = Image.fromarray(image).convert("RGB")
        height, width = limited_size((rgb.height, rgb.width), _PALETTE_SIDE)
        reduced = rgb.resize((width, height), Image.Resampling.NEAREST).quantize(255)
        indexed = rgb.quantize(palette=reduced, dither=Image.Dither.FLOYDSTEINBERG)
        colors = reduced.getpalette() or []
        indexed.putpalette(colors + [0] * (768 - len(colors)))
        if image.shape[2] == 4:
            indexed.paste(255, mask=Image.fromarray((image[..., 3] < 128).view(np.uint8) * np.uint8(255)))
        milliseconds = 10 * min(duration, 65_535)
        parts = GifImagePlugin.getdata(
            indexed, (left, top), duration=milliseconds, disposal=2, transparency=255, include_color_table=True
        )
        return b"".join(parts)

    def _finish(self, end: float) -> None:
        super()._finish(end)
        self._file.write(b";")


class WebpWriter(AnimationWriter):
    """Animated WebP. PIL writes it too, but keeps all frames in memory."""

    ticks = 1000

    def _header(self, width: int, height: int) -> bytes:
        has_alpha_and_animation, has_exif = 0x12, 0x08 if self._comment else 0
        canvas = struct.pack("<I", has_alpha_and_animation | has_exif) + _uint24(width - 1) + _uint24(height - 1)
        background_and_loops = struct.pack("<4xH", self._plays)
        return b"RIFF\0\0\0\0WEBP" + _chunk(b"VP8X", canvas) + _chunk(b"ANIM", background_and_loops)

    def _frame(self, image: ImageArray, left: int, top: int, duration: int) -> bytes:
        data = encode_image(Image.fromarray(image), "WEBP", quality=88, method=2)[12:]
        if data.startswith(b"VP8X"):
            data = data[18:]
        height, width = image.shape[:2]
        not_blended_and_cleared = b"\x03"
        position = b"".join(map(_uint24, (left // 2, top // 2, width - 1, height - 1, duration)))
        return _chunk(b"ANMF", position + not_blended_and_cleared + data)

    def _finish(self, end: float) -> None:
        super()._finish(end)
        if self._comment:
            self._file.write(_chunk(b"EXIF", comment_as_exif(self._comment).tobytes().removeprefix(b"Exif\0\0")))
        size = self._file.tell() - 8
        self._file.seek(4)
        self._file.write(struct.pack("<I", size))


def _uint24(value: int) -> bytes:
    return value.to_bytes(3, "little")


def _chunk(name: bytes, data: bytes) -> bytes:
    return name + struct.pack("<I", len(data)) + data + bytes(len(data) % 2)
