"""Files made from the frames of a clip: times, sound and formats."""

import sys
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

from gsanet.video import ArrayClip
from gsanet.video.open_clip import open_clip
from gsanet.video.writers.output_file import OutputFile

sys.path.insert(0, str(Path(__file__).parents[1]))
from sounds import ends, flashing


def copy(clip, path, **options):
    """Writes all frames of *clip*."""
    with OutputFile(path, clip, **options) as file:
        for frame in clip:
            file.write(frame.image, frame.time)
    return path


def held_animation(path, frames=4):
    """Frames of 80 ms, and a last one of 2 s."""
    images = [Image.new("RGB", (32, 32), (80 * k % 256, 0, 0)) for k in range(frames)]
    delays = [80] * (frames - 1) + [2000]
    images[0].save(path, save_all=True, append_images=images[1:], duration=delays, loop=0)
    return open_clip(path)


def durations(path):
    with Image.open(path) as image:
        times = []
        for k in range(image.n_frames):
            image.seek(k)
            image.load()
            times.append(image.info["duration"])
    return times


@pytest.mark.parametrize("suffix", [".gif", ".webp"])
def test_last_frame_of_an_animation_keeps_its_duration(tmp_path, suffix):
    clip = held_animation(tmp_path / "in.gif")
    assert durations(copy(clip, tmp_path / f"out{suffix}")) == [80, 80, 80, 2000]


@pytest.mark.parametrize("suffix", [".mp4", ".webm", ".mov", ".mkv"])
def test_last_frame_of_a_video_keeps_its_duration(tmp_path, suffix):
    for frames in (2, 4, 10, 11, 12):  # some end with B-frames
        clip = held_animation(tmp_path / "in.gif", frames)
        with av.open(str(copy(clip, tmp_path / f"out{suffix}"))) as video:
            assert video.duration / av.time_base == pytest.approx(0.08 * (frames - 1) + 2, abs=0.01)


def test_sound_lasts_as_long_as_the_last_frame(tmp_path, monkeypatch):
    clip = open_clip(flashing(tmp_path / "in.mp4", 2, 1))
    monkeypatch.setattr(type(clip), "last_duration", 1.0)
    with OutputFile(tmp_path / "out.mp4", clip) as file:
        for frame in clip.frames_at(range(25)):
            file.write(frame.image, frame.time)
    assert ends(tmp_path / "out.mp4")["audio"][2] == pytest.approx(1.96, abs=0.05)


@pytest.mark.parametrize(("fps", "expected"), [(30, {30, 40}), (60, {20, 30}), (10, {100})])
def test_delays_of_a_gif_add_up(tmp_path, fps, expected):
    """Browsers show delays below 20 ms as 100 ms."""
    frames = np.arange(24, dtype=np.uint8)[:, None, None, None] * np.full((1, 16, 16, 3), 10, np.uint8)
    times = durations(copy(ArrayClip(frames, fps=Fraction(fps)), tmp_path / "out.gif"))
    assert set(times) <= expected
    assert sum(times) == pytest.approx(24000 / fps, abs=5)


def test_a_variable_frame_rate_is_named_in_files_for_editors(tmp_path):
    clip = ArrayClip(np.zeros((6, 16, 16, 3), np.uint8))
    copy(clip, tmp_path / "out.mov")
    assert not clip.warnings
    with OutputFile(tmp_path / "gap.mov", clip) as file:
        for frame in clip.frames_at([0, 1, 4]):
            file.write(frame.image, frame.time)
    assert "frame rate varies" in clip.warnings[0]


def test_constant_frame_rate(tmp_path):
    """Frames are repeated during a pause, and dropped if there are too many."""
    clip = held_animation(tmp_path / "in.gif")
    video = open_clip(copy(clip, tmp_path / "out.mp4", fps=Fraction(25)))
    times = [frame.time for frame in video]
    assert times == pytest.approx([k / 25 for k in range(56)])
    red = [frame.image[8, 8, 0] for frame in video]
    assert red[:7] == pytest.approx([0, 0, 80, 80, 160, 160, 240], abs=6) and min(red[6:]) > 230
    assert durations(copy(clip, tmp_path / "out.gif", fps=Fraction(5))) == [200] * 11


def test_timecode_of_the_first_frame(tmp_path, tiny_clip):
    for timecode, expected in (("10:20:30:05", "10:20:30:05"), ("10:20:30;05", "10:20:30:05")):
        clip = open_clip(tiny_clip)
        clip.timecode = timecode
        assert open_clip(copy(clip, tmp_path / "out.mov")).timecode == expected  # drop-frame needs 30 per second


def test_a_killed_run_leaves_no_file_for_ever(tmp_path):
    leftover = tmp_path / ".out.webm.4000000-1.part"
    leftover.touch()
    copy(ArrayClip(np.zeros((2, 16, 16, 3), np.uint8)), tmp_path / "out.webm")
    assert [file.name for file in tmp_path.iterdir()] == ["out.webm"]


@pytest.mark.parametrize(("width", "pixels"), [(32, "yuv420p"), (33, "yuv444p")])
def test_the_chroma_of_a_matte_follows_its_own_size(tmp_path, width, pixels):
    with OutputFile(tmp_path / "a.mp4", ArrayClip(np.zeros((2, 47, 65, 3), np.uint8)), is_matte=True) as file:
        file.write(np.zeros((24, width, 3), np.uint8), 0)
    with av.open(str(tmp_path / "a.mp4")) as video:
        assert (video.streams.video[0].codec_context.width, video.streams.video[0].codec_context.pix_fmt) == (
            width,
            pixels,
        )


@pytest.mark.parametrize(
    ("name", "loop", "in_gif", "in_webp"),
    [
        ("in.gif", None, None, 1),
        ("in.gif", 0, 0, 0),
        ("in.gif", 2, 2, 3),
        ("in.webp", 1, None, 1),
        ("in.webp", 0, 0, 0),
        ("in.png", 3, 2, 3),
    ],
)
def test_an_animation_plays_as_often_as_its_source(tmp_path, name, loop, in_gif, in_webp):
    """GIF counts the repetitions, and the other formats count the plays."""
    first, *others = (Image.new("RGB", (16, 16), color) for color in ("red", "green", "blue"))
    first.save(tmp_path / name, save_all=True, append_images=others, duration=100, loop=loop)
    for suffix, expected in ((".gif", in_gif), (".webp", in_webp)):
        with Image.open(copy(open_clip(tmp_path / name, start=0.1), tmp_path / f"out{suffix}")) as image:
            assert (image.info.get("loop"), image.n_frames) == (expected, 2)


@pytest.mark.parametrize(("name", "largest"), [("a.webp", 16_383), ("a.jpg", 65_500)])
def test_an_image_above_the_limit_of_its_format_is_scaled_down(tmp_path, name, largest):
    for width in (largest, largest + 1):
        clip = ArrayClip(np.zeros((1, 2, width, 3), np.uint8))
        with Image.open(copy(clip, tmp_path / name)) as image:
            assert image.width == largest and len(clip.warnings) == width - largest


@pytest.mark.parametrize(("width", "fps"), [(8688, 25), (8704, 25), (8192, 900), (8192, 1000)])
def test_a_note_names_h264_above_level_5_1(tmp_path, width, fps):
    clip = ArrayClip(np.zeros((2, 32, width, 3), np.uint8), fps=Fraction(fps))
    with av.open(str(copy(clip, tmp_path / "a.mp4"))) as video:
        assert ("level 5.1" in "".join(clip.notes)) == (video.streams.video[0].codec_context.level > 51)
