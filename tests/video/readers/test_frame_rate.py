"""Frame rates of clips and of written videos."""

import os
import threading
from fractions import Fraction
from itertools import pairwise

import av
import cv2
import pytest
from films import gray_ramp

from gsanet.video.clip import check_fps, standard_rate
from gsanet.video.open_clip import open_clip
from gsanet.video.writers.formats import H264, PRORES_4444
from gsanet.video.writers.video_writer import VideoWriter

FILM, PHONE = Fraction(24000, 1001), Fraction(60000, 1001)


def write_at(path, fps, codec, frames=6):
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=fps)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        stream.codec_context.pix_fmt = "yuvj420p" if codec == "mjpeg" else "yuv420p"
        for image in gray_ramp(frames):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize(
    ("rounded", "exact"),
    [
        ("23.98", FILM),
        ("23.976", FILM),
        ("59.94", PHONE),
        ("24", 24),
        ("25", 25),
        ("30", 30),
        ("12.5", Fraction("12.5")),
        ("960", 960),
    ],
)
def test_ntsc_rates_are_exact(rounded, exact):
    assert standard_rate(Fraction(rounded)) == exact
    assert check_fps(float(rounded)) == exact


@pytest.mark.parametrize("source", ["clip.mp4", "clip.mkv"])
@pytest.mark.parametrize("fps", [FILM, PHONE, Fraction(25)])
@pytest.mark.parametrize("format", [H264, PRORES_4444])
def test_written_videos_keep_a_constant_frame_rate(tmp_path, source, fps, format):
    """Matroska rounds times to milliseconds."""
    clip = open_clip(write_at(tmp_path / source, fps, "libx264"))
    assert clip.fps == fps
    path = tmp_path / f"result.{format.container}"
    with VideoWriter(path, clip.fps, format=format) as writer:
        for frame in clip:
            image = cv2.cvtColor(frame.image, cv2.COLOR_RGB2RGBA) if format.alpha else frame.image
            writer.write(image, frame.time)
    with av.open(str(path)) as container:
        stream = container.streams.video[0]
        timestamps = sorted(packet.pts for packet in container.demux(stream) if packet.pts is not None)
        assert stream.average_rate == fps and stream.time_base is not None
        assert {(after - before) * stream.time_base for before, after in pairwise(timestamps)} == {1 / fps}


def test_a_variable_frame_rate_is_kept(tmp_path):
    times = [0.0, 0.04, 0.1, 0.11, 0.2]
    with VideoWriter(tmp_path / "clip.mp4", Fraction(25)) as writer:
        for image, time in zip(gray_ramp(5), times, strict=True):
            writer.write(image, time)
    assert [frame.time for frame in open_clip(tmp_path / "clip.mp4")] == pytest.approx(times, abs=1e-4)


@pytest.mark.parametrize(("name", "codec"), [("clip.mkv", "ffv1"), ("clip.avi", "mjpeg"), ("clip.mp4", "libx264")])
def test_high_speed_video(tmp_path, name, codec):
    clip = open_clip(write_at(tmp_path / name, Fraction(1000), codec, 20))
    assert clip.fps == 1000
    assert [frame.time for frame in clip] == pytest.approx([i / 1000 for i in range(20)])


@pytest.mark.parametrize("codec", ["mjpeg", "libx264"])
def test_avi_with_empty_chunks_between_frames(tmp_path, codec):
    """The header has 600 frames per second, but only every 120th chunk holds a frame."""
    path = tmp_path / "clip.avi"
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=600)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        stream.codec_context.pix_fmt = "yuvj420p" if codec == "mjpeg" else "yuv420p"
        for i, image in enumerate(gray_ramp(12)):
            frame = av.VideoFrame.from_ndarray(image, format="rgb24")
            frame.pts, frame.time_base = 120 * i, Fraction(1, 600)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    clip = open_clip(path)
    assert clip.fps == 5 and clip.length == 12
    assert [frame.time for frame in clip] == pytest.approx([i / 5 for i in range(12)])
    assert clip.warnings == []


@pytest.mark.parametrize(
    ("name", "codec", "own_rate"),
    [
        ("pi.h264", "libx264", 30),
        ("pi.hevc", "libx265", 30),
        ("disc.m2v", "mpeg2video", 30),
        ("frames.mjpeg", "mjpeg", None),
    ],
)
@pytest.mark.skipif(not hasattr(os, "mkfifo"), reason="no named pipes here")
def test_raw_streams_have_the_rate_of_the_user(tmp_path, name, codec, own_rate):
    """Cameras and pipes write streams without times. FFmpeg assumes 25 frames per second."""
    path = write_at(tmp_path / name, Fraction(30), codec, 9)
    for fps, expected in ((None, own_rate or 25), (50, 50)):
        pipe = tmp_path / f"pipe{fps}"
        os.mkfifo(pipe)
        threading.Thread(target=lambda pipe=pipe: pipe.write_bytes(path.read_bytes()), daemon=True).start()
        for clip in (open_clip(path, fps=fps), open_clip(pipe, fps=fps)):
            assert clip.fps == expected
            assert [frame.time for frame in clip] == pytest.approx([i / expected for i in range(9)])
            assert clip.last_duration == pytest.approx(1 / expected)
            assert ["25 frames per second are assumed: --fps" in line for line in clip.warnings] == [True] * (
                fps is None and own_rate is None
            )
        assert [frame.time for frame in open_clip(path, fps=fps).frames_at([4])] == pytest.approx([4 / expected])
