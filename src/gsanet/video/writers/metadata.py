"""Metadata that written files keep of their source: recording date, title, author, copyright, chapters and timecode.
Photographs also keep their print resolution.

They keep its location only with :attr:`Clip.keep_location`, because they are often published.
"""

from contextlib import suppress
from datetime import UTC, datetime
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from PIL import Image
from PIL.ExifTags import IFD, Base

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import SUFFIXES, open_image
from gsanet.video.readers.decoder import open_container
from gsanet.video.writers.audio import first_frame_time
from gsanet.video.writers.credits import credits_as_xmp, is_panorama

if TYPE_CHECKING:
    from av.container.core import Chapter

_APPLE = "com.apple.quicktime."
"""Prefix of tags of iPhones. Their date stays correct when an edited video is exported."""

_TEXTS = (Base.DateTime, Base.ImageDescription, Base.Artist, Base.Copyright)
_EXIF_DATES = (0x9003, 0x9004, 0x9010, 0x9011, 0x9012, 0x9290, 0x9291, 0x9292)
"""Times of capture and digitization, with their time zones and fractions of a second."""

_INCH = 2
_UNITS_PER_INCH = {_INCH: 1, 3: 2.54}
"""By the EXIF tag ResolutionUnit: inches and centimeters."""

_MAX_DPI = 65_535
"""The limit of JPEG."""

_FLAT = "the result lacks its 360° mark, so viewers show it flat: add the mark again, for example with ExifTool"
"""PyAV cannot write the mark. It would also be wrong after a crop."""


class VideoMetadata(NamedTuple):
    """Metadata of a written video, in the form of PyAV."""

    tags: dict[str, str]
    chapters: list[Chapter]


class PhotoMetadata(NamedTuple):
    """Metadata of a written image, in the form of PIL."""

    exif: bytes = b""
    dpi: tuple[float, float] | None = None
    xmp: bytes = b""


def video_metadata(clip: Clip, start: float, comment: str = "") -> VideoMetadata:
    """Metadata for a video of *clip* whose first frame is at *start*, in seconds of the clip."""
    own = {"comment": comment} if comment else {}
    if clip.path is None or not clip.path.is_file():
        return VideoMetadata(own, [])
    try:
        container = open_container(clip.path)
    except GsanetError:
        return VideoMetadata(own, [])  # an image
    with container:
        stored = {name.lower(): text.strip("\0 ") for name, text in container.metadata.items()}
        chapters = container.chapters()
        contexts = filter(None, (stream.codec_context for stream in container.streams.video))
        if any("spherical" in context.coded_side_data for context in contexts):
            clip.add_warning(_FLAT)
    tags = {name: stored.get(name, "") for name in ("creation_time", "date", "title", "artist", "copyright")}
    tags["creation_time"] = tags["creation_time"] or stored.get("modification_date", "")  # MXF has no other date
    if date := stored.get(f"{_APPLE}creationdate"):
        tags["date"] = date
        with suppress(ValueError):
            tags["creation_time"] = datetime.strptime(date, "%Y-%m-%dT%H:%M:%S%z").astimezone(UTC).isoformat()
    if clip.keep_location:
        tags["location"] = stored.get("location") or stored.get(f"{_APPLE}location.iso6709", "")
    origin = first_frame_time(clip.path) + start if chapters else 0.0
    length = float("inf") if clip.end_time is None else clip.end_time - start
    kept: list[Chapter] = []
    for chapter in chapters:
        times = [float(chapter[side] * (chapter["time_base"] or 0)) - origin for side in ("start", "end")]
        first, last = max(0.0, times[0]), min(length, times[1])
        if first < last:
            chapter["start"], chapter["end"] = round(1000 * first), round(1000 * last)
            chapter["time_base"] = Fraction(1, 1000)
            kept.append(chapter)
    return VideoMetadata({name: text for name, text in tags.items() if text} | own, kept)


def timecode_at(clip: Clip, fps: Fraction) -> str | None:
    """SMPTE timecode of the first frame at a frame rate *fps*. The clock time is that of the source, and the number of
    the frame changes."""
    if clip.timecode is None or round(clip.whole.fps) == round(fps):
        return clip.timecode
    frame = min(int(int(clip.timecode[9:]) * fps / clip.whole.fps), max(0, int(fps + Fraction(1, 2)) - 1))
    return f"{clip.timecode[:9]}{frame:02}"


def photo_metadata(clip: Clip, comment: str = "") -> PhotoMetadata:
    """Metadata for an image of the photograph *clip*: its dates, description, credits and resolution."""
    copied, dpi, xmp = comment_as_exif(comment), None, b""
    if clip.path is not None and clip.path.is_file():
        with suppress(GsanetError, SyntaxError), open_image(clip.path) as image:  # damaged EXIF data
            xmp = credits_as_xmp(image)
            if is_panorama(image):
                clip.add_warning(_FLAT)
            if dpi := print_resolution(image):  # WebP has no other place for it
                copied.update({Base.XResolution: dpi[0], Base.YResolution: dpi[1], Base.ResolutionUnit: _INCH})
            stored = image.getexif()
            # PIL reads texts as Latin-1.
            copied.update({tag: str(stored[tag]).encode("latin-1") for tag in _TEXTS if tag in stored})
            for ifd, tags in ((IFD.Exif, _EXIF_DATES), (IFD.GPSInfo, range(32) if clip.keep_location else ())):
                if values := {tag: value for tag, value in stored.get_ifd(ifd).items() if tag in tags}:
                    copied[ifd] = values
    return PhotoMetadata(copied.tobytes() if copied else b"", dpi, xmp)


def print_resolution(image: Image.Image) -> tuple[float, float] | None:
    """Dots per inch along the displayed width and height of an *image*; None if it has no valid resolution."""
    with suppress(KeyError, SyntaxError, TypeError, ValueError):  # missing or damaged
        if "dpi" in image.info:
            x, y = map(float, image.info["dpi"])
        else:
            exif = image.getexif()
            per_inch = _UNITS_PER_INCH[exif.get(Base.ResolutionUnit, _INCH)]
            x, y = (float(exif[tag]) * per_inch for tag in (Base.XResolution, Base.YResolution))
        if 1 < x <= _MAX_DPI and 1 < y <= _MAX_DPI:  # PIL gives 1 for a TIFF file without a resolution
            return (y, x) if orientation_of_image(image).transposed else (x, y)
    return None


def comment_as_exif(comment: str) -> Image.Exif:
    """EXIF data with a *comment* about the program that wrote an image."""
    exif = Image.Exif()
    if comment:
        exif[Base.Software] = comment
    return exif


def read_comment(file: Path) -> str:
    """The comment of a written image, animation or video. Empty if it has none, or cannot be read."""
    with suppress(GsanetError, OSError):
        if file.suffix.lower() not in SUFFIXES:
            with open_container(file) as container:
                return next((text for name, text in container.metadata.items() if name.lower() == "comment"), "")
        with open_image(file) as image:
            if image.format == "GIF":
                return str(image.info.get("comment", b""), "latin-1")
            if "exif" in image.info:  # otherwise, PIL decodes a PNG to search for it
                return str(image.getexif().get(Base.Software, ""))
    return ""
