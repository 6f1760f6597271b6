"""Clips whose packets do not match their frames one to one. Only displayed frames have numbers."""

from fractions import Fraction

import av
import numpy as np
import pytest
from fields import FPS, write_field_video
from films import gray_ramp
from sounds import beeps, flashes, flashing

from gsanet.video import VideoFile, VideoWriter
from gsanet.video.open_clip import open_clip
from gsanet.video.writers.audio import AudioSource


def check_numbers(clip, count):
    """Check that ``frames_at`` and a time range give the same frames as the whole clip."""
    assert clip.length == count
    frames = list(clip)
    assert clip.length == len(frames) == count
    selected = list(clip.frames_at([3, 4, count - 1]))
    assert [frame.index for frame in selected] == [3, 4, count - 1]
    for frame in selected:
        assert frame.time == pytest.approx(frames[frame.index].time)
        np.testing.assert_array_equal(frame.image, frames[frame.index].image)
    assert clip.path is not None
    trimmed = open_clip(clip.path, start=frames[6].time)
    assert [frame.name for frame in trimmed] == [frame.name for frame in frames[6:]]


@pytest.mark.parametrize("timed", [True, False])
def test_frames_stored_as_two_fields(tmp_path, timed):
    grays = list(range(40, 160, 10))
    path = write_field_video(tmp_path / "clip.ts", grays, timed=timed)
    clip = VideoFile(path)
    assert clip.fps == FPS
    check_numbers(clip, len(grays))
    path.write_bytes(path.read_bytes() * 2)  # the timestamps restart
    assert VideoFile(path).length == 2 * len(grays)


def test_a_sound_track_in_the_middle_of_a_stream(tmp_path):
    """In TV recordings, a new program can add an audio track. FFmpeg finds it while reading."""
    plain, source, path = tmp_path / "plain.ts", tmp_path / "sound.ts", tmp_path / "clip.ts"
    rng = np.random.default_rng(0)
    with av.open(str(plain), "w") as container:
        stream = container.add_stream("mpeg2video", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 64, 64, "yuv420p"
        stream.codec_context.bit_rate = 8_000_000
        for _ in range(200):  # more than FFmpeg probes at the start and at the end
            noise = rng.integers(0, 255, (64, 64, 3), np.uint8)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(noise, format="rgb24")))
        container.mux(stream.encode(None))
    flashing(source, 2, 1, video_codec="mpeg2video")
    path.write_bytes(plain.read_bytes() + source.read_bytes() + plain.read_bytes())
    with av.open(str(path)) as container:
        assert len(container.streams) == 1
    assert VideoFile(path).length == 450


def test_two_frames_with_one_timestamp(tmp_path):
    """Some broadcasters put two frames into one PES packet, which has one timestamp."""
    single, path = flashing(tmp_path / "single.ts", 0.96, 0.4, video_codec="libx264"), tmp_path / "clip.ts"
    with av.open(str(single)) as source, av.open(str(path), "w") as container:
        copied = container.add_stream_from_template(source.streams.video[0])
        packets = [packet for packet in source.demux(video=0) if packet.size]
        for first, second in zip(packets[::2], packets[1::2], strict=True):
            both = av.Packet(bytes(first) + bytes(second))
            both.pts, both.dts, both.time_base = first.pts, first.dts, first.time_base
            both.is_keyframe, both.stream = first.is_keyframe, copied
            container.mux(both)
    check_numbers(VideoFile(path), 24)


def test_packed_b_frames_of_divx(tmp_path):
    """One packet has a P-frame and the B-frame that is shown before it. The next packet has an empty frame."""
    plain, path = tmp_path / "plain.avi", tmp_path / "clip.avi"
    with av.open(str(plain), "w") as container:
        stream = container.add_stream("mpeg4", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 48, 32, "yuv420p"
        stream.codec_context.max_b_frames, stream.codec_context.gop_size = 1, 25
        for gray in range(40, 170, 10):
            image = np.full((32, 48, 3), gray, np.uint8)
            image[:, : gray // 4] = 20  # without motion, the encoder writes no B-frames
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    with av.open(str(plain)) as source, av.open(str(path), "w") as container:
        copied = container.add_stream_from_template(source.streams.video[0])
        first, *others = [bytes(packet) for packet in source.demux(video=0) if packet.size]
        assert len(others) == 12
        # Decoders detect packed B-frames by the name of the encoder.
        start = first.index(b"\0\0\1\xb2") + 4
        packets = [first[:start] + b"DivX503b1393p" + first[first.index(b"\0\0\1", start) :]]
        for after, before in zip(others[::2], others[1::2], strict=True):
            packets += [after + before, b"\0\0\1\xb6\x50\0\x7f"]
        for number, data in enumerate(packets):
            packet = av.Packet(data)
            packet.pts = packet.dts = number
            packet.time_base, packet.stream, packet.is_keyframe = Fraction(1, 25), copied, not number
            container.mux(packet)
    # Old programs did not copy the codec header into the file header. Only the first frame has it.
    data = bytearray(path.read_bytes())
    offset = data.index(b"strf") + 4
    size = int.from_bytes(data[offset : offset + 4], "little")
    data[offset : offset + 4] = (40).to_bytes(4, "little")
    data[offset + 44 : offset + 52] = b"JUNK" + (size + size % 2 - 48).to_bytes(4, "little")
    path.write_bytes(data)
    clip = VideoFile(path)
    assert [frame.time for frame in clip] == pytest.approx([k / 25 for k in range(13)])
    assert not clip.notes, "the timestamps do not restart"
    check_numbers(clip, 13)


def test_times_of_h264_in_avi(tmp_path):
    """AVI stores no display times, and H.264 stores frames in another order than it shows them."""
    source = flashing(tmp_path / "clip.avi", 3, 1, codec="pcm_s16le", video_codec="libx264")
    clip = VideoFile(source)
    assert [frame.time for frame in clip] == pytest.approx([k / 25 for k in range(75)], abs=1e-6)
    check_numbers(clip, 75)
    out = tmp_path / "out.mp4"
    with VideoWriter(out, clip.fps, sound=AudioSource(source)) as writer:
        for frame in clip:
            writer.write(frame.image, frame.time)
    assert flashes(out) == pytest.approx([0, 1, 2], abs=1e-3)
    assert beeps(out)[-2:] == pytest.approx([1, 2], abs=0.1)


def test_hidden_frames_are_not_counted(tmp_path):
    """VP8 stores hidden reference frames in files that were encoded in two passes."""
    original, path = tmp_path / "shown.webm", tmp_path / "clip.webm"
    with av.open(str(original), "w") as container:
        stream = container.add_stream("libvpx", rate=25, options={"deadline": "realtime", "cpu-used": "8"})
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 48, 32, "yuv420p"
        for gray in range(40, 160, 10):
            image = np.full((32, 48, 3), gray, np.uint8)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    with av.open(str(original)) as source, av.open(str(path), "w") as container:
        copied = container.add_stream_from_template(source.streams.video[0])
        for number, packet in enumerate(source.demux(video=0)):
            if packet.size:
                data = bytearray(bytes(packet))
                if number in (2, 5):
                    data[0] &= 0b11101111  # "show_frame" of RFC 6386
                hidden = av.Packet(bytes(data))
                hidden.pts, hidden.dts, hidden.time_base = packet.pts, packet.dts, packet.time_base
                hidden.is_keyframe, hidden.stream = packet.is_keyframe, copied
                container.mux(hidden)
    check_numbers(VideoFile(path), 10)


def test_a_clip_cut_inside_an_open_gop(tmp_path):
    """After a cut without encoding, some frames follow the first key frame, but are shown before it."""
    original, path = tmp_path / "whole.mp4", tmp_path / "piece.mkv"
    with av.open(str(original), "w") as container:
        options = {"x264-params": "open-gop=1:keyint=8:bframes=3:b-adapt=0:scenecut=0"}
        stream = container.add_stream("libx264", rate=25, options=options)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        for image in gray_ramp(32):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(image, format="rgb24")))
        container.mux(stream.encode(None))
    with (
        av.open(str(original)) as source,
        av.open(str(path), "w", options={"avoid_negative_ts": "disabled"}) as container,
    ):
        copied = container.add_stream_from_template(source.streams.video[0])
        packets = [packet for packet in source.demux(video=0) if packet.size]
        start = [i for i, packet in enumerate(packets) if packet.is_keyframe][1]
        first_pts = packets[start].pts
        for packet in packets[start:]:
            packet.pts, packet.dts, packet.stream = packet.pts - first_pts, packet.dts - first_pts, copied
            container.mux(packet)
    clip = VideoFile(path)
    check_numbers(clip, len(list(clip)))
