"""Decodes a video stream with PyAV and skips damaged packets."""

import re
from collections.abc import Container, Iterator
from contextlib import AbstractContextManager, suppress
from fractions import Fraction
from pathlib import Path
from typing import cast

import av
from av.codec.context import CodecContext, Flags
from av.container import InputContainer
from av.packet import Packet
from av.stream import Disposition
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from gsanet.utils.errors import GsanetError
from gsanet.utils.shell import quote_argument
from gsanet.video.rational import as_fraction

FASTEST = 1000
"""Frames per second. A rate from this value on may be a time base."""

_COVERS = Disposition.attached_pic | Disposition.timed_thumbnails | Disposition.still_image

_NO_TIMESTAMPS = 0x80
"""AVFMT_NOTIMESTAMPS, a flag of FFmpeg's formats."""


class VideoDecoder(AbstractContextManager["VideoDecoder"]):
    """An open video stream, for a ``with`` block.

    Args:
        path: the video file. Messages name it.
        container: its container, if it is open already.

    Attributes:
        container, stream: the objects of PyAV.
        broken: number of packets that could not be read or decoded so far.
        packets: number of packets with data so far.
        reached: seconds from the start of the stream to the end of the last packet read.
        first_image: the first file of a stream of image files, once it is read. Empty for other streams.
        read_error: error that ended the packets early, if there was one.

    Raises:
        GsanetError: the file cannot be read as a video, or has no video stream.
    """

    def __init__(self, path: Path, container: InputContainer | None = None) -> None:
        self._path = path
        self.container = open_container(path) if container is None else container
        try:
            self.stream = best_stream(self.container, path)
        except GsanetError:
            self.container.close()
            raise
        self.broken, self.packets, self.reached = 0, 0, 0.0
        self.first_image = b""
        self.read_error: Exception | None = None
        self._context = _codec_context(self.stream)

    def frames(self, needed: Container[int] | None = None) -> Iterator[VideoFrame]:
        """Yields frames from the current position in display order. Damaged packets are counted and skipped.

        Args:
            needed: timestamps. Other frames may be left out if no frame refers to them.
        """
        for packet in self._packets():
            is_empty = packet is None or not packet.size
            is_last = packet is None or (is_empty and packet.pts is None and packet.dts is None)
            if is_empty and not is_last:
                continue  # an empty packet repeats the previous frame, but would flush the decoder
            if needed is not None and self._context.name == "h264":  # other codecs may pack several frames
                is_needed = packet is None or packet.pts is None or packet.pts in needed
                self._context.skip_frame = "DEFAULT" if is_needed else "NONREF"
            try:
                yield from self._context.decode(packet)
            except av.EOFError:
                return
            except av.FFmpegError:
                self.broken += 1
            if is_last:
                return

    def seek(self, stamp: int) -> bool:
        """Seeks to the key frame before *stamp*, in the stream's time base. Returns whether the file supports it."""
        if self._context.pix_fmt == "pal8":
            return False  # the palette may come with the first frame only; without it, videos of ImageJ are black
        try:
            if not self.packets and self._context.name == "h264" and "444" in (self._context.pix_fmt or ""):
                # Old versions of x264 break the standard in 4:4:4. Only the first frame says which version it was.
                self._context.decode(next(self._packets()))
            self.container.seek(stamp, stream=self.stream, backward=True)
        except av.FFmpegError:
            return False
        return True

    @property
    def has_timestamps(self) -> bool:
        """Whether the container stores times. Raw streams (``.h264``, ``.mjpeg``) and images in a pipe do not. FFmpeg
        then assumes 25 frames per second."""
        format = self.container.format
        return not (format.flags & _NO_TIMESTAMPS or format.name.endswith("_pipe"))

    @property
    def frame_rate(self) -> Fraction | None:
        """Average frames per second by the file header; None if unknown.

        FFmpeg reports the time base as one of its rates for raw DV and for clips of one or two frames.
        """
        rates = [self.stream.average_rate, self.stream.guessed_rate, self.stream.base_rate]
        if self.container.format.name == "avi" or not self.has_timestamps:
            # In AVI, average_rate counts index entries, and in H.264 every second one may be empty. In raw streams, it
            # is the assumed rate, also if the stream has its own.
            del rates[0]
        ticks = 1 / self.stream.time_base if self.stream.time_base else 0
        return next((rate for rate in map(as_fraction, rates) if rate > 0 and (rate < FASTEST or rate != ticks)), None)

    def rate_warning(self, fps: Fraction | None) -> str | None:
        """Warning about the frame rate that FFmpeg assumes for a raw stream; None if it has its own, or the user chose
        *fps*."""
        if fps or self.has_timestamps or self.stream.codec_context.framerate:
            return None
        return "it does not contain its frame rate, and 25 frames per second are assumed: --fps sets another one"

    @property
    def timecode(self) -> str | None:
        """SMPTE timecode of the first frame; None if the file has none. Cameras store it with the video, in a stream of
        its own or for the whole file."""
        sources = (self.container, *self.container.streams, self.stream)
        tags = {name.lower(): text for source in sources for name, text in source.metadata.items()}
        timecode = tags.get("timecode", "").strip("\0 ")
        # FFmpeg writes the frame with three digits above 100 frames per second, and with one up to 10.
        match = re.fullmatch(r"(\d\d:\d\d:\d\d[:;.])(\d{1,3})", timecode)
        return f"{match[1]}{int(match[2]):02}" if match else None

    def unused_streams(self) -> str | None:
        """Warning about other videos in the file; None if there are none. Cameras with two lenses write them."""
        streams = self.container.streams.video
        others = [
            i
            for i, other in enumerate(streams)
            if other.index != self.stream.index and not other.disposition & _COVERS and not _has_single_frame(other)
        ]
        if not others:
            return None
        return (
            f"it contains {len(others) + 1} videos, and number {streams.index(self.stream) + 1} is used. For another "
            f"one: ffmpeg -i {quote_argument(self._path.name)} -map 0:v:{others[0]} -c copy other.mkv"
        )

    def __exit__(self, *error: object) -> None:
        self.container.close()

    def _packets(self) -> Iterator[Packet[VideoStream] | None]:
        """Yields packets. The last one has no data and no timestamp, or is None after an error. It flushes the
        decoder."""
        time_base = self.stream.time_base or Fraction(1)
        start = self.stream.start_time
        # Some containers store no packet durations. The end of the last frame is then estimated from the frame rate.
        default_duration = 1 / (time_base * (self.frame_rate or FASTEST))
        try:
            for packet in self.container.demux(self.stream):
                if not self.packets and self.container.format.name.endswith("_pipe"):
                    self.first_image = bytes(packet)
                self.packets += packet.size > 0
                stamp = packet.pts if packet.pts is not None else packet.dts
                if stamp is not None:
                    start = stamp if start is None else start
                    self.reached = max(
                        self.reached, float((stamp + (packet.duration or default_duration) - start) * time_base)
                    )
                yield packet
        except (av.FFmpegError, OSError) as error:
            self.read_error = error
            self.broken += 1
            yield None


def open_container(path: Path, options: dict[str, str] | None = None) -> InputContainer:
    """Opens a video file with PyAV, and some *options* of FFmpeg.

    Raises:
        GsanetError: it cannot be read as a video.
    """
    try:
        return av.open(f"file:{path}", options=options)  # FFmpeg would take a relative path with a colon for a URL
    except (av.FFmpegError, OSError, UnicodeError) as error:
        reason, hint = error_text(error), "does it play elsewhere?"
        if isinstance(error, av.InvalidDataError):
            with path.open("rb") as file:
                if file.read(8)[4:] == b"ftyp":  # MP4 and MOV
                    reason, hint = "its index is missing: it was cut off", "copy it again, or repair it in the camera"
        raise GsanetError(f"{path} cannot be read as a video ({reason}); {hint}") from None


def error_text(error: BaseException) -> str:
    """Short reason of a read or write error."""
    return getattr(error, "strerror", None) or str(error) or type(error).__name__


def best_stream(container: InputContainer, path: Path) -> VideoStream:
    """Selects the best video stream as FFmpeg does, without cover images and thumbnails.

    Raises:
        GsanetError: there is no video stream, or none can be decoded.
    """
    streams = [stream for stream in container.streams.video if not stream.disposition & _COVERS]
    readable = [stream for stream in streams if stream.codec_context is not None]
    if streams and not readable:
        if container.format.name.endswith("_pipe"):
            raise GsanetError(f"{path} is an image in an unsupported format: save it as PNG or JPEG")
        raise GsanetError(f"{path} has a video codec that FFmpeg cannot read: convert it to H.264")
    # A thumbnail without its disposition has a single frame.
    streams = [stream for stream in readable if not _has_single_frame(stream)] or readable
    if not streams:
        kinds = sorted({"a cover" if stream.type == "video" else stream.type for stream in container.streams})
        raise GsanetError(f"{path} has no video in it, only {', '.join(kinds) or 'an empty container'}")
    best = container.streams.best("video")
    largest = max(streams, key=lambda stream: stream.codec_context.width * stream.codec_context.height)
    return best if best in streams else largest


def last_seconds(path: Path) -> float:
    """End time of the last packet of any stream in a file, in seconds."""
    last = 0.0, 0.0
    with open_container(path) as container, suppress(av.FFmpegError):
        for packet in container.demux():
            if packet.pts is not None and not packet.is_discard:
                end = packet.pts + (packet.duration or 0)
                last = max(last, (float(packet.pts * packet.time_base), float(end * packet.time_base)))
    return last[1]


def promised_seconds(stream: VideoStream) -> float:
    """Duration of the stream by the file header, in seconds; 0 if unknown."""
    kind, ticks = stream.container.format.name, stream.duration
    if ticks and stream.time_base:
        if kind == "avi":
            ticks = max(ticks, stream.frames)  # FFmpeg reduces the duration of truncated files
        elif kind.startswith("mov"):
            is_whole = 0 < stream.frames < ticks * stream.time_base * (stream.average_rate or 0) + 0.5
            # For fragments, and after a cut by an edit list, FFmpeg reports the end time.
            ticks -= 0 if is_whole else stream.start_time or 0
        return float(ticks * stream.time_base)
    match = re.fullmatch(r"(\d+):(\d+):(\d+(?:\.\d+)?)", _metadata_tag(stream, "duration"))
    # In other containers, this tag was copied from the source video.
    if not match or not kind.startswith("matroska"):
        return 0.0
    hours, minutes, seconds = map(float, match.groups())
    return 3600 * hours + 60 * minutes + seconds - float((stream.start_time or 0) * (stream.time_base or 0))


def _metadata_tag(stream: VideoStream, name: str) -> str:
    """Value of a metadata tag of a stream, without its padding. The case of tag names varies in Matroska."""
    return next((text.strip("\0 ") for key, text in stream.metadata.items() if key.lower() == name), "")


def _has_single_frame(stream: VideoStream) -> bool:
    """Whether a stream has a single frame, by the file header. Durations are rounded."""
    return 0 < (stream.frames or promised_seconds(stream) * (stream.average_rate or 0)) < 1.5


def _codec_context(stream: VideoStream) -> VideoCodecContext:
    """Decoder context of a stream. WebM with alpha gets the decoder that reads alpha.

    Threads share the slices of a frame. With a frame for each thread, decoders delay frames, and lose intact ones at
    damaged packets.
    """
    context = stream.codec_context
    # FFmpeg's own decoders ignore alpha.
    name = {"vp8": "libvpx", "vp9": "libvpx-vp9"}.get(context.codec.canonical_name, "")
    if _metadata_tag(stream, "alpha_mode") == "1" and name in av.codecs_available:
        context = cast(VideoCodecContext, CodecContext.create(name, "r"))
        context.extradata = stream.codec_context.extradata
    context.thread_type = "SLICE"
    if context.codec.name == "libdav1d":  # it ignores thread_type
        context.flags |= Flags.low_delay
    return context
