"""Duration of the last frame, and timecode of the first."""

from fractions import Fraction

import av
import numpy as np
import pytest
from films import gray_ramp, write_video
from PIL import Image

from gsanet.video.open_clip import open_clip
from gsanet.video.trim import add_to_timecode

HOLD = 2.0
"""Seconds."""


def record_screen(path, codec, *, sound=None, timecode=None):
    """Write eight frames of 80 ms, the last of which lasts two seconds. Transport streams store no durations."""
    with av.open(str(path), "w") as container:
        video = container.add_stream(codec, rate=25, options={"bf": "0"} if codec == "libx264" else {})
        video.codec_context.width, video.codec_context.height, video.codec_context.pix_fmt = 96, 64, "yuv420p"
        video.time_base = video.codec_context.time_base = Fraction(1, 1000)
        if timecode:
            video.metadata["timecode"] = timecode
        if sound:
            audio = container.add_stream(sound, rate=48_000)
            audio.codec_context.layout = "mono"
        packets = []
        for i, image in enumerate(gray_ramp(8)):
            frame = av.VideoFrame.from_ndarray(image, format="rgb24")
            frame.pts, frame.time_base = 80 * i, Fraction(1, 1000)
            packets += video.encode(frame)
        packets += video.encode(None)
        for i, packet in enumerate(packets):
            packet.duration = round((HOLD if i == 7 else 0.08) / packet.time_base)
        if sound:
            for start in range(0, round((7 * 0.08 + HOLD) * 48_000), 960):
                frame = av.AudioFrame.from_ndarray(np.zeros((1, 960), np.float32), format="fltp", layout="mono")
                frame.sample_rate, frame.pts, frame.time_base = 48_000, start, Fraction(1, 48_000)
                packets += audio.encode(frame)
            packets += audio.encode(None)
        for packet in sorted(packets, key=lambda packet: packet.dts * packet.time_base):
            container.mux(packet)
    return path


@pytest.mark.parametrize("suffix", ["gif", "png", "webp", "avif"])
def test_the_last_frame_of_an_animation_keeps_its_duration(tmp_path, suffix):
    images = [Image.fromarray(image) for image in gray_ramp(4)]
    path = tmp_path / f"hold.{suffix}"
    images[0].save(path, save_all=True, append_images=images[1:], duration=[80, 80, 80, 2000], loop=0)
    clip = open_clip(path)
    assert clip.last_duration == pytest.approx(HOLD)
    assert open_clip(path, end=0.2).last_duration == pytest.approx(0.08)
    assert open_clip(path, end=1).last_duration == pytest.approx(0.76)


@pytest.mark.parametrize(
    ("suffix", "codec", "sound"),
    [("mp4", "libx264", None), ("mkv", "libx264", "aac"), ("webm", "libvpx-vp9", None), ("ts", "libx264", "aac")],
)
def test_the_last_frame_of_a_screen_recording_keeps_its_duration(tmp_path, suffix, codec, sound):
    clip = open_clip(record_screen(tmp_path / f"screen.{suffix}", codec, sound=sound))
    assert clip.last_duration == pytest.approx(HOLD, abs=0.03)
    assert [round(frame.time, 2) for frame in clip][-1] == 0.56
    assert not clip.warnings


def test_a_short_last_frame_lasts_one_period(tiny_clip):
    clip = open_clip(tiny_clip)
    assert clip.last_duration == float(1 / clip.fps)


def test_a_pause_near_the_end_does_not_hold_the_last_frame(tmp_path):
    """MP4 stores the pause with a frame that is displayed after it. The average frame rate does not matter either."""
    times = [80 * i + (1500 if i > 7 else 0) for i in range(12)]
    path = write_video(tmp_path / "screen.mp4", gray_ramp(12), "libx264", times=times)
    assert open_clip(path).last_duration == pytest.approx(0.08)
    assert open_clip(path, end=0.3).last_duration == pytest.approx(0.08)
    assert open_clip(path, end=0.7).last_duration == pytest.approx(0.14), "in the pause"


def test_a_pause_in_a_recording_of_a_browser(tmp_path):
    """Such files have no duration, and a frame in the middle may have a wrong one."""
    path = tmp_path / "screen.webm"
    with av.open(str(path), "w", options={"live": "1"}) as container:
        stream = container.add_stream("libvpx", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        for i, image in enumerate(gray_ramp(8)):
            frame = av.VideoFrame.from_ndarray(image, format="rgb24")
            frame.pts, frame.time_base = 80 * i, Fraction(1, 1000)
            for packet in stream.encode(frame):
                packet.duration = 5000 if i == 4 else 80
                container.mux(packet)
    assert open_clip(path).last_duration < 0.1


def test_the_timecode_of_a_camera(tmp_path, tiny_clip):
    path = record_screen(tmp_path / "camera.mov", "libx264", timecode="10:20:30:00")
    assert open_clip(path).timecode == "10:20:30:00"
    assert open_clip(path, start=0.3).timecode == "10:20:30:01"
    assert open_clip(tiny_clip).timecode is None


@pytest.mark.parametrize(
    ("timecode", "frames", "fps", "expected"),
    [
        ("10:20:30:00", 250, Fraction(25), "10:20:40:00"),
        ("23:59:59:24", 1, Fraction(25), "00:00:00:00"),
        ("00:00:59;29", 1, Fraction(30_000, 1001), "00:01:00;02"),
        ("00:09:59;29", 1, Fraction(30_000, 1001), "00:10:00;00"),
        ("00:00:59;59", 1, Fraction(60_000, 1001), "00:01:00;04"),
        ("00:00:59:29", 1, Fraction(30_000, 1001), "00:01:00:00"),
    ],
)
def test_timecodes_count_frames(timecode, frames, fps, expected):
    assert add_to_timecode(timecode, frames / fps, fps) == expected
