"""Live sources: pipes, web addresses and cameras."""

import functools
import http.server
import io
import os
import socket
import sys
import threading
import time
from fractions import Fraction

import av
import numpy as np
import pytest
from films import gray_ramp

from gsanet.utils.errors import GsanetError
from gsanet.video import VideoWriter
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.stream import stop_streams
from gsanet.video.writers.formats import VP9_ALPHA
from systems import system_error


def encode(frames, format, **options):
    """Encode *frames* without loss, at 12 frames per second."""
    file = io.BytesIO()
    with av.open(file, "w", format=format, options=options) as container:
        stream = container.add_stream("libx264rgb" if format == "matroska" else "libx264", rate=12)
        stream.codec_context.height, stream.codec_context.width = frames.shape[1:3]
        stream.codec_context.pix_fmt, stream.codec_context.options = (
            ("rgb24" if format == "matroska" else "yuv444p"),
            {"qp": "0", "bf": "0"},
        )
        for frame in frames:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(frame, format="rgb24")))
        container.mux(stream.encode(None))
    return file.getvalue()


@pytest.fixture
def pipe(tmp_path):
    """A named pipe, and a function that writes bytes into it from a thread. Without bytes, it only opens the pipe."""
    if not hasattr(os, "mkfifo"):
        pytest.skip("no named pipes here")
    path = tmp_path / "feed.mkv"
    os.mkfifo(path)
    done = threading.Event()
    threads = []

    def send(*parts, keep_open=False):
        def write():
            with path.open("wb", buffering=0) as file:
                for part in parts:
                    try:
                        file.write(part)
                    except BrokenPipeError:
                        return
                if keep_open:
                    done.wait(30)

        threads.append(threading.Thread(target=write, daemon=True))
        threads[-1].start()

    yield path, send
    done.set()
    for thread in threads:
        thread.join(10)


def check_frames(clip, frames, *, exact=True):
    assert clip.live and clip.length is None and list(clip.frames_at([0])) == []
    assert (clip.width, clip.height, clip.fps) == (96, 64, 12)
    received = list(clip)
    assert [frame.index for frame in received] == list(range(len(frames)))
    assert [frame.time for frame in received] == pytest.approx([i / 12 for i in range(len(frames))], abs=2e-3)
    if exact:
        np.testing.assert_array_equal(np.stack([frame.image for frame in received]), frames)
    with pytest.raises(GsanetError, match="have already been read: a live source can be read only once"):
        list(clip)


@pytest.mark.parametrize(
    ("format", "options"), [("matroska", {}), ("mpegts", {}), ("mp4", {"movflags": "frag_keyframe+empty_moov"})]
)
def test_a_named_pipe(pipe, tiny_frames, format, options):
    path, send = pipe
    send(encode(tiny_frames, format, **options))
    clip = open_clip(path)
    assert clip.name == "feed" and clip.path is None
    check_frames(clip, tiny_frames, exact=format == "matroska")


@pytest.mark.parametrize("codec", ["libx264", "libsvtav1"])
def test_a_truncated_pipe_gives_the_frames_that_arrived(pipe, tmp_path, codec):
    if codec not in av.codecs_available:
        pytest.skip(f"this PyAV has no {codec}")
    file = tmp_path / "same.mp4"
    with av.open(str(file), "w", options={"movflags": "faststart"}) as container:
        stream = container.add_stream(codec, rate=12)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        for noise in np.random.default_rng(0).integers(0, 255, (30, 64, 96, 3), np.uint8):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(noise)))
        container.mux(stream.encode(None))
    data = file.read_bytes()[: file.stat().st_size // 2]
    file.write_bytes(data)
    path, send = pipe
    send(data)
    assert len(list(open_clip(path))) == len(list(open_clip(file))) > 5


def test_an_empty_packet_does_not_end_the_stream(pipe, tmp_path):
    """Theora writes an empty packet for a repeated frame."""
    file = tmp_path / "still.nut"
    with av.open(str(file), "w") as container:
        stream = container.add_stream("mpeg4", rate=12)
        stream.codec_context.width, stream.codec_context.height = 96, 64
        for i, image in enumerate(gray_ramp(8)):
            for packet in stream.encode(av.VideoFrame.from_ndarray(image)):
                sent = av.Packet(0) if i in (3, 4) else packet
                sent.pts, sent.dts, sent.time_base, sent.stream = packet.pts, packet.dts, packet.time_base, stream
                container.mux(sent)
    path, send = pipe
    send(file.read_bytes())
    clip = open_clip(path)
    assert len(list(clip)) == len(list(open_clip(file))) == 6 and clip.warnings == []


def test_transparent_streams_are_shown_on_white(pipe, tmp_path):
    frame = np.random.default_rng(0).integers(0, 255, (32, 48, 4), np.uint8)
    frame[:, :16, 3], frame[:, 16:, 3] = 255, 0
    with VideoWriter(tmp_path / "clip.webm", Fraction(12), format=VP9_ALPHA) as writer:
        writer.write(frame)
    path, send = pipe
    send((tmp_path / "clip.webm").read_bytes())
    (received,) = open_clip(path)
    assert received.image[:, 24:].min() > 250 and received.image[:, :12].std() > 20


def test_a_format_that_needs_seeking_is_an_error_in_a_pipe(pipe, tiny_frames):
    path, send = pipe
    send(encode(np.concatenate([tiny_frames] * 20), "mp4"))
    with pytest.raises(GsanetError, match=r"feed\.mkv: no frame arrived; .*\+faststart.*matroska") as caught:
        open_clip(path)
    assert "\n" not in str(caught.value)


def test_standard_input(tiny_frames, tmp_path, monkeypatch):
    reading, writing = os.pipe()
    with os.fdopen(reading) as stdin:
        monkeypatch.setattr(sys, "stdin", stdin)
        data = encode(tiny_frames, "matroska")
        thread = threading.Thread(target=lambda: (os.write(writing, data), os.close(writing)))
        thread.start()
        clip = open_clip("-")
        assert clip.name == "stdin"
        check_frames(clip, tiny_frames)
        thread.join()
    # A redirected file can seek, so its index may be at the end.
    (tmp_path / "clip.mp4").write_bytes(encode(tiny_frames, "mp4"))
    with (tmp_path / "clip.mp4").open() as stdin:
        monkeypatch.setattr(sys, "stdin", stdin)
        check_frames(open_clip("-"), tiny_frames, exact=False)


def test_a_silent_pipe_can_be_stopped(pipe, tiny_frames):
    path, send = pipe
    data = encode(np.concatenate([tiny_frames] * 20), "matroska")
    send(data[: len(data) // 2], keep_open=True)
    clip = open_clip(path)
    indices = []
    thread = threading.Thread(target=lambda: indices.extend(frame.index for frame in clip))
    assert not stop_streams(), "no stream is being read yet"
    thread.start()
    time.sleep(1)
    assert thread.is_alive(), "the pipe is still open"
    assert stop_streams()
    thread.join(10)
    assert not thread.is_alive() and 50 < len(indices) < 200
    assert any("stopped after" in warning for warning in clip.warnings)


class QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *arguments):
        pass


def test_a_web_address(tiny_clip, tiny_frames):
    handler = functools.partial(QuietHandler, directory=str(tiny_clip.parent))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        clip = open_clip(f"{url}/tiny.mp4?key=secret")
        assert clip.name == "tiny"
        check_frames(clip, tiny_frames, exact=False)
        with pytest.raises(GsanetError, match=rf"{url}/gone\.mp4 cannot be read as a video \(.*Not Found.*\)") as error:
            open_clip(f"{url}/gone.mp4?key=secret")
        assert "secret" not in str(error.value) and "\n" not in str(error.value)
        server.shutdown()
    with socket.socket() as closed:  # bound, but not listening
        closed.bind(("127.0.0.1", 0))
        message = rf"tiny\.mp4 cannot be read as a video \({system_error('Connection refused')}\); is the address"
        with pytest.raises(GsanetError, match=message):
            open_clip(f"http://127.0.0.1:{closed.getsockname()[1]}/tiny.mp4")
