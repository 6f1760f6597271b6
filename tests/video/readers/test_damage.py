"""Truncated and damaged videos give their remaining frames and a warning. Complete videos give no warning."""

import re
import struct
from fractions import Fraction

import av
import numpy as np
import pytest
from films import gray_ramp, write_video
from sounds import flashing

from gsanet.utils.errors import GsanetError
from gsanet.video import VideoFile, VideoWriter
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.decoder import VideoDecoder, promised_seconds


def test_a_truncated_file_gives_its_remaining_frames(tmp_path):
    rng = np.random.default_rng(0)
    original = tmp_path / "whole.mp4"
    write_video(original, rng.integers(0, 255, (40, 64, 96, 3), np.uint8), "libx264")
    faststart = tmp_path / "cut.mp4"
    with av.open(str(original)) as source, av.open(str(faststart), "w", options={"movflags": "faststart"}) as target:
        stream = target.add_stream_from_template(source.streams.video[0])
        for packet in source.demux(video=0):
            if packet.dts is not None:
                packet.stream = stream
                target.mux(packet)
    data = faststart.read_bytes()
    faststart.write_bytes(data[: len(data) // 2])
    clip = VideoFile(faststart)
    frames = list(clip)
    assert 5 < len(frames) < 35
    with VideoDecoder(faststart) as decoder:
        assert len(frames) == len(list(decoder.frames()))
    assert len(clip.warnings) == 1 and "cut off" in clip.warnings[0] and "of 40 frames" in clip.warnings[0]
    assert str(faststart) in clip.warnings[0]
    with_end, later = open_clip(faststart, end=300), open_clip(faststart, start=0.1)
    assert len(list(with_end)) == len(frames) and with_end.warnings == clip.warnings
    later.whole.check_end()
    assert later.warnings == clip.warnings


@pytest.mark.parametrize("packet", [0.5, 7.02, 8.02, 9.5])
def test_the_length_lacks_a_frame_whose_packet_is_cut_off(tmp_path, packet):
    path, noise = tmp_path / "cut.mp4", np.random.default_rng(0).integers(0, 255, (12, 64, 96, 3), np.uint8)
    with VideoWriter(path, Fraction(25)) as writer:  # its index comes first
        for frame in noise:
            writer.write(frame)
    with av.open(str(path)) as container:
        last = [*container.demux()][int(packet) + 1]
    path.write_bytes(path.read_bytes()[: last.pos + round(last.size * (packet % 1))])
    assert VideoFile(path).times == pytest.approx([frame.time for frame in VideoFile(path)])


def test_a_recording_without_index_has_a_message(tmp_path):
    """Cameras write the index of an MP4 file last."""
    path = tmp_path / "GX010001.MP4"
    write_video(path, gray_ramp(5), "libx264")
    path.write_bytes(path.read_bytes().partition(b"moov")[0])
    with pytest.raises(GsanetError, match="its index is missing: it was cut off"):
        VideoFile(path)


def test_a_truncated_avi_gives_a_warning(tmp_path):
    noise = np.random.default_rng(0).integers(0, 255, (60, 32, 32, 3), np.uint8)
    path = write_video(tmp_path / "cut.avi", noise, "ffvhuff")
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])
    clip = VideoFile(path)
    assert 25 < len(list(clip)) < 35 and "of 60 frames" in clip.warnings[0]


def test_a_truncated_avi_with_an_empty_chunk_after_each_frame(tmp_path):
    """FFmpeg writes such chunks when it copies H.264 into AVI."""
    path = tmp_path / "cut.avi"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("libx264", rate=50)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        for i, image in enumerate(np.random.default_rng(0).integers(0, 255, (40, 64, 96, 3), np.uint8)):
            frame = av.VideoFrame.from_ndarray(image)
            frame.pts, frame.time_base = 2 * i, Fraction(1, 50)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    clip = VideoFile(path)
    assert len(list(clip)) == 40 and clip.warnings == []
    path.write_bytes(path.read_bytes()[: path.stat().st_size // 2])
    clip = VideoFile(path)
    assert 10 < len(list(clip)) < 30 and "of 40 frames" in clip.warnings[0]


def test_a_truncated_video_with_sound_gives_a_warning(tmp_path):
    """Most Matroska files store the duration of the file, but not of each stream."""
    path = flashing(tmp_path / "in.mkv", 4, 1)
    data = path.read_bytes().replace(b"DURATION", b"ANYTHING")
    path.write_bytes(data)
    clip = VideoFile(path)
    assert len(list(clip)) == 100 and clip.warnings == []
    path.write_bytes(data[: len(data) // 2])
    clip = VideoFile(path)
    assert len(list(clip)) < 60 and "of 4.0 seconds could be read" in clip.warnings[0]


def test_a_duration_copied_from_another_file_is_ignored(tmp_path):
    """FFmpeg copies the DURATION tag when it cuts a Matroska file."""
    path = tmp_path / "piece.nut"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("mpeg4", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.metadata["DURATION"] = (
            96,
            64,
            "00:00:10.000000000",
        )
        for image in gray_ramp(5):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image)))
        container.mux(stream.encode(None))
    clip = VideoFile(path)
    assert len(list(clip)) == 5 and clip.warnings == []


def test_the_end_of_a_fragmented_file_gives_no_warning(tmp_path):
    """A recorded broadcast lacks the first fragments, but keeps the original times."""
    original, path = tmp_path / "whole.mp4", tmp_path / "piece.mp4"
    with av.open(str(original), "w", options={"movflags": "frag_keyframe+empty_moov+default_base_moof"}) as container:
        stream = container.add_stream("mpeg4", rate=25)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        for image in gray_ramp(40):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image)))
        container.mux(stream.encode(None))
    header, *fragments = re.split(rb"(?=.{4}moof)", original.read_bytes(), flags=re.S)
    path.write_bytes(b"".join((header, *fragments[len(fragments) // 2 :])))
    clip = VideoFile(path)
    assert 10 < len(list(clip)) < 30 and clip.warnings == []


def test_the_duration_of_a_clip_that_begins_late(tmp_path):
    """Recorders may keep the time of a broadcast."""
    path = write_video(tmp_path / "a.mp4", gray_ramp(40), "mpeg4", times=[3_600_000 + 40 * i for i in range(40)])
    with VideoDecoder(path) as decoder:
        assert promised_seconds(decoder.stream) == pytest.approx(1.6)


def test_a_clip_cut_by_an_edit_list_gives_no_warning(tmp_path):
    """After a cut without encoding, the file still has all frames. The edit list selects the shown ones."""
    path = write_video(tmp_path / "a.mp4", gray_ramp(40), "mpeg4", gop=1, times=[500 + 40 * i for i in range(40)])
    head, edits, rest = path.read_bytes().partition(b"elst" + struct.pack(">II", 0, 2))
    pause, start = struct.unpack_from(">Ii", rest)
    assert (pause, start) == (500, -1)
    path.write_bytes(head + edits + rest[:12] + struct.pack(">I", 800) + rest[16:])
    clip = VideoFile(path)
    assert len(list(clip)) == 20 and clip.warnings == []


@pytest.mark.parametrize(("suffix", "codec"), [("flv", "flv"), ("wmv", "wmv2")])
def test_a_last_frame_without_a_duration_gives_no_warning(tmp_path, suffix, codec):
    clip = VideoFile(write_video(tmp_path / f"clip.{suffix}", gray_ramp(6), codec))
    assert len(list(clip)) == 6 and clip.warnings == []


@pytest.mark.parametrize(("suffix", "codec"), [("nut", "mpeg4"), ("mkv", "mpeg4")])
def test_a_clip_that_does_not_start_at_zero_gives_no_warning(tmp_path, suffix, codec):
    """The duration in these files is the end time of the video."""
    path = write_video(tmp_path / f"clip.{suffix}", gray_ramp(10), codec, times=[5000 + 40 * i for i in range(10)])
    path.write_bytes(path.read_bytes().replace(b"DURATION", b"ANYTHING"))
    clip = VideoFile(path)
    assert len(list(clip)) == 10 and clip.warnings == []


def test_damage_in_the_middle_is_skipped(tmp_path):
    rng = np.random.default_rng(0)
    path = write_video(tmp_path / "hurt.avi", rng.integers(0, 255, (40, 64, 96, 3), np.uint8), "mjpeg")
    data = bytearray(path.read_bytes())
    middle = len(data) // 2
    data[middle : middle + 400] = bytes(400)
    path.write_bytes(bytes(data))
    clip = VideoFile(path)
    assert 30 < len(list(clip)) <= 40


@pytest.mark.parametrize(("suffix", "codec"), [("mp4", "libx264"), ("avi", "mpeg4"), ("webm", "libvpx-vp9")])
def test_frames_after_damage_keep_their_numbers(tmp_path, suffix, codec):
    noise = np.random.default_rng(0).integers(0, 255, (24, 64, 96, 3), np.uint8)
    path = write_video(tmp_path / f"hurt.{suffix}", noise, codec)
    with av.open(str(path)) as container:
        packets = [bytes(packet) for packet in container.demux(video=0)]
    data = path.read_bytes()
    for packet in packets[6:8]:
        assert data.count(packet) == 1
        data = data.replace(packet, bytes(len(packet)))
    path.write_bytes(data)
    clip = VideoFile(path)
    frames = list(clip)
    assert len(frames) == 22
    for number in (16, 21):
        (frame,) = clip.frames_at([number])
        assert frame.time == pytest.approx(frames[number].time)
        np.testing.assert_array_equal(frame.image, frames[number].image)


def test_a_trimmed_file_without_its_first_key_frame_is_complete(tmp_path):
    """The first frames after the cut need the frames before it. HEVC decoders leave them out."""
    path = write_video(tmp_path / "clip.mp4", gray_ramp(24), "libx265", gop=12)
    with av.open(str(path)) as source, av.open(str(tmp_path / "cut.mp4"), "w") as target:
        stream = target.add_stream_from_template(source.streams.video[0])
        packets = [packet for packet in source.demux(video=0) if packet.size]
        start = max(i for i, packet in enumerate(packets) if packet.is_keyframe)
        first = packets[start].dts - 2048
        for packet in packets[start:]:
            packet.stream, packet.pts, packet.dts = stream, packet.pts - first, packet.dts - first
            target.mux(packet)
    data = (tmp_path / "cut.mp4").read_bytes()
    whole = struct.pack(">2I", 12_800, 512 * (len(packets) - start))  # later versions of FFmpeg count all frames
    (tmp_path / "cut.mp4").write_bytes(re.sub(rb"(?<=mdhd.{12}).{8}", whole, data, flags=re.S))
    clip = VideoFile(tmp_path / "cut.mp4")
    assert 0 < len(list(clip)) < 24 - start and not clip.warnings
