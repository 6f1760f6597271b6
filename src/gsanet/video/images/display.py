"""Decodes image files as a viewer displays them. :mod:`gsanet.video.images.io` reads their stored pixels instead.

Both modules raise a GsanetError if a file does not exist, is not an image, or is truncated.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import numpy as np
from PIL import Image

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip
from gsanet.video.color.alpha import ON_WHITE
from gsanet.video.color.bit_depth import ALL_BITS, Levels, Values, to_uint8
from gsanet.video.color.hdr import ToneMap, gamma_map, tone_map
from gsanet.video.color.icc import in_srgb, in_srgb_with
from gsanet.video.color.orientation import EXIF_TAG, UPRIGHT, Orientation, of_exif
from gsanet.video.color.primaries import BT709, Chromaticities
from gsanet.video.images.exr_dpx import FILM, read_exr_dpx
from gsanet.video.images.io import decode_by_opencv, image_type, open_bytes, open_image
from gsanet.video.images.tiff import TiffPage, list_pages

MOVING = frozenset(("GIF", "PNG", "WEBP", "AVIF"))
"""PIL names of formats whose images are frames of an animation. In other formats, several images are stereo views or a
photograph and its thumbnail."""

_CODING = re.compile(rb"\0\0\0\x04cICP(.)(.)|colrnclx\0(.)\0(.)", re.S)
"""Matches color primaries and transfer function (ITU-T H.273) in PNG and AVIF files. PIL does not read them."""

_ENDS = {b"\xff\xd8\xff": b"\xff\xd9", b"\x89PN": b"IEND", b"GIF": b"\x3b"}
"""First bytes of a format -> last bytes of its files."""


class DecodedImage(NamedTuple):
    """A decoded image with its display metadata."""

    values: Values
    """uint8 RGB (H,W,3) or RGBA (H,W,4). Images with more than 8 bits keep their type, and may be gray (H,W)."""
    orientation: Orientation
    animated: bool = False
    """Whether the file has more frames, pages or photographs."""
    profile: bytes | None = None
    """ICC profile of an image with more than 8 bits; None for sRGB."""
    tone: ToneMap | None = None
    """Of an image with more than 8 bits, instead of a profile."""
    is_tagged: bool = False
    """Whether the file names its color space without a profile."""

    @classmethod
    def of_deep(cls, image: Image.Image, values: Values) -> DecodedImage:
        """The *values* of an *image* with more than 8 bits, with its color space. They are upright and not animated."""
        tone = _tone_map_for(image) if values.dtype.name == "uint16" else None
        # ImageMagick adds the usual gamma to every PNG, also to gray ones of thermal cameras.
        has_chunk = "srgb" in image.info or ("gamma" in image.info and values.ndim == 3)
        is_tagged = has_chunk or tone is not None or _code_points(image) is not None
        return cls(values, UPRIGHT, profile=image.info.get("icc_profile"), tone=tone, is_tagged=is_tagged)

    @property
    def states_white(self) -> bool:
        """Whether the largest value of its type is white. Raw data of cameras has no color space, and may use fewer
        bits."""
        kind = self.values.dtype.name
        return kind == "uint8" or (kind == "uint16" and (self.is_tagged or self.profile is not None))

    def to_srgb(self, levels: Levels | None) -> ImageArray:
        """RGB (H,W,3) or RGBA (H,W,4) with 8 bits. Without *levels*, the image must state its white."""
        if self.values.dtype == np.uint8:
            return self.values
        if levels is None and self.tone is not None:
            return self.tone(np.dstack([self.values] * 3) if self.values.ndim == 2 else self.values)
        return in_srgb_with(self.profile, to_uint8(self.values, levels or Levels(0, ALL_BITS)))


class ImageRef(NamedTuple):
    """Reference to an image: a file, or a page of a TIFF file."""

    file: Path
    offset: int = 0
    image: int = 0
    """Both select a page, as in :class:`gsanet.video.images.tiff.TiffPage`."""

    def decode(self) -> DecodedImage:
        """Decodes the image. Its orientation is not applied yet."""
        kind = image_type(self.file) if self.file.is_file() else None
        if kind == "tiff":
            tiff_page = TiffPage(*self)
            has_more_pages = not self.offset and len(list_pages(self.file)[0]) > 1
            if tiff_page.for_pil and not self.offset:
                with suppress(GsanetError), open_image(self.file) as image:
                    return DecodedImage(rgb_or_rgba(image), UPRIGHT, has_more_pages)  # PIL applies the orientation
            elif tiff_page.for_pil:
                with suppress(GsanetError), open_bytes(tiff_page.cut_out(), str(self.file)) as image:
                    return DecodedImage(rgb_or_rgba(image), tiff_page.orientation, has_more_pages)
            return DecodedImage(tiff_page.values(), tiff_page.orientation, has_more_pages, tiff_page.profile)
        if kind in FILM:
            return DecodedImage(read_exr_dpx(self.file), UPRIGHT)
        with open_image(self.file) as image:
            is_deep = _is_deep(image)  # reading the EXIF data decodes some images
            orientation = orientation_of_image(image)
            is_animated = image.format in (*MOVING, "HEIF") and bool(getattr(image, "is_animated", False))
            if not is_deep:
                return DecodedImage(rgb_or_rgba(image), orientation, is_animated)
            # Of colors, PIL keeps only the upper 8 bits, which may all be zero.
            values = np.array(image) if image.mode.startswith(("I", "F")) else _by_opencv(self.file)
            return DecodedImage.of_deep(image, values)._replace(orientation=orientation, animated=is_animated)


def as_displayed(pixels: Values, orientation: Orientation, clip: Clip) -> ImageArray:
    """Applies the orientation of a decoded RGB or RGBA image. Adds notes on it and on transparency to *clip*."""
    if pixels.shape[-1] == 4 and pixels[..., 3].min() < 255:
        clip.add_note(ON_WHITE)
    if orientation != UPRIGHT:
        clip.add_note("its images are rotated or mirrored by their EXIF orientation")
    return orientation.apply(pixels)


def display_size(page: ImageRef) -> tuple[int, int]:
    """Displayed (height, width) by the file header. OpenEXR, DPX and Radiance images are decoded for it."""
    kind = image_type(page.file) if page.file.is_file() else None
    if kind == "tiff":
        tiff_page = TiffPage(*page)
        return tiff_page.orientation.size(tiff_page.height, tiff_page.width)
    if kind in FILM:
        height, width = read_exr_dpx(page.file).shape[:2]
        return height, width
    with open_image(page.file) as image:
        return orientation_of_image(image).size(image.height, image.width)


def video_in_photo(file: Path) -> int | None:
    """Position of the video in a motion photo, in bytes; None if an image file has no video.

    Phones with Android append an MP4 file. Each maker describes it in another way, and messengers remove this.
    """
    if image_type(file) not in ("jpeg", "heif"):
        return None
    match = re.compile(rb"ftyp(?:mp4|iso|avc|qt  |3g|M4V|MSNV)").search(file.read_bytes(), 12)
    return match.start() - 4 if match else None


def orientation_of_image(image: Image.Image) -> Orientation:
    """Orientation by the EXIF data; upright if these cannot be read. PIL has already applied the orientation of TIFF
    files."""
    if image.format == "TIFF":
        return UPRIGHT
    try:
        return of_exif(image.getexif().get(EXIF_TAG))
    except SyntaxError:  # "not a TIFF file": damaged EXIF data
        return UPRIGHT


def rgb_or_rgba(image: Image.Image) -> Values:
    """Converts an image to sRGB: uint8 (H,W,3), or (H,W,4) if it may have transparent pixels."""
    transparent = image.mode in ("LA", "La", "PA", "RGBA", "RGBa") or "transparency" in image.info
    mode = "RGBA" if transparent else "RGB"
    if image.mode == "CMYK":
        return np.array(in_srgb(image).convert(mode))
    return in_srgb_like(image, np.array(image.convert(mode)))


def in_srgb_like(image: Image.Image, pixels: ImageArray) -> ImageArray:
    """Converts RGB or RGBA *pixels* from the color space of an *image* to sRGB."""
    tone = _tone_map_for(image)
    return in_srgb_with(image.info.get("icc_profile"), pixels) if tone is None else tone(pixels)


def _tone_map_for(image: Image.Image) -> ToneMap | None:
    """Tone map for images with HDR, wide color or their own gamma. None if they need no conversion, or a profile."""
    if (codes := _code_points(image)) is not None:
        return tone_map(*codes)
    if "gamma" not in image.info or image.info.keys() & {"icc_profile", "srgb"}:
        return None
    stored = image.info.get("chromaticity", ())  # PNG has the white point first
    chromaticities = Chromaticities.of((*stored[2:], *stored[:2])) if len(stored) == 8 else BT709
    return gamma_map(image.info["gamma"], chromaticities)


def _code_points(image: Image.Image) -> tuple[int, int] | None:
    """Transfer function and primaries (ITU-T H.273), as in video frames and photographs of some cameras."""
    if "icc_profile" in image.info and image.format != "PNG":
        return None  # PNG alone prefers its color code points to the profile
    nclx = image.info.get("nclx_profile")  # from HEIF
    if nclx is not None:
        return nclx["transfer_characteristics"], nclx["color_primaries"]
    if image.format not in ("PNG", "AVIF"):
        return None
    match = _CODING.search(_head(getattr(image, "filename", "")).partition(b"IDAT")[0])  # skips the pixels of a PNG
    if match is None:
        return None
    primaries, transfer = (code[0] for code in match.groups() if code)
    return transfer, primaries


def _head(path: str | Path) -> bytes:
    """The first 64 kB of a file, which contain its metadata."""
    with suppress(OSError), Path(path).open("rb") as file:
        return file.read(1 << 16)
    return b""


def _is_deep(image: Image.Image) -> bool:
    """Whether an image has more than 8 bits per value. Call it before the image is decoded."""
    if image.mode.startswith(("I", "F")):
        return True
    if image.format == "JPEG2000":
        size_segment = _head(getattr(image, "filename", "")).partition(b"\xff\x4f\xff\x51")[2]
        # Byte 38 is the bit depth minus 1. Its highest bit means signed.
        return len(size_segment) > 38 and size_segment[38] & 0x7F >= 8
    tiles = getattr(image, "tile", None)  # offsets and raw modes of the image data
    if not tiles:
        return False
    arguments = tiles[0][3]
    if image.format == "PPM":
        return isinstance(arguments, tuple) and isinstance(arguments[-1], int) and arguments[-1] > 255
    mode = arguments[0] if isinstance(arguments, tuple) and arguments else arguments
    return isinstance(mode, str) and ";16" in mode


def _by_opencv(file: Path) -> Values:
    """Reads stored RGB or RGBA values with OpenCV."""
    image = decode_by_opencv(np.fromfile(file, np.uint8))
    if image is None:
        raise GsanetError(f"{file} cannot be read as an image: restore it or remove it")
    return image[..., [2, 1, 0, 3][: image.shape[2]]]


def broken_images(files: Sequence[Path]) -> dict[Path, GsanetError]:
    """Files that cannot be decoded, with the reason. Only files that look truncated are decoded.

    Returns:
        Empty for a single image, and if no image can be decoded. The caller reports these errors.
    """
    if len(set(files)) < 2:
        return {}
    sizes = {file: file.stat().st_size for file in files}
    average = sum(sizes.values()) / len(sizes)
    broken = {}
    for file, size in sizes.items():
        if _may_be_cut_off(file, size, average):
            try:
                display_size(ImageRef(file))
                ImageRef(file).decode()
            except GsanetError as error:
                broken[file] = error
    return broken if len(broken) < len(sizes) else {}


def _may_be_cut_off(file: Path, size: int, average: float) -> bool:
    with file.open("rb") as data:
        end = _ENDS.get(data.read(3))
        if end is None:
            return size < average / 2
        data.seek(max(0, size - 64))  # some programs append other data
        return end not in data.read()
