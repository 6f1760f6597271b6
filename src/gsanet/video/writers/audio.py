"""Copies or transcodes audio tracks into a video file."""

import logging
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from itertools import chain
from pathlib import Path
from typing import cast

import av
import numpy as np
from av.audio.frame import AudioFrame
from av.audio.resampler import AudioResampler
from av.audio.stream import AudioStream
from av.container import InputContainer, OutputContainer
from av.packet import Packet
from numpy.typing import NDArray

from gsanet.utils.errors import GsanetError
from gsanet.video.readers.decoder import VideoDecoder, error_text, open_container
from gsanet.video.readers.timestamps import demux
from gsanet.video.writers.formats import AudioFormat

WRONG_SOUND = (av.FFmpegError, OSError, ValueError, ArithmeticError, NotImplementedError)
"""Errors of FFmpeg and PyAV for audio that they cannot read or write."""

_LAYOUTS = {1: "mono", 6: "5.1", 8: "7.1"}
"""Number of channels -> layout that all encoders and players support. Other channel counts become stereo."""

_SILENCE = 0.001
"""Maximum amplitude of a silent track, of 1. Inputs without a microphone have some noise."""

log = logging.getLogger("gsanet")


@dataclass(frozen=True)
class AudioSource:
    """Source of the audio and the subtitles of a written video."""

    path: Path
    """A media file. Without audio, the written video is silent."""
    after: float = 0.0
    """Seconds from the first frame of the file to time zero of the written video."""
    note: Callable[[str], object] = log.warning
    """Called with one line about audio that could not be copied."""
    stereo: bool = False
    """Whether only the main track is written, transcoded to two channels."""
    keep_location: bool = False
    """Whether text tracks that may hold a location are written."""


class AudioTrack(ABC):
    """Base class for audio that is muxed into an open container while the video is written."""

    def __init__(self, source: AudioSource, stream: AudioStream, output: OutputContainer) -> None:
        self._note, self._stream, self._output = source.note, stream, output
        self._origin = first_frame_time(source.path) + source.after
        self._shift, self._audio_end = 0.0, -float("inf")
        self._end = float("inf")
        self._next = -float("inf")
        self._closed = False
        self._chunks = self._muxed()

    def fill(self, until: float) -> None:
        """Muxes the audio before *until*, in seconds of the written video."""
        try:
            while self._next < until:
                self._next = next(self._chunks, float("inf"))
            if until == self._end and not self._closed:  # the end of the video
                self._flush()
        except WRONG_SOUND as error:
            self._note(f"the sound of the written video ends early ({error_text(error)})")
            self.close()

    def finish(self, end: float) -> None:
        """Muxes the remaining audio up to the *end* of the video in seconds, and closes the source."""
        self._end = end
        self.fill(end)
        self.close()

    def close(self) -> None:
        """Closes the source. No more audio is muxed."""
        self._next, self._closed = float("inf"), True
        self._stream.container.close()

    @abstractmethod
    def _muxed(self) -> Iterator[float]:
        """Muxes the audio in chunks. Yields the start time of each chunk before muxing it."""

    def _flush(self) -> None:  # noqa: B027 - copied audio has no encoder
        """Flushes the encoder."""

    def _on_time(self, time: float, duration: float) -> float:
        """Converts a source timestamp to seconds of the written video. Restarted timestamps continue from the last
        time."""
        time += self._shift - self._origin
        if time < self._audio_end - 1.0:
            self._shift += self._audio_end - time
            time = self._audio_end
        self._audio_end = max(self._audio_end, time + duration)
        return time

    def _packets(self) -> Iterator[Packet[AudioStream]]:
        """Yields the readable packets in order, without empty ones. Ends at the first damaged one."""
        with suppress(av.FFmpegError):
            for packet in demux(cast(InputContainer, self._stream.container), self._stream):
                if packet.size:
                    yield packet


class CopiedAudio(AudioTrack):
    """Copies audio packets without transcoding."""

    def __init__(self, source: AudioSource, stream: AudioStream, output: OutputContainer, preroll: bool = True) -> None:
        super().__init__(source, stream, output)
        self._preroll = preroll
        self._output_stream = output.add_stream_from_template(stream)

    def _muxed(self) -> Iterator[float]:
        last = -(10**15)
        for packet in self._packets():
            base = packet.time_base
            stamp = packet.pts if packet.pts is not None else packet.dts
            if stamp is None:
                continue
            duration = float((packet.duration or 0) * base)
            time = self._on_time(float(stamp * base), duration)
            # Decoders need the previous packet for the first audible samples, even if an edit list cuts it.
            if time + duration <= -0.05 or (packet.is_discard and time >= 0) or (time < 0 and not self._preroll):
                continue
            yield time
            if time >= self._end:
                return
            # Audio is decoded in display order, so pts and dts are equal. Muxers require increasing timestamps.
            packet.pts = packet.dts = last = max(round(time / base), last + 1)
            packet.stream = self._output_stream
            self._output.mux_one(packet)


class TranscodedAudio(AudioTrack):
    """Decodes and encodes audio as continuous samples from time zero to the end. Gaps are filled with silence."""

    def __init__(
        self, source: AudioSource, stream: AudioStream, output: OutputContainer, format: AudioFormat, *, stereo: bool
    ) -> None:
        super().__init__(source, stream, output)
        rate = stream.codec_context.sample_rate
        stored = stream.codec_context.format
        encoder = av.Codec(format.precise_encoders.get(stored.packed.name if stored else "", format.encoder), "w")
        rates = encoder.audio_rates or [rate]  # encoders do not support every rate
        self._rate = format.rate or min((other for other in rates if other >= rate), default=max(rates))
        written = output.add_stream(encoder.name, rate=self._rate)
        assert isinstance(written, AudioStream)
        if any(samples.name == "flt" for samples in encoder.audio_formats or ()):
            written.codec_context.format = "flt"  # the default of Opus has 16 bits, which clip loud sound
        channels = stream.codec_context.layout.nb_channels
        self._layout = "stereo" if source.stereo or (stereo and channels > 2) else _LAYOUTS.get(channels, "stereo")
        written.codec_context.layout = self._layout
        if format.bits_per_channel:
            written.codec_context.bit_rate = format.bits_per_channel * written.codec_context.channels
        written.codec_context.time_base = Fraction(1, self._rate)
        written.codec_context.open()
        self._output_stream = written
        self._position = 0

    def _muxed(self) -> Iterator[float]:
        for time, samples in self._decoded():
            start = round(time * self._rate)
            late = start - self._position
            if abs(late) <= 0.02 * self._rate and self._position:  # old containers round packet times
                late = 0
            while late > 0:
                yield self._position / self._rate
                step = min(late, self._rate)
                self._encode(np.zeros((samples.shape[0], step), np.float32))
                late -= step
                if self._over():
                    return
            samples = samples[:, -late:]
            if samples.shape[1]:
                yield self._position / self._rate
                self._encode(samples)
                if self._over():
                    return

    def _over(self) -> bool:
        return self._position >= self._end * self._rate

    def _encode(self, samples: NDArray[np.float32]) -> None:
        if self._end < float("inf"):
            samples = samples[:, : max(0, round(self._end * self._rate) - self._position)]
        if not samples.shape[1]:
            return
        frame = AudioFrame.from_ndarray(samples.T.reshape(1, -1), format="flt", layout=self._layout)
        frame.sample_rate, frame.time_base, frame.pts = self._rate, Fraction(1, self._rate), self._position
        self._position += samples.shape[1]
        self._output.mux(self._output_stream.encode(frame))

    def _flush(self) -> None:
        self._output.mux(self._output_stream.encode(None))

    def _decoded(self) -> Iterator[tuple[float, NDArray[np.float32]]]:
        """Yields (time, samples (channels, N)) at the output sample rate and layout."""
        # Not planar: with eight channels, PyAV counts nine planes, and the process crashes.
        resampler = AudioResampler(format="flt", layout=self._layout, rate=self._rate)
        for packet in chain(self._packets(), (None,)):
            try:
                frames = self._stream.decode(packet)
            except av.FFmpegError:
                continue  # replaced by silence
            for frame in frames:
                if frame.pts is None or not frame.time_base:
                    time = max(self._audio_end, 0.0) + self._origin - self._shift
                else:
                    time = float(frame.pts * frame.time_base)
                time = self._on_time(time, frame.samples / frame.sample_rate)
                frame.pts = None
                for resampled in resampler.resample(frame):
                    samples = resampled.to_ndarray().astype(np.float32, copy=False).reshape(resampled.samples, -1).T
                    yield time, samples
                    time += samples.shape[1] / self._rate


def attach_sound(
    source: AudioSource, output: OutputContainer, format: AudioFormat, *, encoded: bool = False
) -> list[AudioTrack]:
    """Adds the audio tracks of *source* to *output*, before the first packet is muxed.

    Args:
        encoded: always transcode, for a container that refused the copied streams.

    Raises:
        av.FFmpegError, ValueError: the audio cannot be written this way.
    """
    tracks: list[AudioTrack] = []
    streams = _open_streams(source)
    try:
        for stream in streams:
            if stream.codec_context.codec.canonical_name in format.copied and not (encoded or source.stereo):
                tracks.append(CopiedAudio(source, stream, output, format.preroll))
            else:
                tracks.append(TranscodedAudio(source, stream, output, format, stereo=encoded))
            tags = {"title": stream.metadata.get("name", ""), **stream.metadata}  # in MP4 and MOV, the title is "name"
            output.streams[-1].metadata.update({name: tags[name] for name in ("language", "title") if tags.get(name)})
    except BaseException:
        for stream in streams:
            stream.container.close()
        raise
    return tracks


def has_sound(path: Path) -> bool:
    """Whether a file has an audio track."""
    with suppress(GsanetError), open_container(path) as container:
        return bool(container.streams.audio)
    return False


def first_frame_time(path: Path) -> float:
    """Timestamp of the first frame that the clip reader yields, in seconds; 0 if there is none."""
    with suppress(GsanetError), VideoDecoder(path) as decoder:
        frame = next(decoder.frames(), None)
        if frame is not None and frame.pts is not None and frame.time_base:
            return float(frame.pts * frame.time_base)
    return 0.0


def _open_streams(source: AudioSource) -> list[AudioStream]:
    """Opens each audio track in a container of its own. Silent tracks are left out, and the main one is the first."""
    try:
        container = open_container(source.path)
    except GsanetError:
        return []  # not a media file: an image folder or image
    with container:
        best = container.streams.best("audio")
        readable = [stream for stream in container.streams.audio if stream.codec_context is not None]
        if best is not None and not readable:
            source.note("its sound has a codec that FFmpeg cannot read: the written video is silent")
        readable.sort(key=lambda stream: stream is not best)
        indices = [stream.index for stream in _without_silent(container, readable)]
    return [cast(AudioStream, open_container(source.path).streams[index]) for index in indices[: source.stereo or None]]


def _without_silent(container: InputContainer, streams: Sequence[AudioStream]) -> Sequence[AudioStream]:
    """Streams with sound. Cameras and recorders have one for each microphone, connected or not. If all are silent, the
    first is returned."""
    silent = {stream.index: (stream, AudioResampler(format="flt")) for stream in streams}
    with suppress(av.FFmpegError):
        for packet in container.demux(*streams) if len(streams) > 1 else ():
            if packet.stream_index in silent:
                stream, resampler = silent[packet.stream_index]
                with suppress(av.FFmpegError):
                    samples = [
                        part.to_ndarray() for frame in stream.decode(packet) for part in resampler.resample(frame)
                    ]
                    if any(np.abs(part).max(initial=0) > _SILENCE for part in samples):
                        del silent[packet.stream_index]
            if not silent:
                break
    return [stream for stream in streams if stream.index not in silent] or streams[:1]
