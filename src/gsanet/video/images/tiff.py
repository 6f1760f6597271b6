"""Reads single pages of TIFF files, and TIFF images with more than 8 bits.

tifffile finds the pages. To decode LZW and JPEG compression, it would need a library of 80 MB. PIL and OpenCV decode
them, but walk from the first page to the requested one, so a stack of a thousand pages would take hours. Neither reads
planar images with more than 8 bits. A page or one of its planes is therefore copied into a TIFF file in memory, which
they read quickly and correctly.
"""

import logging
import struct
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import accumulate
from math import prod
from pathlib import Path
from typing import Any

import numpy as np
import tifffile

from gsanet.utils.errors import GsanetError
from gsanet.video.color.alpha import unpremultiply
from gsanet.video.color.bit_depth import Values, max_finite, white_level
from gsanet.video.color.orientation import EXIF_TAG, of_exif
from gsanet.video.images.io import decode_by_opencv, open_bytes

_BITS, _COMPRESSION, _PHOTOMETRIC, _STRIPS, _SAMPLES = 258, 259, 262, 273, 277
_PLANAR, _TILES, _EXTRA, _FORMAT, _PROFILE = 284, 324, 338, 339, 34675
_BYTE_COUNTS = {_STRIPS: 279, _TILES: 325}
"""Tag with the offsets of strips or tiles -> tag with their byte counts."""

_OF_PIXELS = "256 257 258 259 262 266 273 277 278 279 284 292 293 317 320 322 323 324 325 332 338 339 347 530 34675"
_DECODED_BY = frozenset(int(tag) for tag in _OF_PIXELS.split())
"""Tags that a decoder needs. The orientation is left out, because PIL and OpenCV would rotate the image."""

_WHITE_IS_ZERO, _BLACK_IS_ZERO, _RGB = 0, 1, 2
"""Values of _PHOTOMETRIC. Scans of film and fax use the first."""

_UNSIGNED = 1
_READ_AS_UNSIGNED = {(8, 2): np.int8, (16, 3): np.float16}
"""(_BITS, _FORMAT) of types that neither PIL nor OpenCV reads. They are decoded as integers of the same size."""

_PREMULTIPLIED, _STRAIGHT = 1, 2
"""Values of _EXTRA for a fourth channel with premultiplied or straight alpha."""

_NAMES = {"C": "channel", "Z": "focal plane", "T": "time", "P": "position", "R": "position", "A": "angle"}


class TiffPage:
    """One page of a TIFF file.

    Args:
        offset: offset of its tags (IFD) in the file; 0 for the first page.
        image: index of the image among several with the same tags, as ImageJ writes files above 4 GB.

    Attributes:
        height, width: stored size in pixels.
        for_pil: whether PIL reads the page correctly: at most 8 bits, and not two separate planes.
        orientation: by the EXIF tag.
        profile: ICC profile; None if the page has none.

    Raises:
        GsanetError: the file is truncated there, or damaged.
    """

    def __init__(self, path: Path, offset: int = 0, image: int = 0) -> None:
        self._path = path
        with _open(path) as file:
            page = file.pages.first
            if offset:
                file.filehandle.seek(offset)
                page = tifffile.TiffPage(file, 0)
            self._order = file.byteorder
            self._tags = {tag.code: _values(tag.value) for tag in page.tags if tag.code in (*_DECODED_BY, EXIF_TAG)}
            self.height, self.width = page.imagelength, page.imagewidth
            self._bits, self._samples = self._tag(_BITS, 1), self._tag(_SAMPLES, 1)
            self._compression = self._tag(_COMPRESSION, 1)
            self._is_planar = self._samples > 1 and self._tag(_PLANAR, 1) == 2
            self._type = _READ_AS_UNSIGNED.get((self._bits, self._tag(_FORMAT, _UNSIGNED)))
            if self._type:
                self._tags[_FORMAT] = (_UNSIGNED,) * self._samples
            self.for_pil = self._bits <= 8 and not self._type and not (self._is_planar and self._samples == 2)
            chunks = list(zip(page.dataoffsets, page.databytecounts, strict=False))
            stored = sum(length for _, length in chunks)
            pixels = self.height * self.width * self._bits * self._samples // 8
            # Images with fewer samples of color than of brightness store at least a quarter.
            if not pixels or (self._compression == 1 and pixels > 4 * stored):
                raise ValueError(f"{stored} bytes for {self.width}x{self.height} pixels")
        self._chunks = [(start + image * stored, length) for start, length in chunks]
        self.orientation = of_exif(self._tag(EXIF_TAG, 1))
        self.profile: bytes | None = self._tag(_PROFILE, None)

    def _tag(self, tag: int, default: Any) -> Any:
        return self._tags.get(tag, (default,))[0]

    def values(self) -> Values:
        """Returns stored values as gray (H,W), RGB (H,W,3) or RGBA (H,W,4). Black is always 0, and 8-bit gray becomes
        RGB.

        Raises:
            GsanetError: the color space or compression is not supported, or the file is truncated.
        """
        photometric = self._tag(_PHOTOMETRIC, _BLACK_IS_ZERO)
        is_gray_alpha = self._samples == 2 and not self._is_planar
        if self._bits > 8 and (photometric > _RGB or (is_gray_alpha and _TILES in self._tags)):
            raise self._unreadable()
        if self._is_planar:
            image = np.dstack([self._decoded(plane) for plane in range(min(self._samples, 4))])
        else:
            image = self._decoded()
            image = image[..., [2, 1, 0, 3][: image.shape[2]]] if image.ndim == 3 else image[..., None]
        if image.shape[2] < 3:
            gray = image[..., 0]
            if photometric == _WHITE_IS_ZERO:
                kind = gray.dtype
                max_value = white_level([max_finite(gray)], kind.name) if kind.kind == "f" else np.iinfo(kind).max
                gray = kind.type(max_value) - gray
            return np.repeat(gray[..., None], 3, axis=2) if gray.dtype == np.uint8 else gray
        if image.shape[2] == 4 and self._tag(_EXTRA, 0) == _PREMULTIPLIED:
            return unpremultiply(image)
        return image if self._tag(_EXTRA, 0) == _STRAIGHT else image[..., :3]

    def cut_out(self, plane: int | None = None) -> bytes:
        """Returns a TIFF file with only this page as stored, or with only one of its separate color planes.

        Raises:
            GsanetError: the page has no pixels in the file.
        """
        tags = {tag: values for tag, values in self._tags.items() if tag != EXIF_TAG}
        chunks = self._chunks
        if plane is not None:
            chunks_per_plane = len(chunks) // self._samples
            chunks = chunks[plane * chunks_per_plane : (plane + 1) * chunks_per_plane]
            tags |= {tag: tags[tag][:1] for tag in (_BITS, _FORMAT) if tag in tags}
            tags |= {_SAMPLES: (1,), _PHOTOMETRIC: (_BLACK_IS_ZERO,), _PLANAR: (1,)}
            tags.pop(_EXTRA, None)
        if not chunks:
            raise self._unreadable()
        contents = []
        try:
            with self._path.open("rb") as file:
                for offset, length in chunks:
                    file.seek(offset)
                    contents.append(file.read(length))
            lengths = [len(content) for content in contents]
            offsets_tag = _TILES if _TILES in tags else _STRIPS
            tags[offsets_tag] = tuple(accumulate(lengths[:-1], initial=8))
            tags[_BYTE_COUNTS[offsets_tag]] = tuple(lengths)
            return self._written(tags, b"".join(contents))
        except OSError, OverflowError, struct.error:  # offsets or sizes out of range
            raise self._unreadable() from None

    def _written(self, tags: dict[int, tuple[Any, ...]], pixels: bytes) -> bytes:
        """Builds a TIFF file: header of 8 bytes, pixels, tags."""
        order, after = self._order, 8 + len(pixels)
        values, entries = bytearray(), bytearray()
        for tag, items in sorted(tags.items()):
            if isinstance(items[0], bytes):
                field_type, count, value = 7, len(items[0]), items[0]
            else:  # 32-bit integers
                field_type, count, value = 4, len(items), struct.pack(f"{order}{len(items)}I", *items)
            entries += struct.pack(order + "HHI", tag, field_type, count)
            if len(value) > 4:
                entries += struct.pack(order + "I", after + len(values))
                values += value
            else:
                entries += value.ljust(4, b"\0")
        head = struct.pack(order + "2sHI", b"II" if order == "<" else b"MM", 42, after + len(values))
        return b"".join((head, pixels, values, struct.pack(order + "H", len(tags)), entries, bytes(4)))

    def _decoded(self, plane: int | None = None) -> Values:
        data = self.cut_out(plane)
        pixels = decode_by_opencv(np.frombuffer(data, np.uint8))
        if pixels is None and (self._order == "<" or self._bits == 8):
            # PIL also reads Zstandard compression and tiles of 8 bits, but with more than 8 bits only for gray.
            with suppress(GsanetError), open_bytes(data, str(self._path)) as image:
                pixels = np.array(image) if image.mode == "L" or image.mode.startswith(("I", "F")) else None
        if pixels is None:
            raise self._unreadable()
        return pixels.view(self._type) if self._type else pixels

    def _unreadable(self) -> GsanetError:
        kind = f"{self._bits} bits, {self._samples} channels, compression {self._compression}"
        return GsanetError(
            f"{self._path} cannot be read as an image: it is cut off, or its TIFF variant is not supported ({kind}); "
            "save it in RGB with LZW"
        )


def list_pages(path: Path) -> tuple[list[tuple[int, int]], list[str]]:
    """Lists the images of a TIFF file that are the frames of one clip, as arguments *offset* and *image* of
    :class:`TiffPage`.

    Returns:
        The images, and warnings on damage and on unused channels, focal planes or positions.

    Raises:
        GsanetError: there is no image.
    """
    warnings = []
    with _open(path) as file:
        pages, is_damaged = _complete_pages(file)
        # Other pages are reduced-resolution copies and transparency masks.
        images = [(page.offset, 0) for page in pages if not page.subfiletype & 0b101] or [(0, 0)]
        if len(pages) == 1:
            images = [(images[0][0], image) for image in range(_images_of_page(file))]
            is_damaged = is_damaged or (len(images) > 1 and not _axes(file))
        if is_damaged:
            warnings.append(f"damaged: {len(images)} of its images can be read, and these are used")
        if len(images) > 1:
            images, warning = _select_series(images, _axes(file))
            warnings += [warning] if warning else []
    return images, warnings


@contextmanager
def _open(path: Path) -> Iterator[tifffile.TiffFile]:
    """Opens a TIFF file without the log messages of tifffile.

    Raises:
        GsanetError: it is damaged, also if this is found in the ``with`` block.
    """
    logger = logging.getLogger("tifffile")
    level = logger.level
    logger.setLevel(logging.CRITICAL)
    try:
        with tifffile.TiffFile(path) as file:
            yield file
    except Exception as error:  # tifffile raises all kinds for damaged files
        raise GsanetError(f"{path} cannot be read as an image (damaged TIFF: {error}): restore it") from None
    finally:
        logger.setLevel(level)


def _values(value: Any) -> tuple[Any, ...]:
    return (value,) if isinstance(value, bytes) else tuple(np.ravel(value).tolist())


def _complete_pages(file: tifffile.TiffFile) -> tuple[list[Any], bool]:
    """Pages before the first that is truncated or damaged, and whether there is such a page."""
    pages: list[Any] = []
    with suppress(tifffile.TiffFileError):
        for page in file.pages:
            ends = [sum(chunk) for chunk in zip(page.dataoffsets, page.databytecounts, strict=False)]
            if pages and (not ends or max(ends) > file.filehandle.size):
                break
            pages.append(page)
    # The last page that tifffile finds may name a next one, which is damaged.
    file.filehandle.seek(file.pages.next_page_offset or 0)
    return pages, len(pages) < len(file.pages) or any(file.filehandle.read(file.tiff.offsetsize))


def _images_of_page(file: tifffile.TiffFile) -> int:
    """Number of images that share the tags of the only page. ImageJ writes files above 4 GB this way. tifffile writes
    the tags of the other pages and the metadata of OME-TIFF last, so a truncated file lacks them."""
    page = file.pages.first
    if page.compression != 1 or file.is_ome:
        return 1
    stored = (file.filehandle.size - page.dataoffsets[0]) // max(1, sum(page.databytecounts))
    images = prod(_axes(file).values()) if file.is_shaped else int((file.imagej_metadata or {}).get("images", 1))
    if not file.is_shaped and not file.is_imagej and page.tags.valueof("Software") == "tifffile.py":
        images = stored
    return max(1, min(images, stored))


def _axes(file: tifffile.TiffFile) -> dict[str, int]:
    """Names and sizes of the axes between the images of the first series. Empty if tifffile cannot read them."""
    with suppress(Exception):  # it raises all kinds for damaged files
        series = file.series[0]
        sizes = zip(series.axes, series.shape, strict=True)
        return {axis: int(size) for axis, size in sizes if axis not in "YXS" and size > 1}  # S: samples per pixel
    return {}


def _select_series(images: list[tuple[int, int]], axes: Mapping[str, int]) -> tuple[list[tuple[int, int]], str | None]:
    """Selects the images that are the frames of one clip.

    Returns:
        The images, and a warning that names the unused ones.
    """
    count = prod(axes.values())
    if count > len(images) or not axes:
        return images, None
    # Time, depth, images or unknown. Some programs store a stack as channels, and the first axis is then the frames.
    is_stack = "C" not in axes or (set(axes) == {"C"} and count > 4)
    frames = next((axis for axis in "TZIQ" if axis in axes), next(iter(axes)) if is_stack else None)
    used = [f"series 1 of {len(images)} images"] if count < len(images) else []
    indices = [0]
    for axis, size in axes.items():
        # In most recordings, the middle focal plane is the sharpest.
        positions = range(size) if axis == frames else [size // 2 if axis == "Z" else 0]
        indices = [index * size + position for index in indices for position in positions]
        if axis != frames:
            used.append(f"{_NAMES.get(axis, f'image along axis {axis}')} {positions[0] + 1} of {size}")
    warning = f"it holds several series of images, and one is used: {', '.join(used)}" if used else None
    return [images[index] for index in indices], warning
