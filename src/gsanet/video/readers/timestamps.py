"""Timestamps of video packets and frames."""

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from fractions import Fraction
from itertools import islice, pairwise
from statistics import median_low

import av
from av.audio.stream import AudioStream
from av.container import InputContainer
from av.packet import Packet
from av.video.frame import VideoFrame
from av.video.stream import VideoStream

from gsanet.video.rational import as_fraction

HELD = 1.5
"""Minimum duration of a held last frame, in average frame intervals. Shorter ones differ by rounding."""


def demux[Kind: (VideoStream, AudioStream)](container: InputContainer, stream: Kind) -> Iterator[Packet[Kind]]:
    """Yields all packets of a stream that have data or a timestamp.

    The flush packet at the end of PyAV's demuxer is left out, and demuxing stops there. After it, PyAV fails if the
    file gained a stream on the way, as TV recordings do.

    Raises:
        av.FFmpegError: the file is truncated or damaged.
    """
    for packet in container.demux(stream):
        if not packet.size and packet.pts is None and packet.dts is None:
            return
        yield packet


def measured_rate(container: InputContainer, stream: VideoStream) -> Fraction | None:
    """Frames per second by the timestamps of the first packets; None for clips of one or two frames.

    The median interval is used, because AVI files have no packets for dropped frames.
    """
    stamps: set[int] = set()
    with suppress(av.FFmpegError):
        for packet in islice(demux(container, stream), 2000):  # AVI files can have a hundred empty ones for each frame
            stamp = packet.pts if packet.pts is not None else packet.dts
            if packet.size and stamp is not None:
                stamps.add(stamp)
    intervals = [b - a for a, b in pairwise(sorted(stamps))]
    if len(intervals) < 2 or not stream.time_base:
        return None
    return 1 / (median_low(intervals) * as_fraction(stream.time_base))


class FrameCounter:
    """Decides whether a packet is a frame of its own. Call it for every packet of a stream in file order.

    Args:
        period: frame period in the stream's time base, if each field may have its own packet (:func:`field_period`);
            else 0.
    """

    def __init__(self, stream: VideoStream, period: int = 0) -> None:
        self._is_vp8 = stream.codec_context.codec.canonical_name == "vp8"
        # A packet that follows sooner is the second field of the same frame. In 3:2 pulldown, a two-field frame after a
        # three-field frame comes later than that.
        self._min_interval = 0.6 * period
        self._always_timed = stream.container.format.name.startswith("matroska")
        self._last: int | None = None

    def __call__(self, packet: Packet[VideoStream]) -> bool:
        # Empty packets repeat a frame. An edit list cuts discarded packets.
        if not packet.size or packet.is_discard:
            return False
        if self._is_vp8 and not memoryview(packet)[0] & 0b10000:  # a hidden frame (RFC 6386, 9.1)
            return False
        if packet.pts is None and packet.dts is None and (self._min_interval or self._always_timed):
            return False  # second field, or a frame before the first key frame of a cut recording
        if packet.pts is not None and self._last is not None and 0 < packet.pts - self._last < self._min_interval:
            return False
        self._last = packet.pts
        return True


def has_decode_order_times(stream: VideoStream) -> bool:
    """Whether frames have timestamps in decoding order, although their display order differs.

    AVI stores no timestamps, only the order of packets. FFmpeg corrects this for older codecs, but not for H.264 or
    packed B-frames. These are two frames in one packet, and none in the next.
    """
    context = stream.codec_context
    if stream.container.format.name != "avi" or not context.has_b_frames:
        return False
    codec, user_data = context.codec.canonical_name, context.extradata or b""
    return codec == "h264" or (codec == "mpeg4" and re.search(rb"DivX\d+(?:b|Build)\d+p", user_data) is not None)


def field_period(stream: VideoStream, frames: Iterable[VideoFrame]) -> int:
    """Frame period in the stream's time base if each field may have its own packet, as in interlaced H.264; else 0.

    FFmpeg joins the fields of all other codecs.

    Args:
        frames: the first frames of the stream. In most cases, only one is read.
    """
    remaining = iter(frames)
    first = next(remaining, None)
    if first is None or not first.interlaced_frame or stream.codec_context.codec.canonical_name != "h264":
        return 0
    stamps = [frame.pts for frame in (first, *islice(remaining, 4))]
    valid_stamps = [stamp for stamp in stamps if stamp is not None]
    if len(valid_stamps) < len(stamps):
        return 0  # a packet without a timestamp is a frame then
    # A lost frame makes one interval longer.
    return min((after - before for before, after in pairwise(valid_stamps) if after > before), default=0)


class MonotonicTimestamps:
    """Converts the timestamps of a stream to strictly increasing times in seconds since its first frame.

    Pauses in the file are kept. When the timestamps restart, time continues after one frame period. This happens in
    joined recordings, and when a camera was switched off. A single frame with a wrong timestamp does not shift later
    frames.

    Args:
        fps: frames per second, for frames without a timestamp.

    Attributes:
        restarts: number of restarts of the timestamps.
    """

    def __init__(self, fps: Fraction) -> None:
        self.restarts = 0
        self._period = float(1 / fps)
        self._last: float | None = None
        self._offset = 0.0
        self._previous_offset: float | None = None
        """Offset before the last frame, if that frame seemed to restart the timestamps."""
        self._repeated = False

    def __call__(self, stamp: float | None) -> float:
        """Returns the time of the next frame, in seconds since the first frame.

        Args:
            stamp: timestamp of the next frame in display order, in seconds; None if it has none.
        """
        if self._last is None:
            self._offset, self._last = -(stamp or 0.0), 0.0
        elif stamp is None:
            self._last += self._period
        else:
            self._last = self._next_time(stamp, self._last)
        return self._last

    def _next_time(self, stamp: float, last: float) -> float:
        if self._previous_offset is not None and stamp + self._previous_offset > last:
            # Only that frame had a wrong timestamp.
            self._offset = self._previous_offset
            self.restarts -= 1
        self._previous_offset = None
        time = stamp + self._offset
        if time > last:
            self._repeated = False
            return time
        if last - time < self._period / 2 and not self._repeated:
            self._repeated = True
            return last + min(1e-4, self._period / 2)
        self._previous_offset, self._offset = self._offset, last + self._period - stamp
        self.restarts += 1
        return last + self._period
