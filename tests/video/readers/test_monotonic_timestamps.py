"""Monotonic timestamps for files whose timestamps restart or are missing."""

from fractions import Fraction

import av
import numpy as np
import pytest

from gsanet.video import VideoFile
from gsanet.video.readers.timestamps import MonotonicTimestamps


def correct_times(timestamps, fps=10):
    clock = MonotonicTimestamps(Fraction(fps))
    return [round(clock(timestamp), 6) for timestamp in timestamps]


def test_increasing_times_do_not_change():
    assert correct_times([5.0, 5.1, 5.25, 9.0]) == [0, 0.1, 0.25, 4]  # a variable rate, and a pause


def test_missing_times_are_one_frame_period_later():
    assert correct_times([None, None, None]) == [0, 0.1, 0.2]
    assert correct_times([1.0, None, 1.2]) == [0, 0.1, 0.2]


def test_times_continue_after_a_restart():
    assert correct_times([0, 0.1, 0.2, 0, 0.1, 0.2, 0, 0.1]) == [0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7]
    assert correct_times([50, 50.1, 1.4, 1.5, 1.6]) == [0, 0.1, 0.2, 0.3, 0.4]


def test_one_wrong_time_does_not_move_the_others():
    assert correct_times([0, 0.1, 0.2, 0, 0.4, 0.5]) == [0, 0.1, 0.2, 0.3, 0.4, 0.5]


def test_equal_times_become_different_ones():
    times = correct_times([0, 0.1, 0.1, 0.2])
    assert np.all(np.diff(times) > 0) and times[3] == 0.2
    assert correct_times([0] * 40)[-1] > 3.5  # without a clock, the frame rate gives the times


def write_ts(path, frames, start, **options):
    with av.open(str(path), "w", options={"mpegts_copyts": "1", **options}) as container:
        stream = container.add_stream("libx264", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        stream.codec_context.gop_size = 5
        for i in range(frames):
            frame = av.VideoFrame.from_ndarray(np.full((64, 96, 3), 10 * i, np.uint8), format="rgb24")
            frame.pts, frame.time_base = i + round(start * 25), Fraction(1, 25)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


def test_joined_recordings_have_continuous_times(tmp_path):
    early, late = write_ts(tmp_path / "a.ts", 10, 0), write_ts(tmp_path / "b.ts", 10, 50)
    for parts in ((early, early), (late, early)):
        path = tmp_path / "joined.ts"
        path.write_bytes(b"".join(part.read_bytes() for part in parts))
        clip = VideoFile(path)
        frames = list(clip)
        np.testing.assert_allclose([frame.time for frame in frames], np.arange(20) / 25, atol=1e-3)
        assert clip.warnings == [] and "its timestamps restart" in clip.notes[0]
        for frame in clip.frames_at([3, 12, 19]):
            np.testing.assert_array_equal(frame.image, frames[frame.index].image)
            assert frame.time == frames[frame.index].time


def test_a_pause_is_kept_without_a_warning(tmp_path):
    path = tmp_path / "joined.ts"
    parts = write_ts(tmp_path / "a.ts", 10, 0), write_ts(tmp_path / "b.ts", 10, 50)
    path.write_bytes(b"".join(part.read_bytes() for part in parts))
    clip = VideoFile(path)
    times = np.array([frame.time for frame in clip])
    steps = np.diff(times)
    np.testing.assert_allclose(np.delete(steps, 9), 1 / 25, atol=1e-3)
    assert steps[9] == pytest.approx(49.6, abs=0.1)
    assert clip.warnings == [] and clip.notes == []


def test_skipped_frames_give_no_warning(tmp_path):
    """An empty chunk in AVI repeats the frame before. Here, every second chunk is empty."""
    path = tmp_path / "clip.avi"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("mpeg4", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        for i in range(20):
            frame = av.VideoFrame.from_ndarray(np.full((64, 96, 3), 10 * i, np.uint8), format="rgb24")
            frame.pts, frame.time_base = 2 * i, Fraction(1, 25)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    clip = VideoFile(path)
    frames = list(clip)
    assert len(frames) == 20 and frames[-1].time == pytest.approx(38 / 25)
    assert clip.warnings == []


@pytest.mark.parametrize(
    ("name", "frames", "end"),
    [
        ("10_discontinuity/cat.ts", 100, 3.96),
        ("10_discontinuity/catback.ts", 100, 3.96),
        ("11_false_cut_off/edit.mp4", 34, 1.32),
        ("11_false_cut_off/drop.avi", 40, 1.96),
        ("11_false_cut_off/catgap.ts", 100, 51.88),
        ("14_truncated/trunc_fast.mp4", 24, 0.92),
    ],
)
def test_shared_clips(shared, name, frames, end):
    path = shared / "cases" / name
    if not path.is_file():
        pytest.skip(f"no {path}")
    clip = VideoFile(path)
    times = [frame.time for frame in clip]
    assert len(times) == frames and times[-1] == pytest.approx(end, abs=0.01)
    assert np.all(np.diff(times) > 0)
    assert len(clip.warnings) == (1 if "truncated" in name else 0)


def test_frame_rate_of_h264_in_avi(tmp_path):
    """FFmpeg writes one chunk per field. Every second chunk is empty."""
    path = tmp_path / "film.avi"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("libx264", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv420p"
        stream.time_base = stream.codec_context.time_base = Fraction(1, 50)
        for i in range(10):
            frame = av.VideoFrame.from_ndarray(np.full((64, 96, 3), 10 * i, np.uint8), format="rgb24")
            frame.pts, frame.time_base = 2 * i, Fraction(1, 50)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    assert VideoFile(path).fps == 25
