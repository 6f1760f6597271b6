"""Copies subtitle tracks into a video file, or converts their text to its format."""

import html
from collections import deque
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from itertools import pairwise
from typing import Any, NamedTuple

import av
from av.container import InputContainer, OutputContainer
from av.packet import Packet

from gsanet.utils.errors import GsanetError
from gsanet.video.readers.decoder import open_container
from gsanet.video.readers.timestamps import demux
from gsanet.video.writers.audio import WRONG_SOUND, AudioSource, first_frame_time
from gsanet.video.writers.subtitle_text import are_subtitles, read_text

_MILLISECOND = Fraction(1, 1000)

_ASS_HEADER = b"[Script Info]\nScriptType: v4.00+\n"
"""The encoders of FFmpeg need a header of this format. Without a style in it, players use their own."""


class Cue(NamedTuple):
    """One subtitle, with its times in milliseconds of the written video."""

    start: int
    end: int
    data: bytes
    text: str | None
    """None for images and other binary data."""


class SubtitleTrack:
    """Subtitles that are muxed into an open container while the video is written.

    Args:
        codecs: that the container takes. Other subtitles are converted to plain text in the first one.

    Raises:
        ValueError: the subtitles cannot be converted, or may hold a location that must be removed.
    """

    def __init__(self, source: AudioSource, stream: Any, output: OutputContainer, codecs: Sequence[str]) -> None:
        is_copied, is_text = stream.codec_context.codec.canonical_name in codecs, stream.codec_context.codec.text_sub
        if not is_copied and not is_text:
            raise ValueError("they are images")
        cues = sorted(_read_cues(stream, first_frame_time(source.path) + source.after), key=lambda cue: cue.start)
        if is_text and not source.keep_location and not are_subtitles([cue.text for cue in cues]):
            raise ValueError("they have coordinates or other data that may hold a location: --keep-location keeps them")
        if not is_copied:
            cues = _convert(cues, codecs[0])
        self._cues = deque(cue._replace(start=max(0, cue.start)) for cue in cues if cue.start >= 0 or cue.end > 0)
        self._output = output
        self._stream: Any
        if is_copied:
            self._stream = output.add_stream_from_template(stream)
        else:
            self._stream = output.add_stream(codecs[0])
            self._stream.codec_context.subtitle_header = _ASS_HEADER
            self._stream.time_base = self._stream.codec_context.time_base = _MILLISECOND
        self._stream.disposition = stream.disposition.value
        self._stream.metadata.update(
            {name: stream.metadata[name] for name in {"language", "title"} & {*stream.metadata}}
        )
        self._last = -1

    def fill(self, until: float) -> None:
        """Muxes the subtitles that end before *until*, in seconds of the written video."""
        while self._cues and self._cues[0].end <= 1000 * until:
            self._mux(self._cues.popleft())

    def finish(self, end: float) -> None:
        """Muxes the remaining subtitles, and cuts them at the *end* of the video."""
        last = round(1000 * end)
        while self._cues and (cue := self._cues.popleft()).start < last:
            self._mux(cue._replace(end=min(cue.end, last)))

    def _mux(self, cue: Cue) -> None:
        packet: Packet[Any] = Packet(cue.data)
        packet.stream, packet.time_base = self._stream, _MILLISECOND
        packet.pts = packet.dts = self._last = max(cue.start, self._last + 1)
        packet.duration = max(0, cue.end - self._last)
        self._output.mux_one(packet)


def attach_subtitles(source: AudioSource, output: OutputContainer, codecs: Sequence[str]) -> list[SubtitleTrack]:
    """Adds the subtitle tracks of *source* to *output*, before the first packet is muxed. A note names lost ones."""
    tracks = []
    for container, index in _open_tracks(source):
        stream = container.streams[index]
        try:
            if stream.codec_context is None:
                raise ValueError("FFmpeg cannot read them")
            tracks.append(SubtitleTrack(source, stream, output, codecs))
        except WRONG_SOUND as error:
            source.note(f"the written video lacks the subtitles of stream {index}: {error}")
    return tracks


def _open_tracks(source: AudioSource) -> Iterator[tuple[InputContainer, int]]:
    """Yields a new container for each subtitle track, and the index of its stream."""
    indices = []
    with suppress(GsanetError), open_container(source.path) as container:  # an image is no media file
        indices = [stream.index for stream in container.streams.subtitles]
    for index in indices:
        with open_container(source.path) as container:
            yield container, index


def _read_cues(stream: Any, origin: float) -> Iterator[Cue]:
    """Yields all subtitles of a *stream*. Their times count from the *origin*, which is in seconds."""
    with suppress(av.FFmpegError):  # ends at the first damaged packet
        for packet in demux(stream.container, stream):
            if packet.pts is None or not packet.size:
                continue
            times = packet.pts, packet.pts + (packet.duration or 0)
            start, end = (round(1000 * (float(time * packet.time_base) - origin)) for time in times)
            yield Cue(start, end, bytes(packet), read_text(packet) if stream.codec_context.codec.text_sub else None)


def _convert(cues: Sequence[Cue], codec: str) -> list[Cue]:
    """The *cues* as plain text in a *codec*, without pauses.

    Raises:
        ValueError: they have binary data, and no text.
    """
    shown = [cue for cue in cues if cue.text]
    if not shown and any(cue.text is None for cue in cues):
        raise ValueError("they are not readable text")
    if codec == "mov_text":
        shown = [*_without_overlaps(shown)]
    return [cue._replace(data=_encode(cue.text or "", codec)) for cue in shown]


def _without_overlaps(cues: Sequence[Cue]) -> Iterator[Cue]:
    """Cuts sorted *cues* at each start and end, and joins simultaneous texts. MP4 shows one packet at a time."""
    waiting, shown = deque(cues), list[Cue]()
    for start, end in pairwise(sorted({time for cue in cues for time in (cue.start, cue.end)})):
        while waiting and waiting[0].start <= start:
            shown.append(waiting.popleft())
        if shown := [cue for cue in shown if cue.end > start]:
            texts = dict.fromkeys(cue.text or "" for cue in shown)  # ASS repeats a text for each of its layers
            yield Cue(start, end, b"", "\n".join(texts))


def _encode(text: str, codec: str) -> bytes:
    data = (html.escape(text, quote=False) if codec == "webvtt" else text).encode()
    return len(data).to_bytes(2) + data if codec == "mov_text" else data
