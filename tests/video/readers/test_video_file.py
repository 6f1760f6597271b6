"""Reading video files: frames, times, orientation and errors."""

import gc
import re
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from films import gray_ramp, write_video
from PIL import Image, ImageCms

from gsanet.utils.errors import GsanetError
from gsanet.video import VideoFile, VideoWriter
from gsanet.video.readers.decoder import VideoDecoder
from systems import QUOTE


@pytest.mark.parametrize(
    ("suffix", "codec"),
    [("mp4", "libx264"), ("mkv", "libx264"), ("avi", "mpeg4"), ("webm", "libvpx-vp9"), ("gif", "gif")],
)
def test_all_frames_can_be_read_twice(tmp_path, suffix, codec):
    source = gray_ramp(20)
    clip = VideoFile(write_video(tmp_path / f"clip.{suffix}", source, codec))
    assert (clip.name, clip.width, clip.height, clip.length) == ("clip", 96, 64, 20)
    for _ in range(2):
        frames = list(clip)
        assert [frame.index for frame in frames] == list(range(20))
        assert [frame.name for frame in frames][:2] == ["00000", "00001"]
        levels = np.array([frame.image.mean() for frame in frames])
        assert np.abs(levels - source.mean((1, 2, 3))).max() < 6
    assert clip.warnings == []


@pytest.mark.parametrize(
    ("suffix", "codec"),
    [("mp4", "libx264"), ("mkv", "libx264"), ("avi", "mpeg4"), ("webm", "libvpx-vp9"), ("ts", "libx264")],
)
def test_frames_at_gives_the_same_frames(tmp_path, suffix, codec):
    clip = VideoFile(write_video(tmp_path / f"clip.{suffix}", gray_ramp(30), codec))
    frames = list(clip)
    selected = list(clip.frames_at([29, 3, 11, 12, 3, 17, 99, -1]))
    assert [frame.index for frame in selected] == [3, 11, 12, 17, 29]
    for frame in selected:
        np.testing.assert_array_equal(frame.image, frames[frame.index].image)
        assert frame.time == pytest.approx(frames[frame.index].time)


def test_frames_at_keeps_the_palette(tmp_path):
    """ImageJ writes AVI files with one palette for all frames. Only the first packet has it."""
    palette = np.repeat(np.arange(255, -1, -1, np.uint8)[:, None], 4, axis=1)
    palette[:, 0] = 255
    with av.open(str(tmp_path / "clip.avi"), "w") as container:
        stream = container.add_stream("rawvideo", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "pal8"
        for image in gray_ramp(10)[..., 0]:
            container.mux(stream.encode(av.VideoFrame.from_ndarray((image, palette), format="pal8")))
    clip = VideoFile(tmp_path / "clip.avi")
    levels = [int(frame.image.mean()) for frame in clip]
    assert levels[0] == 235 and [int(frame.image.mean()) for frame in clip.frames_at([4, 9])] == [levels[4], levels[9]]


def test_frames_at_decodes_only_near_each_frame(tmp_path, monkeypatch):
    clip = VideoFile(write_video(tmp_path / "clip.mp4", gray_ramp(80), "libx264", gop=8))
    assert clip.length == 80
    decoded = 0
    decode = VideoDecoder.frames

    def count_frames(self, needed=None):
        nonlocal decoded
        for frame in decode(self, needed):
            decoded += 1
            yield frame

    monkeypatch.setattr(VideoDecoder, "frames", count_frames)
    assert [frame.index for frame in clip.frames_at([20, 60])] == [20, 60]
    assert decoded <= 2 * 8


def test_times_of_a_variable_frame_rate(tmp_path):
    times = [0, 40, 80, 500, 540, 1500]
    clip = VideoFile(write_video(tmp_path / "clip.mkv", gray_ramp(6), "libx264", times=times))
    assert [round(frame.time * 1000) for frame in clip] == times


def test_the_frame_rate_of_a_camcorder_tape(tmp_path):
    clip = VideoFile(write_video(tmp_path / "tape.dv", gray_ramp(3, 576, 720), "dvvideo"))
    assert clip.fps == 25
    assert [frame.time for frame in clip] == pytest.approx([0, 0.04, 0.08])


@pytest.mark.parametrize(("suffix", "codec"), [("wmv", "wmv2"), ("webm", "libvpx")])
def test_the_time_base_is_not_the_frame_rate(tmp_path, suffix, codec):
    clip = VideoFile(write_video(tmp_path / f"clip.{suffix}", gray_ramp(1), codec))
    assert 20 < clip.fps < 30


@pytest.mark.parametrize("rotation", [90, 180, -90])
@pytest.mark.parametrize(("suffix", "codec"), [("mp4", "libx264"), ("mov", "png")])
def test_rotated_videos_are_shown_upright(tmp_path, rotation, suffix, codec):
    source = np.zeros((3, 64, 96, 3), np.uint8)
    source[:, :20, :30] = 255  # a white corner, top left as stored
    clip = VideoFile(write_video(tmp_path / f"phone.{suffix}", source, codec, rotation=rotation))
    image = next(iter(clip)).image
    expected = np.rot90(source[0], rotation // 90)
    assert (clip.height, clip.width) == expected.shape[:2]
    assert np.abs(image.astype(int) - expected).mean() < 5
    assert next(clip.frames_at([1])).image.shape == expected.shape


def test_a_video_with_a_color_profile(tmp_path):
    """PyAV frees the name of the profile twice after it was read. This crashes the program."""
    profile = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    Image.new("RGB", (96, 64), "white").save(tmp_path / "a.png", icc_profile=profile)
    assert [int(frame.image.min()) for frame in VideoFile(tmp_path / "a.png")] == [255]
    gc.collect()


def test_frames_of_another_size_are_scaled_to_the_first(tmp_path):
    paths = [
        write_video(tmp_path / "a.ts", gray_ramp(6), "libx264"),
        write_video(tmp_path / "b.ts", gray_ramp(6, 48, 64), "libx264"),
    ]
    clip = VideoFile(concatenate(tmp_path / "joined.ts", *paths))
    frames = list(clip)
    assert [frame.image.shape for frame in frames] == [(64, 96, 3)] * 12
    levels = np.array([frame.image.mean() for frame in frames])
    assert np.abs(levels - np.tile(gray_ramp(6).mean((1, 2, 3)), 2)).max() < 6
    assert len(clip.warnings) == 1
    assert "frame 6 is 64x48, but the first is 96x64" in clip.warnings[0]
    assert next(clip.frames_at([8])).image.shape == (64, 96, 3)


def test_joined_ogg_files_are_one_clip(tmp_path):
    video = write_video(tmp_path / "a.ogv", gray_ramp(6), "libvpx")
    assert len(list(VideoFile(concatenate(tmp_path / "joined.ogv", video, video)))) == 12


def concatenate(path, *parts):
    """Concatenate files, as ``cat`` does."""
    path.write_bytes(b"".join(part.read_bytes() for part in parts))
    return path


def write_streams(path, *streams):
    """One video stream for each array (T,H,W,3)."""
    with av.open(str(path), "w") as container:
        outputs = []
        for frames in streams:
            stream = container.add_stream("mjpeg", rate=25)
            stream.codec_context.height, stream.codec_context.width, stream.codec_context.pix_fmt = (
                *frames.shape[1:3],
                "yuvj420p",
            )
            outputs.append(stream)
        for stream, frames in zip(outputs, streams, strict=True):
            for image in frames:
                container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
            container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize("suffix", ["mp4", "mkv"])
def test_the_thumbnail_of_a_video_is_ignored(tmp_path, suffix):
    clip = VideoFile(write_streams(tmp_path / f"clip.{suffix}", gray_ramp(1, 46, 80), gray_ramp(20)))
    assert (clip.width, clip.height, len(list(clip)), clip.length) == (96, 64, 20, 20)


def write_audio(path):
    with av.open(str(path), "w") as container:
        stream = container.add_stream("aac", rate=44100)
        frame = av.AudioFrame.from_ndarray(np.zeros((1, 4096), np.float32), format="fltp", layout="mono")
        frame.rate = 44100
        container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


@pytest.mark.parametrize("suffix", ["mp4", "mkv", "mov"])
def test_the_second_lens_of_a_camera_has_a_warning(tmp_path, suffix):
    path = tmp_path / f"dash cam.{suffix}"
    with av.open(str(path), "w") as container:
        streams = [container.add_stream("mpeg4", rate=25) for _ in range(2)]
        for stream in streams:
            stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        for image in gray_ramp(5):
            for stream in streams:
                container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        for stream in streams:
            container.mux(stream.encode(None))
    clip = VideoFile(path)
    assert clip.length == 5
    (warning,) = clip.warnings
    assert "contains 2 videos, and number 1 is used" in warning
    assert f"ffmpeg -i {QUOTE}dash cam.{suffix}{QUOTE} -map 0:v:1 " in warning


def test_files_without_video_are_errors(tmp_path):
    empty = tmp_path / "empty.mp4"
    empty.touch()
    with pytest.raises(GsanetError, match=r"empty\.mp4 is empty \(0 bytes\)"):
        VideoFile(empty)
    noise = tmp_path / "noise.mp4"
    noise.write_bytes(np.random.default_rng(0).bytes(5000))
    with pytest.raises(GsanetError, match=r"noise\.mp4 cannot be read as a video"):
        VideoFile(noise)
    with pytest.raises(GsanetError, match=r"voice\.m4a has no video in it, only audio"):
        VideoFile(write_audio(tmp_path / "voice.m4a"))
    song = write_audio(tmp_path / "song.aac")
    cover = b"\0image/png\0\3\0" + cv2.imencode(".png", gray_ramp(1)[0])[1].tobytes()
    frame = b"APIC" + len(cover).to_bytes(4, "big") + b"\0\0" + cover
    size = bytes(len(frame) >> shift & 0x7F for shift in (21, 14, 7, 0))
    song.write_bytes(b"ID3\3\0\0" + size + frame + song.read_bytes())
    with pytest.raises(GsanetError, match=r"song\.aac has no video in it, only a cover, audio"):
        VideoFile(song)


@pytest.mark.parametrize(("suffix", "codec"), [("avi", "mpeg4"), ("mp4", "libx264"), ("mkv", "libx264")])
def test_titles_in_another_encoding(tmp_path, suffix, codec):
    path = tmp_path / f"clip.{suffix}"
    with av.open(str(path), "w") as container:
        container.metadata["title"] = "Berge im Fruehling"
        stream = container.add_stream(codec, rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        for image in gray_ramp(3):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    data = path.read_bytes()
    assert b"Fruehling" in data
    path.write_bytes(data.replace(b"Fruehling", "Frühlíng".encode("latin-1") + b" "))
    assert len(list(VideoFile(path))) == 3


def test_a_header_without_frames_is_an_error(tmp_path):
    path = write_video(tmp_path / "clip.avi", gray_ramp(10), "mpeg4")
    data = path.read_bytes()
    path.write_bytes(data[: data.index(b"movi") + 4])
    with pytest.raises(GsanetError, match=r"clip\.avi"):
        VideoFile(path)


@pytest.mark.parametrize(("height", "width"), [(481, 853), (16, 16), (1, 1), (2, 90)])
def test_written_clips_read_back(tmp_path, height, width):
    path = tmp_path / "clip.mp4"
    with VideoWriter(path, Fraction(30000, 1001)) as writer:
        for image in gray_ramp(5, height, width):
            writer.write(image)
    clip = VideoFile(path)
    assert clip.length == 5
    assert clip.fps == pytest.approx(30000 / 1001, rel=1e-3)
    assert clip.width - max(width, 16) in (0, 1) and clip.height - max(height, 16) in (0, 1)
    assert [round(frame.time, 3) for frame in clip] == [0, 0.033, 0.067, 0.1, 0.133]
    with av.open(str(path)) as container:
        assert container.streams.video[0].codec_context.name == "h264"
        assert container.streams.video[0].codec_context.pix_fmt == "yuv420p"
    assert [file.name for file in tmp_path.iterdir()] == ["clip.mp4"]


def test_the_writer_keeps_times(tmp_path):
    path = tmp_path / "clip.mp4"
    with VideoWriter(path, Fraction(10)) as writer:
        for image, time in zip(gray_ramp(4), (0.0, 0.1, 0.1, 2.0), strict=True):
            writer.write(image, time)
    assert [round(frame.time, 3) for frame in VideoFile(path)] == [0, 0.1, 0.1, 2]


def test_a_failed_writer_leaves_no_file(tmp_path):
    path = tmp_path / "clip.mp4"
    with pytest.raises(RuntimeError), VideoWriter(path, Fraction(10)) as writer:
        for image in gray_ramp(4):
            writer.write(image)
        raise RuntimeError
    with pytest.raises(GsanetError, match="64x48"), VideoWriter(path, Fraction(10)) as writer:
        writer.write(gray_ramp(1)[0])
        writer.write(gray_ramp(1, 48, 64)[0])
    assert list(tmp_path.iterdir()) == []
    with (
        pytest.raises(GsanetError, match=r"cannot write .*clip\.mp4"),
        VideoWriter(tmp_path / "no" / "clip.mp4", Fraction(9)) as w,
    ):
        w.write(gray_ramp(1)[0])


def test_the_version_of_x264_is_known_after_seeking(tmp_path):
    """FFmpeg decodes 4:4:4 of old versions in another way. A new file with an old number is thus decoded wrongly."""
    frames = np.random.default_rng(0).integers(0, 256, (12, 8, 12, 3), np.uint8).repeat(8, 1).repeat(8, 2)
    new = write_video(tmp_path / "new.mp4", frames, "libx264", pix_fmt="yuv444p")
    old = tmp_path / "old.mp4"
    old.write_bytes(re.sub(rb"x264 - core \d{3}", b"x264 - core 142", new.read_bytes()))
    (of_new,), (of_old,) = (VideoFile(file).frames_at([8]) for file in (new, old))
    np.testing.assert_array_equal(of_new.image, [*VideoFile(new)][8].image)
    assert not np.array_equal(of_old.image, of_new.image)
