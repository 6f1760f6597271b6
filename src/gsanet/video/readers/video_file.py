"""Reads video files with PyAV (FFmpeg)."""

from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from copy import copy
from fractions import Fraction
from functools import cached_property
from itertools import chain, pairwise
from math import ceil
from pathlib import Path
from statistics import median_low
from typing import Any, NamedTuple

import av
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import DEFAULT_FPS, Clip, Frame, standard_rate
from gsanet.video.color.alpha import ON_WHITE
from gsanet.video.color.bit_depth import ALL_BITS, Levels, ValueRange, clip_levels, sampled_frames, value_range
from gsanet.video.color.container_crop import container_crop
from gsanet.video.color.frame_to_rgb import DisplayInfo, RgbConverter, is_16_bit, is_float
from gsanet.video.color.yuv import YuvImage
from gsanet.video.rational import as_fraction
from gsanet.video.readers.decoder import FASTEST, VideoDecoder, last_seconds, promised_seconds
from gsanet.video.readers.deinterlace import MAX_HEIGHT, deinterlace, has_interlaced_frames
from gsanet.video.readers.timestamps import (
    HELD,
    FrameCounter,
    MonotonicTimestamps,
    demux,
    field_period,
    has_decode_order_times,
    measured_rate,
)

_LONGER_SOUND = 0.25
"""Seconds by which sound is often longer than the video."""


class _Index(NamedTuple):
    """Timestamps of the frames of a stream, in its time base and ascending order."""

    frames: list[int]
    keys: list[int]
    end: int
    """End of the last frame, as far as packets have durations."""
    seekable: bool
    """Whether timestamps can be used to seek frames. They must be unique, and packets must be in decoding order."""


class VideoFile(Clip):
    """A video file as a player displays it. Damaged and truncated files yield the frames that can be decoded.

    Frames of other sizes are scaled to the size of the first. Frame times always increase, even if the timestamps in
    the file do not.

    Args:
        fps: frame rate of a raw stream (:attr:`VideoDecoder.has_timestamps`); by default its own. Other files have
            times.

    Attributes:
        has_more_bits: whether the file has finer steps of color than its 8-bit frames.

    Raises:
        GsanetError: the file is unreadable, has no video, or no frame can be decoded.
    """

    def __init__(self, path: Path, fps: Fraction | None = None) -> None:
        if path.stat().st_size == 0:
            raise GsanetError(f"{path} is empty (0 bytes)")
        self._file = path
        self._yields_16_bits = False
        with VideoDecoder(path) as decoder:
            stream = decoder.stream
            self._has_timestamps = decoder.has_timestamps
            warnings = [decoder.rate_warning(fps), decoder.unused_streams()]
            if fps is None or self._has_timestamps:
                fps = _frame_rate(path, decoder)
            self._stream_duration = promised_seconds(stream)
            self._container_duration = (decoder.container.duration or 0) / av.time_base
            self._header_frame_count = stream.frames
            timecode = decoder.timecode
            display_info = DisplayInfo.of_stream(stream)._replace(crop=container_crop(path, stream))
            frames = decoder.frames()
            first = next(frames, None)
            if first is None:
                raise GsanetError(f"{path}: no frame could be decoded; is the file complete?")
            self._display_info = display_info.with_first_frame(first, stream)
            # Phones rotate their clips, and record no fields.
            is_rotated = self._display_info.orientation.transposed
            self._may_have_fields = first.height <= MAX_HEIGHT and not (is_float(first) or is_rotated)
            height, width = self._display_info.orientation.size(*display_info.crop.size(first.height, first.width))
            notes = RgbConverter(self._display_info).conversion_notes(first)
            self.has_more_bits = RgbConverter(self._display_info).has_more_bits(first) and ON_WHITE not in notes
            self._first = first.pts
            self._is_16_bit = is_16_bit(first)
            self._marked_interlaced = bool(first.interlaced_frame)
            self._time_base = as_fraction(stream.time_base) or Fraction(1)
            self._in_stored_order = has_decode_order_times(stream)
            self._period = field_period(stream, chain((first,), frames))
            if abs(fps * (self._period * self._time_base) - 2) < 0.25:
                fps /= 2  # it was the field rate
            if decoder.container.format.name == "avi" and stream.average_rate:
                # The rate of the header counts index entries, and in H.264 every second one may be empty.
                self._header_frame_count = ceil(self._header_frame_count * fps / as_fraction(stream.average_rate))
        super().__init__(path.stem, path, width, height, fps)
        self.pixel_aspect = self._display_info.pixel_aspect
        self.timecode = timecode
        for note in notes:
            self.add_note(note)
        for warning in filter(None, warnings):
            self.add_warning(warning)

    @property
    def length(self) -> int:
        """Number of frames. They are counted in one pass over the packets, without decoding."""
        return len(self._index.frames)

    @property
    def times(self) -> Sequence[float] | None:
        """Time of each frame in seconds; None if timestamps do not lead to the frames."""
        stamps, *_, seekable = self._index
        if not (seekable and self._has_timestamps):
            return None
        period = float(self._time_base)
        return [(stamp - stamps[0]) * period for stamp in stamps]

    @cached_property
    def last_duration(self) -> float:
        """Duration of the last frame in seconds. Like players, it shows the frame until the sound ends."""
        frames, _, end, _ = self._index
        if not frames or not self._has_timestamps:
            return super().last_duration
        first, last, end_time = (float(stamp * self._time_base) for stamp in (frames[0], frames[-1], end))
        if self._stream_duration:  # in MP4, the duration of a packet may be that of another frame
            end_time = min(end_time, first + self._stream_duration)
        if (self._container_duration or float("inf")) > end_time - first + _LONGER_SOUND:  # browsers record none
            sound_end = last_seconds(self._file)
            end_time = sound_end if sound_end > end_time + _LONGER_SOUND else end_time
        if end_time - last > HELD * (last - first) / max(1, len(frames) - 1):
            return end_time - last
        # Pauses in a screen recording lower its average frame rate.
        usual = float(median_low([b - a for a, b in pairwise(frames)] or [0]) * self._time_base)
        return usual if 0 < HELD * usual < super().last_duration else super().last_duration

    def __iter__(self) -> Iterator[Frame]:
        index = -1
        clock = MonotonicTimestamps(self.fps)
        with VideoDecoder(self._file) as decoder:
            converter = self._converter()
            for index, decoded in self._progressive(enumerate(decoder.frames())):
                if decoder.broken or "_index" in vars(self):
                    self._correct_index(index, decoded.pts)
                time = clock(self._stamp(decoded, index))
                yield self.make_frame(index, time, f"{index:05d}", converter(decoded))
        if clock.restarts:
            self.add_note(f"its timestamps restart {clock.restarts} time(s): frame times continue without a gap")
        self._report(index + 1, decoder)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Like :meth:`Clip.frames_at`. Seeks to the key frame before each frame, so that long files are not decoded
        from the start.

        The file is decoded from the start if timestamps do not lead to the frame. This happens in some old containers,
        and if timestamps restart.
        """
        remaining = {i for i in indices if 0 <= i < len(self._index.frames)}
        if not remaining:
            return
        sought_frames = self._seek(sorted(remaining)) if self._index.seekable else ()
        for frame in chain(sought_frames, self):
            if frame.index in remaining:
                remaining.remove(frame.index)
                yield frame
                if not remaining:
                    return

    def check_end(self) -> None:
        frames, _, end, _ = self._index
        seconds = float((end - frames[0]) * self._time_base) if frames else 0.0
        if seconds < 0.95 * (self._stream_duration or self._container_duration):  # only then is decoding worth its time
            with VideoDecoder(self._file) as decoder:
                self._report(sum(1 for _ in decoder.frames()), decoder)

    def with_16_bits(self) -> VideoFile:
        """The same clip with images of 16 bits (:meth:`RgbConverter.to_16_bits`). It needs :attr:`has_more_bits`."""
        clip = copy(self)
        clip._yields_16_bits = True
        return clip

    def _converter(self) -> Callable[[VideoFrame], NDArray[Any] | YuvImage]:
        converter = RgbConverter(self._display_info, self._levels)
        return converter.to_16_bits if self._yields_16_bits else converter.to_pixels

    def _correct_index(self, index: int, stamp: int | None) -> None:
        """Corrects the index, which was built from packets, after decoding frame *index* with timestamp *stamp*."""
        frames, keys, _, seekable = self._index
        if index >= len(frames):
            frames.append(frames[-1] if frames else 0)
            self._index = self._index._replace(seekable=False)
        elif seekable and stamp is not None and frames[index] < stamp:
            # Packets before it could not be decoded. Other threads may read the index, so it is replaced and not
            # modified.
            lost = frames[index : bisect_left(frames, stamp)]
            self._index = self._index._replace(
                frames=frames[:index] + frames[index + len(lost) :], keys=sorted({*keys} - {*lost})
            )

    def _stamp(self, frame: VideoFrame, index: int) -> float | None:
        """Timestamp of a frame in seconds; None if it has none."""
        if not self._has_timestamps:
            return float(index / self.fps)
        if not self._in_stored_order:
            return None if frame.pts is None else frame.time
        times = self._index.frames  # sorted timestamps are in display order
        return float(times[index] * self._time_base) if index < len(times) else None

    def _seek(self, indices: list[int]) -> Iterator[Frame]:
        """Yields frames by index with their displayed image. Ends if a frame is not where the index says."""
        times = self._index.frames
        with VideoDecoder(self._file) as decoder:
            converter = self._converter()
            neighbors = (-1, 0, 1) if self._is_interlaced else (0,)
            needed = {index + offset for index in indices for offset in neighbors} & {*range(len(times))}
            frames = self._decode_at(decoder, sorted(needed))
            for index, decoded in self._progressive(frames):
                if index not in indices:
                    continue
                seconds = float(
                    (times[index] - times[0]) * self._time_base if self._has_timestamps else index / self.fps
                )
                yield self.make_frame(index, seconds, f"{index:05d}", converter(decoded))

    def _decode_at(self, decoder: VideoDecoder, indices: list[int]) -> Iterator[tuple[int, VideoFrame]]:
        """Yields decoded frames by index. Ends if a frame is not where the index says."""
        times, keys, *_ = self._index
        needed = None if self._is_interlaced else {times[index] for index in indices}  # fields may have own packets
        frames = decoder.frames(needed)
        position = times[0] - 1 if times else 0
        for index in indices:
            key = bisect_right(keys, times[index]) - 1
            if key >= 0 and keys[key] > position:
                if not decoder.seek(keys[key]):
                    return
                frames = decoder.frames(needed)
            for decoded in frames:
                position = decoded.pts if decoded.pts is not None else times[index] + 1
                if position >= times[index]:
                    break
            if position != times[index]:
                return
            yield index, decoded

    def _progressive(self, frames: Iterable[tuple[int, VideoFrame]]) -> Iterator[tuple[int, VideoFrame]]:
        """Deinterlaces the frames of an interlaced file. Other frames do not change."""
        return deinterlace(frames, self) if self._is_interlaced else iter(frames)

    @cached_property
    def _is_interlaced(self) -> bool:
        """Whether the file is interlaced. Some interlaced files are not marked as such."""
        if self._marked_interlaced or not self._may_have_fields:
            return self._marked_interlaced
        with VideoDecoder(self._file) as decoder:
            return has_interlaced_frames(decoder, self._container_duration)

    @cached_property
    def _levels(self) -> Levels | None:
        """Black and white level of a file with 16 bits per value; None if the full range is used."""
        if not self._is_16_bit:
            return None
        if self.levels is not None:
            return self.levels
        indices = sampled_frames(self.length)
        ranges = self._value_ranges(indices) if self._index.seekable else []
        if len(ranges) < max(1, len(indices)):
            ranges = self._value_ranges(None)
        levels = clip_levels(ranges, "uint16")
        if levels == Levels(0, ALL_BITS):
            return None
        self.add_note(levels.describe(ranges))
        return levels

    def _value_ranges(self, indices: list[int] | None) -> list[ValueRange]:
        """Value ranges of the frames with these indices, as far as they can be sought. None: of all frames."""
        with VideoDecoder(self._file) as decoder:
            values = RgbConverter(self._display_info).values
            frames = decoder.frames() if indices is None else (frame for _, frame in self._decode_at(decoder, indices))
            return [value_range(values(frame)) for frame in frames]

    @cached_property
    def _index(self) -> _Index:
        frames: list[int] = []
        keys: list[int] = []
        last: int | None = None
        end = 0, 0  # start and end of the last frame
        seekable, ends_in_packet = True, False
        with VideoDecoder(self._file) as decoder:
            is_frame = FrameCounter(decoder.stream, self._period)
            with suppress(av.FFmpegError):  # truncated: the packets so far are used
                for packet in demux(decoder.container, decoder.stream):
                    stamp = packet.dts if packet.pts is None or self._in_stored_order else packet.pts
                    if is_frame(packet):
                        ends_in_packet = packet.is_corrupt
                        # A frame without a timestamp shares the one of the previous frame.
                        frames.append(stamp if stamp is not None else frames[-1] if frames else -1)
                        end = max(end, (frames[-1], frames[-1] + (packet.duration or 0)))
                        if packet.is_keyframe and stamp is not None:
                            keys.append(stamp)
                    if packet.dts is not None:
                        seekable = seekable and (last is None or packet.dts > last)
                        last = packet.dts
        # A recording may begin with frames that need a missing key frame.
        if seekable and self._first is not None and not self._in_stored_order:
            frames = [stamp for stamp in frames if stamp >= self._first]
        seekable = seekable and not self._in_stored_order and len(set(frames)) == len(frames)
        if seekable and ends_in_packet and keys:
            frames = self._decodable(frames, max(keys))
        return _Index(sorted(frames), sorted(keys), end[1], seekable)

    def _decodable(self, stamps: list[int], last_key: int) -> list[int]:
        """The timestamps of a truncated file without those of the frames that its incomplete last packet loses."""
        with VideoDecoder(self._file) as decoder:
            if not decoder.seek(last_key):
                return stamps
            decoded = {frame.pts for frame in decoder.frames()}
        return [stamp for stamp in stamps if stamp < last_key or stamp in decoded]

    def _report(self, decoded: int, decoder: VideoDecoder) -> None:
        """Adds a warning after the last frame if the file is truncated or damaged."""
        # The duration in the header may be a little too long.
        reached, promised, min_seconds = decoder.reached, self._stream_duration, 0.95 * self._container_duration
        if not promised and reached < min_seconds and last_seconds(self._file) < min_seconds:
            promised = self._container_duration  # the audio does not explain the longer duration
        # The first frames of a trimmed HEVC file may need a missing key frame, and are not shown.
        is_complete = 0 < self._header_frame_count <= max(decoded, decoder.packets)
        if reached < 0.95 * promised and not is_complete:
            extent = f"{reached:.1f} of {promised:.1f} seconds"
            if self._header_frame_count:
                extent = f"{decoded} of {self._header_frame_count} frames"
            self.add_warning(f"cut off: {extent} could be read, and these are used")
        elif decoder.broken:
            self.add_warning(
                f"damaged: {decoder.broken} packet(s) could not be decoded; {decoded} frames could, and are used"
            )


def _frame_rate(path: Path, decoder: VideoDecoder) -> Fraction:
    """Frames per second. AVI headers may count index entries instead of frames, most of them empty."""
    fps = decoder.frame_rate
    if fps is None or fps >= FASTEST or decoder.container.format.name == "avi":
        with VideoDecoder(path) as other:
            fps = measured_rate(other.container, other.stream) or fps
    return standard_rate(fps or DEFAULT_FPS)
