"""The live stream: pixels, timestamps and demand."""

import socket
import time
from fractions import Fraction
from unittest.mock import Mock
from urllib.parse import urlsplit

import av
import numpy as np
import pytest

from gsanet.live.stream import LiveImage, serve_frames
from gsanet.utils.latest import LatestValue


def gray(value, time):
    return LiveImage(np.full((4, 6, 3), value, np.uint8), time)


@pytest.fixture
def stream(monkeypatch):
    """Decodes a stream that gets one frame for each demand. The reader connects at second 100."""
    monkeypatch.setattr("gsanet.live.stream.time", Mock(perf_counter=lambda: 100))

    def stream(*images):
        frames, remaining = LatestValue(), list(images)

        def produce():
            return frames.put(remaining.pop(0)) if remaining else frames.close()

        with serve_frames(frames, Fraction(30), 0, on_demand=produce) as address, av.open(address, timeout=60) as video:
            return [*video.decode(video=0)]

    return stream


@pytest.mark.parametrize(("shape", "format"), [((35, 51, 3), "rgb24"), ((1080, 1920, 4), "rgba")])
def test_pixels_are_exact(stream, shape, format):
    images = np.random.default_rng(0).integers(0, 256, (2, *shape), np.uint8)[:, :, ::-1]
    frames = stream(*(LiveImage(image, 100) for image in images))
    assert np.array_equal([frame.to_ndarray(format=format) for frame in frames], images)


def test_timestamps_rise_by_at_most_a_frame_period(stream):
    frames = stream(*(gray(0, time) for time in (100, 100.0209, 102, 102, 102.08, 500)))
    assert np.diff([frame.time for frame in frames]) == pytest.approx([0.02, 0.033, 0.001, 0.033, 0.033], abs=1e-4)


@pytest.mark.parametrize(("times", "values"), [((40, 100), [1]), ((99.9, 100), [0, 1]), ((98, 99), [1])])
def test_a_new_reader_skips_one_old_frame(stream, times, values):
    frames = stream(*(gray(value, time) for value, time in enumerate(times)))
    assert [frame.to_ndarray()[0, 0, 0] for frame in frames] == values


def test_a_reader_that_does_not_read_makes_no_more_demand():
    frames, image = LatestValue(), np.zeros((2160, 3840, 4), np.uint8)  # larger than the buffers of a socket
    produce = Mock(side_effect=lambda: frames.put(LiveImage(image, time.perf_counter())))
    with (
        serve_frames(frames, Fraction(30), 0, on_demand=produce) as address,
        socket.create_connection(("127.0.0.1", urlsplit(address).port), 60) as reader,
        reader.makefile("rb") as file,
    ):
        assert produce.call_count == 0
        reader.sendall(f"GET /?{urlsplit(address).query} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
        file.read(10_000)
        assert produce.call_count == 1
        file.read(image.nbytes)
        assert produce.call_count >= 2
