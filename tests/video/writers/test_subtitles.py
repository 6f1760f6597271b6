"""Subtitle tracks in written videos."""

import struct
from fractions import Fraction
from io import BytesIO

import av
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet.video.open_clip import open_clip
from gsanet.video.writers.output_file import OutputFile
from gsanet.video.writers.subtitles import Cue, _without_overlaps

SRT = """1
00:00:00,200 --> 00:00:00,800
<i>Möwe,</i> eins

2
00:00:01,500 --> 00:00:02,500
two
lines
"""


ASS = """[Script Info]
ScriptType: v4.00+

[Events]
Format: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text
Dialogue: 0,0:00:00.00,0:00:01.00,Default,,0,0,0,,{}
"""
SUBRIP = "1\n00:00:00,000 --> 00:00:01,000\n{}\n"
WEBVTT = "WEBVTT\n\n00:00.000 --> 00:01.000\n{}\n"


def add_frames(output, video):
    for index in range(30):
        frame = av.VideoFrame.from_ndarray(np.full((32, 32, 3), 8 * index, np.uint8))
        frame.pts, frame.time_base = index, Fraction(1, 10)
        output.mux(video.encode(frame))
    output.mux(video.encode(None))


def with_subtitles(path, file):
    """Writes three seconds with the subtitles of a *file*, which is given as its text."""
    with av.open(BytesIO(file.encode())) as text, av.open(str(path), "w") as output:
        video = output.add_stream("mpeg4", rate=10, width=32, height=32)
        subtitles = output.add_stream_from_template(text.streams[0])
        subtitles.metadata["language"] = "ita"
        for packet in filter(lambda packet: packet.size, text.demux()):
            packet.stream = subtitles
            output.mux(packet)
        add_frames(output, video)
    return path


def with_text_track(path, data):
    """Writes three seconds with a QuickTime text track, as dash cameras do. It repeats the packet *data*."""
    with av.open(str(path), "w") as output:
        video = output.add_stream("mpeg4", rate=10, width=32, height=32)
        track = output.add_stream("mov_text")
        track.codec_context.subtitle_header = b"[Script Info]\nScriptType: v4.00+\n"
        track.time_base = track.codec_context.time_base = Fraction(1, 1000)
        track.metadata["language"] = "ita"
        for second in range(3):
            packet = av.Packet(data)
            packet.stream, packet.time_base = track, Fraction(1)
            packet.pts, packet.dts, packet.duration = second, second, 1
            output.mux(packet)
        add_frames(output, video)
    return path


def with_length(text):
    return len(text).to_bytes(2) + text


@pytest.fixture
def source(tmp_path, request):
    """Three seconds with two subtitles. A parameter is added to the second one."""
    return with_subtitles(tmp_path / "in.mkv", SRT + getattr(request, "param", ""))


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
    "source",
    [
        "GPS (8.61, 47.39, 19)",
        "[latitude: 47.397712] [longitude: 8.614600]",
        "$GPRMC,1",
        "N47°23'51.8\" E8°36'52.6\"",
        "we are at 47.3977, -8.6146",
        "N 47 23 51 E 8 36 52",
        "47.39N 8.61E",
    ],
    indirect=True,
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


CAMERAS = {
    "garmin": with_length(b"PNDM" + struct.pack(">IHHii", 0, 30, 0, 565_476_000, 102_776_000)),
    "blueskysea": b"\0\0" + bytes(byte ^ 0xAA for byte in b"\0\0\0\0\xfe\xfe20190820075157\3N48515873E002197769"),
    "roadhawk": with_length(b".;;;;D?JL;6+;;;D;R?;4;;;;DBB;;O;;;=D;L;;HO71G>F;-?=J-F:FNJJ;DPP-JF3F;;PL=DBRLBF0F:*6F~"),
    "base64": with_length(b"REC TjQ3LjM5NzcxMiBFOC42MTQ2MDAgMzBrbS9o"),
    "after the text": with_length(b"Front camera") + struct.pack(">3d", 47.3977, 8.6146, 30),
}


@pytest.mark.parametrize("suffix", [".mp4", ".mov", ".mkv", ".webm"])
@pytest.mark.parametrize("camera", CAMERAS)
def test_the_encoded_route_of_a_dash_camera_is_removed(tmp_path, camera, suffix):
    clip = open_clip(with_text_track(tmp_path / "in.mov", CAMERAS[camera]))
    with OutputFile(out := tmp_path / f"out{suffix}", clip) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    with av.open(str(out)) as container:
        assert len(container.streams) == 1 and "--keep-location" in clip.warnings[0]


@pytest.mark.parametrize("camera", CAMERAS)
def test_the_encoded_route_is_kept_on_request(tmp_path, camera):
    clip = open_clip(with_text_track(tmp_path / "in.mov", CAMERAS[camera]))
    clip.keep_location = True
    with OutputFile(tmp_path / "out.mp4", clip) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    assert (tmp_path / "out.mp4").read_bytes().count(CAMERAS[camera]) == 3


@pytest.mark.parametrize(
    "text",
    [
        "Pi is 3.14159, and e is 2.71828",
        "Call me at 10:30... or in 2025?!",
        "今日は、いい天気ですね。明日は？",
        "♪ ♪",
        "Mam 20 lat, 3 dzieci",
    ],
)
def test_speech_with_numbers_and_symbols_is_kept(tmp_path, text):
    source = with_subtitles(tmp_path / "in.mkv", SUBRIP.format(text))
    assert cues(copy(source, tmp_path / "out.mp4")) == [(0, 1, text)]


def test_a_text_track_keeps_its_styles_in_mp4(tmp_path):
    data = with_length(b"Hello") + struct.pack(">I4s4H2B4s", 22, b"styl", 1, 0, 5, 1, 2, 18, b"\xff" * 4)
    assert copy(with_text_track(tmp_path / "in.mov", data), tmp_path / "out.mp4").read_bytes().count(data) == 3


@pytest.mark.parametrize("suffix", [".mp4", ".mov"])
def test_overlapping_subtitles_are_shown_together(tmp_path, suffix):
    times = [("0.000", "2.000", "one"), ("1.000", "3.000", "two"), ("1.000", "1.500", "three")]
    file = "WEBVTT\n\n" + "".join(f"00:0{start} --> 00:0{end}\n{text}\n\n" for start, end, text in times)
    out = copy(with_subtitles(tmp_path / "in.mkv", file), tmp_path / f"out{suffix}")
    assert cues(out) == [(0, 1, "one"), (1, 0.5, "one\ntwo\nthree"), (1.5, 0.5, "one\ntwo"), (2, 1, "two")]


@given(st.lists(st.tuples(st.integers(0, 20), st.integers(0, 10)), max_size=8))
def test_cutting_overlaps_shows_the_same_texts_at_each_time(times):
    source = [Cue(start, start + length, b"", str(number)) for number, (start, length) in enumerate(sorted(times))]
    result = [*_without_overlaps(source)]
    for time in range(31):
        expected, shown = ([cue.text for cue in own if cue.start <= time < cue.end] for own in (source, result))
        assert shown == (["\n".join(expected)] if expected else [])


@pytest.mark.parametrize(
    ("file", "stored", "shown"),
    [
        (ASS, r"{\p1}m 0 0 l 100 0 100 100 0 100", None),
        (ASS, r"{\an7\p2}m 0 0 l 9 9{\p0}Sign", "Sign"),
        (ASS, "Hello{note of the translator}", "Hello"),
        (ASS, r"{\pos(123.4567,234.5678)}a\hb\Nc \{d\}", "a b\nc {d}"),
        (WEBVTT, r"set {a} in C:\new", r"set {a} in C:\new"),
        (SUBRIP, r"{\an8}set {a}", "set {a}"),
    ],
)
def test_converted_subtitles_have_only_the_shown_text(tmp_path, file, stored, shown):
    out = copy(with_subtitles(tmp_path / "in.mkv", file.format(stored)), tmp_path / "out.mp4")
    with av.open(str(out)) as container:
        packets = [bytes(packet)[2:] for packet in container.demux() if packet.stream.type == "subtitle"]
    assert [packet.decode() for packet in packets if packet] == ([shown] if shown else [])
