"""Metadata that written files keep of their source: recording date, title, author, copyright, chapters and timecode.

They keep its location only with :attr:`Clip.keep_location`, because they are often published.
"""

from __future__ import annotations

from contextlib import suppress
from datetime import datetime, timezone
from fractions import Fraction
from typing import TYPE_CHECKING, NamedTuple

from PIL import Image
from PIL.ExifTags import IFD, Base

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.images.io import open_image
from gsanet.video.readers.decoder import open_container
from gsanet.video.writers.audio import first_frame_time

if TYPE_CHECKING:
    from av.container.core import Chapter

_APPLE = "com.apple.quicktime."
"""Prefix of tags of iPhones. Their date stays correct when an edited video is exported."""

_TEXTS = (Base.DateTime, Base.ImageDescription, Base.Artist, Base.Copyright)
_EXIF_DATES = (0x9003, 0x9004, 0x9010, 0x9011, 0x9012, 0x9290, 0x9291, 0x9292)
"""Times of capture and digitization, with their time zones and fractions of a second."""


class VideoMetadata(NamedTuple):
    """Metadata of a written video, in the form of PyAV."""

    tags: dict[str, str]
    chapters: list[Chapter]


def video_metadata(clip: Clip, start: float) -> VideoMetadata:
    """Metadata for a video of *clip* whose first frame is at *start*, in seconds of the clip."""
    if clip.path is None or not clip.path.is_file():
        return VideoMetadata({}, [])
    try:
        container = open_container(clip.path)
    except GsanetError:
        return VideoMetadata({}, [])  # an image
    with container:
        stored = {name.lower(): text.strip("\0 ") for name, text in container.metadata.items()}
        chapters: list[Chapter] = getattr(container, "chapters", list)()  # PyAV 15 has none
    tags = {name: stored.get(name, "") for name in ("creation_time", "date", "title", "artist", "copyright")}
    tags["creation_time"] = tags["creation_time"] or stored.get("modification_date", "")  # MXF has no other date
    if date := stored.get(f"{_APPLE}creationdate"):
        tags["date"] = date
        with suppress(ValueError):
            tags["creation_time"] = datetime.strptime(date, "%Y-%m-%dT%H:%M:%S%z").astimezone(timezone.utc).isoformat()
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
    return VideoMetadata({name: text for name, text in tags.items() if text}, kept)


def timecode_at(clip: Clip, fps: Fraction) -> str | None:
    """SMPTE timecode of the first frame at a frame rate *fps*. The clock time is that of the source, and the number of
    the frame changes."""
    if clip.timecode is None or round(clip.whole.fps) == round(fps):
        return clip.timecode
    frame = min(int(int(clip.timecode[9:]) * fps / clip.whole.fps), max(0, int(fps + Fraction(1, 2)) - 1))
    return f"{clip.timecode[:9]}{frame:02}"


def photo_metadata(clip: Clip) -> bytes:
    """EXIF data for an image of the photograph *clip*: its dates, description and author. Empty without these."""
    copied = Image.Exif()
    if clip.path is None or not clip.path.is_file():
        return b""
    with suppress(GsanetError, SyntaxError), open_image(clip.path) as image:  # damaged EXIF data
        stored = image.getexif()
        copied.update({tag: str(stored[tag]).encode("latin-1") for tag in _TEXTS if tag in stored})  # as PIL reads them
        for ifd, tags in ((IFD.Exif, _EXIF_DATES), (IFD.GPSInfo, range(32) if clip.keep_location else ())):
            if values := {tag: value for tag, value in stored.get_ifd(ifd).items() if tag in tags}:
                copied[ifd] = values
    return copied.tobytes() if copied else b""
