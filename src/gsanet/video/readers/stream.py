"""Reads live sources: pipes, URLs and cameras. Each frame can be read once, and is segmented online."""

import math
import os
import select
import stat
import sys
import time
from collections.abc import Generator, Iterator
from contextlib import closing, suppress
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import Any

import av
from av.video.frame import VideoFrame

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import DEFAULT_FPS, Frame, StreamedClip
from gsanet.video.color.bit_depth import FEWER_BITS, max_finite
from gsanet.video.color.frame_to_rgb import DisplayInfo, RgbConverter, is_16_bit
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import open_bytes
from gsanet.video.inputs.clip_spec import STDIN, ClipSpec
from gsanet.video.readers.camera import capture_frames, frame_rate, open_capture
from gsanet.video.readers.decoder import FASTEST, VideoDecoder, error_text
from gsanet.video.readers.deinterlace import deinterlace
from gsanet.video.readers.timestamps import HELD, MonotonicTimestamps, has_decode_order_times

Frames = Generator[tuple[float | None, ImageArray]]
"""(timestamp in seconds or None, RGB (H,W,3)) of each frame."""

_reading: list[StreamClip] = []
"""Streams of this process that are being iterated."""


class StreamClip(StreamedClip):
    """A live source as a clip. It can be iterated once, and ends with the source or after :meth:`stop`.

    The constructor blocks until the first frame.

    Args:
        source: its :attr:`ClipSpec.is_stream` is true.
        fps: frame rate of a raw stream, as for :class:`~gsanet.video.readers.video_file.VideoFile`.
        camera_size: (width, height) to request from a camera.
        camera_fps: frame rate to request from a camera.

    Raises:
        GsanetError: the camera does not exist, the server does not answer, or the data are not a video.
    """

    def __init__(
        self,
        source: ClipSpec,
        fps: Fraction | None = None,
        *,
        camera_size: tuple[int, int] | None = None,
        camera_fps: Fraction | None = None,
    ) -> None:
        self.stopped = False
        self.raw_fps = fps
        self.hint = "does it send video?"
        self.frame_duration = 0.0
        # No path, so that other code does not open the pipe or camera a second time.
        super().__init__(source.display_name, None, 1, 1, DEFAULT_FPS)
        if source.kind == "camera":
            frames, self.fps = _camera(source, self, camera_size, camera_fps)
        else:
            frames, self.fps = (_pipe if source.kind == "pipe" else _from_net)(source, self)
        first = next(frames, None)
        if first is None:
            raise GsanetError(f"{source.display_name}: no frame arrived; {self.hint}")
        self.height, self.width = first[1].shape[:2]
        same_rate = math.isclose(camera_fps or self.fps, self.fps, rel_tol=0.01)  # 29.97 counts as 30
        if not same_rate or camera_size not in (None, (self.width, self.height)):
            mode = f"{self.width}x{self.height} at {float(self.fps):.4g} frames a second"
            self.add_warning(f"it gives {mode} instead of the requested size or rate")
        self._display_name, self.name = source.display_name, source.name
        self._remaining: Frames | None = frames
        self._first = first

    @property
    def last_duration(self) -> float:
        """Duration of the latest frame in seconds."""
        period = super().last_duration
        return self.frame_duration if self.frame_duration > HELD * period else period

    def stop(self) -> None:
        """Ends the clip after the latest frame. Any thread or signal handler may call it."""
        self.stopped = True

    def __iter__(self) -> Iterator[Frame]:
        frames, self._remaining = self._remaining, None
        if frames is None:
            raise GsanetError(
                f"the frames of {self._display_name} have already been read: a live source can be read only once"
            )
        clock = MonotonicTimestamps(self.fps)
        index = -1
        _reading.append(self)
        try:
            with closing(frames):
                for index, (stamp, image) in enumerate(chain((self._first,), frames)):
                    yield self.make_frame(index, clock(stamp), f"{index:05d}", image)
                    if self.stopped:
                        break
                if self.stopped:
                    self.add_warning(f"stopped after {index + 1} frames")
        finally:
            _reading.remove(self)


def stop_streams() -> bool:
    """Stops all streams of this process that are being iterated. Returns whether there was one."""
    reading = list(_reading)
    for clip in reading:
        clip.stop()
    return bool(reading)


class _Pipe:
    """File object for PyAV that reads from a pipe until the clip is stopped."""

    def __init__(self, descriptor: int, clip: StreamClip) -> None:
        self._descriptor, self._clip = descriptor, clip

    def read(self, count: int) -> bytes:
        # select() does not support pipes on Windows. There, a stop takes effect at the next data.
        while sys.platform != "win32" and not select.select([self._descriptor], [], [], 0.1)[0]:
            if self._clip.stopped:
                return b""
        return os.read(self._descriptor, count)

    def close(self) -> None:
        with suppress(OSError):
            os.close(self._descriptor)


def _pipe(spec: ClipSpec, clip: StreamClip) -> tuple[Frames, Fraction]:
    clip.hint = "an mp4 needs its index at the start (ffmpeg -movflags +faststart); or send matroska or mpegts"
    try:
        if spec.address == STDIN:
            if sys.stdin is None or sys.stdin.isatty():
                raise GsanetError("nothing is piped in: - reads a video from another program (... | gsanet segment -)")
            descriptor = os.dup(sys.stdin.fileno())
        else:
            descriptor = os.open(spec.path or "", os.O_RDONLY)
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            source: Any = os.fdopen(descriptor, "rb", buffering=0)  # a redirected file is seekable
        else:
            source = _Pipe(descriptor, clip)
    except (OSError, ValueError) as error:
        raise GsanetError(f"{spec.display_name} cannot be read ({error_text(error)})") from None
    return _decoded(source, spec, clip)


def _from_net(spec: ClipSpec, clip: StreamClip) -> tuple[Frames, Fraction]:
    clip.hint = "is the address right, and can this machine reach it?"
    is_rtsp = spec.address.lower().startswith("rtsp")
    options = {"rtsp_transport": "tcp"} if is_rtsp else {}  # UDP loses packets, which damages frames
    timeout = (10.0, 10.0)  # seconds for the connection, and for each read
    return _decoded(spec.address, spec, clip, timeout=timeout, options=options)


def _decoded(source: Any, spec: ClipSpec, clip: StreamClip, **open_options: Any) -> tuple[Frames, Fraction]:
    """Opens any source that FFmpeg can read from its start."""
    try:
        container = av.open(source, **open_options)
    except (av.FFmpegError, OSError, UnicodeError) as error:
        if hasattr(source, "close"):
            source.close()
        reason = error_text(error)
        raise GsanetError(f"{spec.display_name} cannot be read as a video ({reason}); {clip.hint}") from None
    decoder = VideoDecoder(Path(spec.display_name), container)
    fps = None if decoder.has_timestamps else clip.raw_fps
    return _frames(decoder, source, clip), fps or decoder.frame_rate or DEFAULT_FPS


def _frames(decoder: VideoDecoder, source: Any, clip: StreamClip) -> Frames:
    stream = decoder.stream
    display_info = DisplayInfo.of_stream(stream)
    is_timed = decoder.has_timestamps and not has_decode_order_times(stream)
    converter: RgbConverter | None = None
    try:
        with decoder:
            for index, frame in enumerate(_progressive(decoder.frames(), clip)):
                if clip.stopped:
                    return
                if converter is None:
                    display_info = display_info.with_first_frame(frame, stream)
                    if decoder.first_image:  # PyAV does not give all EXIF orientations
                        with suppress(GsanetError), open_bytes(decoder.first_image, clip.name) as image:
                            display_info = display_info._replace(orientation=orientation_of_image(image))
                    clip.pixel_aspect = display_info.pixel_aspect
                    clip.timecode = decoder.timecode
                    converter = RgbConverter(display_info)
                    _describe(clip, frame, converter)
                if index == 1 and (warning := decoder.rate_warning(clip.raw_fps)):  # a photograph needs no rate
                    clip.add_warning(warning)
                if is_timed:
                    clip.frame_duration = float((frame.duration or 0) * (frame.time_base or 0))
                yield frame.time if is_timed and frame.pts is not None else None, converter.to_displayed(frame)
    finally:
        if hasattr(source, "close"):
            source.close()
        if decoder.read_error is not None and converter is not None:
            reason = error_text(decoder.read_error)
            clip.add_warning(f"the stream broke off ({reason}); the frames before that are used")
        if damaged := decoder.broken - (decoder.read_error is not None):
            clip.add_warning(f"damaged: {damaged} packet(s) could not be decoded")


def _progressive(frames: Iterator[VideoFrame], clip: StreamClip) -> Iterator[VideoFrame]:
    """Deinterlaces a stream that is marked as interlaced. This delays it by one frame."""
    first = next(frames, None)
    if first is None:
        return frames
    frames = chain((first,), frames)
    return (frame for _, frame in deinterlace(enumerate(frames), clip)) if first.interlaced_frame else frames


def _describe(clip: StreamClip, frame: VideoFrame, converter: RgbConverter) -> None:
    for note in converter.conversion_notes(frame):
        clip.add_note(note)
    if is_16_bit(frame) and (max_value := max_finite(converter.values(frame))) <= FEWER_BITS:
        clip.add_warning(
            f"its 16-bit values reach only {max_value:g} in the first frame, so it may look too dark: save it as a "
            "file, where the values of all frames set the white level"
        )


def _camera(
    spec: ClipSpec, clip: StreamClip, size: tuple[int, int] | None, fps: Fraction | None
) -> tuple[Frames, Fraction]:
    """Opens a camera. Timestamps are arrival times."""
    capture = open_capture(spec, size, fps)
    rate = frame_rate(capture)
    fps = Fraction(rate).limit_denominator(1001) if 0 < rate < FASTEST else fps or DEFAULT_FPS
    return _read_camera(capture, clip), fps


def _read_camera(capture: Any, clip: StreamClip) -> Frames:
    try:
        for image in capture_frames(capture, lambda: clip.stopped):
            yield time.perf_counter(), image
        if not clip.stopped:
            clip.add_warning("the camera sends no more frames")
    finally:
        capture.release()
