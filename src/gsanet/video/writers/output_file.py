"""Writes one file from the frames of a clip, in the format of its suffix."""

from contextlib import AbstractContextManager
from dataclasses import replace
from fractions import Fraction
from math import ceil
from pathlib import Path

from gsanet.video.clip import Clip
from gsanet.video.color.yuv import Pixels, YuvImage
from gsanet.video.resize import limited_size
from gsanet.video.writers.animation import AnimationWriter, GifWriter, WebpWriter
from gsanet.video.writers.audio import AudioSource
from gsanet.video.writers.formats import H264, MATROSKA_ALPHA, PRORES_4444, VP9_ALPHA, VideoFormat, exceeds_level_5_1
from gsanet.video.writers.frame_writer import FrameWriter
from gsanet.video.writers.metadata import photo_metadata, timecode_at, video_metadata
from gsanet.video.writers.photo import IMAGE_FORMATS, LARGEST, ImageWriter
from gsanet.video.writers.video_writer import VideoWriter

CLIP_FORMATS: dict[str, VideoFormat | type[AnimationWriter]] = {
    ".webm": VP9_ALPHA,  # Chrome, Edge and Firefox show the transparency, Safari does not
    ".webp": WebpWriter,  # transparent in all browsers, no sound
    ".gif": GifWriter,  # everywhere; few colors, hard edges, no sound
    ".mov": PRORES_4444,  # video editors
    ".mkv": MATROSKA_ALPHA,  # FFmpeg and some editors show the transparency
    ".mp4": H264,  # everywhere, not transparent
    ".m4v": H264,
}
"""Suffixes of files that show a clip."""

VIEWERS = {
    ".webm": "Chrome, Edge and Firefox show its transparency",
    ".mov": "video editors show its transparency",
    ".mkv": "FFmpeg and some video editors show its transparency",
}
"""Suffixes of files whose alpha most players ignore."""

VARYING_RATE = "its frame rate varies, and some video editors need a constant one: --fps 30"


def is_transparent(suffix: str) -> bool:
    """Whether files with this suffix can be transparent."""
    return CLIP_FORMATS[suffix].alpha if suffix in CLIP_FORMATS else IMAGE_FORMATS[suffix] != "JPEG"


def is_pause(seconds: float, fps: float) -> bool:
    """Whether so much time between two frames makes the frame rate vary."""
    return seconds > 1.5 / fps


def stored_size(suffix: str, width: int, height: int, pixel_aspect: Fraction) -> tuple[int, int]:
    """Width and height that a file with this *suffix* has for images of this size."""
    format = CLIP_FORMATS.get(suffix)
    if not isinstance(format, VideoFormat) or format.square:
        width = max(1, round(width * pixel_aspect))
    height, width = limited_size((height, width), format.largest if format else LARGEST[IMAGE_FORMATS[suffix]])
    return format.encoded_size(width, height) if isinstance(format, VideoFormat) else (width, height)


class OutputFile(AbstractContextManager["OutputFile"]):
    """Writes images of the frames of *clip* into a file, with the sound of the clip. An exception in the ``with`` block
    deletes the file.

    The file begins with the first written frame, and its last frame has the duration of that of the clip.

    Args:
        path: its suffix is in :data:`CLIP_FORMATS`, or in :data:`IMAGE_FORMATS` for one frame.
        fps: constant frame rate: frames are repeated or dropped. If None, they keep their times.
        keep_aspect: whether the images have the pixel aspect ratio of the clip. Otherwise their pixels are square.
        is_matte: whether the file must have the size of the images. H.264 of an odd size has 4:4:4 chroma then.
        format: replaces that of the suffix.
        min_seconds: with *fps*, the last frame of a shorter clip is repeated until this time.
        comment: a line of ASCII for the metadata (:func:`gsanet.video.writers.metadata.read_comment`).
    """

    def __init__(
        self,
        path: Path,
        clip: Clip,
        *,
        fps: Fraction | None = None,
        keep_aspect: bool = True,
        is_matte: bool = False,
        format: VideoFormat | None = None,
        min_seconds: float = 0,
        comment: str = "",
    ) -> None:
        self.path, self._clip, self._is_matte = path, clip, is_matte
        self._format, self._min_seconds, self._comment = format, min_seconds, comment
        self._fps = None if clip.files else fps  # image sequences have a constant rate
        self._pixel_aspect = clip.pixel_aspect if keep_aspect else Fraction(1)
        self._writer: FrameWriter | None = None
        self._start = self._time = 0.0
        self._image: Pixels | None = None
        self._repeated = 0

    def takes(self, planes: YuvImage, size: tuple[int, int] | None = None) -> bool:
        """Whether the file is a video whose format takes these planes (:meth:`VideoFormat.takes`)."""
        format = self._format or CLIP_FORMATS.get(self.path.suffix.lower())
        return isinstance(format, VideoFormat) and format.takes(planes, size) and self._pixel_aspect == 1

    def write(self, image: Pixels, time: float) -> None:
        """Appends the image of a frame with this time in the clip.

        Raises:
            GsanetError: the file cannot be written.
        """
        if self._writer is None:
            self._start = time
            self._writer = self._open(image.shape[1], image.shape[0])
        previous, self._time = self._time, time - self._start
        if self._fps is None:
            has_pause = is_pause(self._time - previous, float(self._clip.fps)) and not self._clip.files
            if self.path.suffix == ".mov" and has_pause:
                self._clip.add_warning(VARYING_RATE)
            self._writer.write(image, self._time)
        else:
            self._repeat(self._fps, self._time)
            self._image = image

    def _repeat(self, fps: Fraction, until: float) -> None:
        """Writes the last image until the next one is nearer, at a constant frame rate."""
        while self._writer is not None and self._image is not None and self._repeated + 0.25 < until * fps:
            self._writer.write(self._image, float(self._repeated / fps))
            self._repeated += 1

    def _open(self, width: int, height: int) -> FrameWriter:
        suffix, clip = self.path.suffix.lower(), self._clip
        fps = self._fps or clip.fps
        if suffix in IMAGE_FORMATS and (clip.length == 1 or suffix not in CLIP_FORMATS):
            self._warn_if_scaled(width, height, LARGEST[IMAGE_FORMATS[suffix]])
            return ImageWriter(self.path, fps, self._pixel_aspect, photo_metadata(clip, self._comment))
        format = self._format or CLIP_FORMATS[suffix]
        self._warn_if_scaled(width, height, format.largest)
        if not isinstance(format, VideoFormat):
            return format(self.path, fps, self._pixel_aspect, self._comment, clip.plays)
        if format.encoders == H264.encoders and exceeds_level_5_1(width, height, fps):
            video = f"{width}x{height} pixels at {float(fps):.4g} fps"
            clip.add_note(f"{self.path.name} has {video}, above level 5.1 of H.264: some players refuse it")
        if format.even and self._is_matte and format.encoded_size(width, height) != (width, height):
            format = replace(format, pixels="yuv444p", even=False, smallest=1)
        sound = None
        if clip.path and clip.path.is_file():
            sound = AudioSource(clip.path, self._start, clip.add_warning, keep_location=clip.keep_location)
        return VideoWriter(
            self.path,
            fps,
            format=format,
            pixel_aspect=self._pixel_aspect,
            sound=sound,
            timecode=timecode_at(clip, fps),
            metadata=video_metadata(clip, self._start, self._comment),
        )

    def _warn_if_scaled(self, width: int, height: int, largest: int) -> None:
        if max(width, height) > largest:
            self._clip.add_warning(f"{self.path.name} is scaled down to {largest} pixels, the limit of its format")

    def __exit__(self, kind: object, *details: object) -> None:
        if self._writer is None:
            return
        if kind is not None:
            self._writer.abort()
        elif self._fps is None:
            self._writer.close(self._clip.last_duration)
        else:
            shortest = float(ceil(self._min_seconds * self._fps) / self._fps)
            self._repeat(self._fps, max(shortest, self._time + self._clip.last_duration))
            self._writer.close()
