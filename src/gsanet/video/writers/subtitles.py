"""Copies subtitle tracks into a video file, or converts their text to its format."""

import re
import struct
from collections.abc import Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from typing import Any, NamedTuple

import av
from av.container import InputContainer, OutputContainer
from av.packet import Packet

from gsanet.utils.errors import GsanetError
from gsanet.video.readers.decoder import open_container
from gsanet.video.readers.timestamps import demux
from gsanet.video.writers.audio import WRONG_SOUND, AudioSource, first_frame_time

_MILLISECOND = Fraction(1, 1000)

_ASS_HEADER = b"[Script Info]\nScriptType: v4.00+\n"
"""The encoders of FFmpeg need a header of this format. Without a style in it, players use their own."""

_LOCATION = re.compile(rb"GPS\W+\d|\$G[NP](RMC|GGA)|\d\.\d{4,}\D{1,20}\d+\.\d{4}")
"""Matches coordinates. Drones and dash cameras record them as subtitles."""


class Cue(NamedTuple):
    """One subtitle, with its times in seconds."""

    start: float
    end: float
    data: bytes


class SubtitleTrack:
    """Subtitles that are muxed into an open container while the video is written.

    Args:
        codecs: that the container takes. Other subtitles are converted to plain text in the first one.

    Raises:
        ValueError: the subtitles cannot be converted, or show a location that must be removed.
    """

    def __init__(self, source: AudioSource, stream: Any, output: OutputContainer, codecs: Sequence[str]) -> None:
        is_copied = stream.codec_context.codec.canonical_name in codecs
        if not is_copied and not stream.codec_context.codec.text_sub:
            raise ValueError("they are images")
        origin = first_frame_time(source.path) + source.after
        self._cues = [*_read_cues(stream, origin, None if is_copied else codecs[0])][::-1]
        if not source.keep_location and any(_LOCATION.search(cue.data) for cue in self._cues):
            raise ValueError("they have coordinates, which only --keep-location keeps")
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
        while self._cues and self._cues[-1].end <= until:
            self._mux(self._cues.pop())

    def finish(self, end: float) -> None:
        """Muxes the remaining subtitles, and cuts them at the *end* of the video."""
        while self._cues and (cue := self._cues.pop()).start < end:
            self._mux(cue._replace(end=min(cue.end, end)))

    def _mux(self, cue: Cue) -> None:
        packet: Packet[Any] = Packet(cue.data)
        packet.stream, packet.time_base = self._stream, _MILLISECOND
        packet.pts = packet.dts = self._last = max(round(1000 * cue.start), self._last + 1)
        packet.duration = max(0, round(1000 * cue.end) - self._last)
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


def _read_cues(stream: Any, origin: float, codec: str | None) -> Iterator[Cue]:
    """Yields the subtitles from the time *origin* on, converted to a *codec* unless it is None."""
    with suppress(av.FFmpegError):  # ends at the first damaged packet
        for packet in demux(stream.container, stream):
            if packet.pts is None or not packet.size:
                continue
            start = float(packet.pts * packet.time_base) - origin
            end = start + float((packet.duration or 0) * packet.time_base)
            if (start >= 0 or end > 0) and (data := bytes(packet) if codec is None else _convert(packet, codec)):
                yield Cue(max(0.0, start), end, data)


def _convert(packet: Any, codec: str) -> bytes:
    """The text of a *packet* without its styles, in a *codec*. Empty for a pause."""
    # FFmpeg decodes all text to events of the format ASS, whose ninth field is the text.
    events = b"\n".join(event.ass.split(b",", 8)[-1] for event in packet.decode())
    text = re.sub(rb"\\[Nn]", b"\n", re.sub(rb"{\\[^}]*}", b"", events)).replace(rb"\h", b" ").strip()
    if codec == "webvtt":
        return text.replace(b"&", b"&amp;").replace(b"<", b"&lt;")
    return struct.pack(">H", len(text)) + text if text and codec == "mov_text" else text
