"""Subtitle tracks in written videos."""

from fractions import Fraction
from io import BytesIO

import av
import numpy as np
import pytest

from gsanet.video.open_clip import open_clip
from gsanet.video.writers.output_file import OutputFile

SRT = """1
00:00:00,200 --> 00:00:00,800
<i>Möwe,</i> eins

2
00:00:01,500 --> 00:00:02,500
two
lines
"""


@pytest.fixture
def source(tmp_path, request):
    """Three seconds with two subtitles. A parameter is added to the second one."""
    data = BytesIO((SRT + getattr(request, "param", "")).encode())
    with av.open(data) as text, av.open(str(tmp_path / "in.mkv"), "w") as output:
        video = output.add_stream("mpeg4", rate=10, width=32, height=32)
        subtitles = output.add_stream_from_template(text.streams[0])
        subtitles.metadata["language"] = "ita"
        for packet in filter(lambda packet: packet.size, text.demux()):
            packet.stream = subtitles
            output.mux(packet)
        for index in range(30):
            frame = av.VideoFrame.from_ndarray(np.full((32, 32, 3), 8 * index, np.uint8))
            frame.pts, frame.time_base = index, Fraction(1, 10)
            output.mux(video.encode(frame))
        output.mux(video.encode(None))
    return tmp_path / "in.mkv"


def copy(source, path, **time_range):
    clip = open_clip(source, **time_range)
    with OutputFile(path, clip) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    assert not clip.warnings
    return path


def text_of(event):
    return event.ass.decode().split(",", 8)[-1].replace(r"\N", "\n")


def cues(path):
    with av.open(str(path)) as container:
        (stream,) = container.streams.subtitles
        assert stream.metadata["language"] == "ita"
        return [
            (float(packet.pts * packet.time_base), float(packet.duration * packet.time_base), text_of(event))
            for packet in container.demux(stream)
            if packet.size
            for event in packet.decode()
        ]


@pytest.mark.parametrize("suffix", [".mkv", *(pytest.param(name) for name in (".mp4", ".mov", ".webm"))])
def test_subtitles_keep_their_text_and_times(source, tmp_path, suffix):
    whole = copy(source, tmp_path / f"whole{suffix}")
    first = r"{\i1}Möwe,{\i0} eins" if suffix == ".mkv" else "Möwe, eins"  # a copy keeps its styles
    assert cues(whole) == [(0.2, 0.6, first), (1.5, 1.0, "two\nlines")]
    for name in (f"part{suffix}", "other.mkv"):
        part = copy(whole, tmp_path / name, start=0.5, end=2)
        assert cues(part) == [(0.0, 0.3, first), (1.0, 0.5, "two\nlines")]


def test_subtitles_that_cannot_be_converted_are_named(source, tmp_path):
    data = source.read_bytes()
    source.write_bytes(data.replace(b"S_TEXT/UTF8", b"S_VOBSUB\0\0\0"))
    clip = open_clip(source)
    with OutputFile(tmp_path / "out.mp4", clip) as file:
        file.write(next(iter(clip)).image, 0)
    assert "lacks the subtitles of stream 1: they are images" in clip.warnings[0]
    assert open_clip(tmp_path / "out.mp4").length == 1


@pytest.mark.parametrize(
    "source", ["GPS (8.61, 47.39, 19)", "[latitude: 47.397712] [longitude: 8.614600]", "$GPRMC,1"], indirect=True
)
@pytest.mark.parametrize("keep_location", [False, True])
def test_subtitles_with_coordinates_count_as_the_location(source, tmp_path, keep_location):
    clip = open_clip(source)
    clip.keep_location = keep_location
    with OutputFile(tmp_path / "out.mkv", clip) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    with av.open(str(tmp_path / "out.mkv")) as container:
        assert len(container.streams.subtitles) == keep_location != ("--keep-location" in "".join(clip.warnings))
