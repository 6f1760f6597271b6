"""Serves live frames with alpha to programs on this machine: raw BGRA in FFmpeg's container NUT, over HTTP."""

import secrets
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from fractions import Fraction
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import NamedTuple
from urllib.parse import parse_qs, urlsplit

import av
import cv2
import numpy as np

from gsanet.utils.errors import GsanetError
from gsanet.utils.hosts import is_loopback
from gsanet.utils.latest import LatestValue
from gsanet.utils.types import ImageArray
from gsanet.utils.user_data import stored_secret

_TIME_BASE = Fraction(1, 1000)

_SEND_BUFFER = 1 << 18
"""Bytes, less than a frame. The system would otherwise queue several frames for a slow reader."""

_MUX_BUFFER = 1 << 22
"""Bytes, more than a frame of 1280x720. Each full buffer costs a call from FFmpeg to Python."""

_MAX_AGE = 0.5
"""Seconds. A new reader skips an older frame."""


class LiveImage(NamedTuple):
    """RGB (H,W,3) or RGBA (H,W,4)."""

    image: ImageArray
    time: float
    """When the camera delivered it, in seconds of ``time.perf_counter``."""


class _Server(ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = sys.platform != "win32"  # there, it would share the port with a running server
    frames: LatestValue[LiveImage]
    fps: Fraction
    token: str
    on_demand: Callable[[], object]


class _Handler(BaseHTTPRequestHandler):
    server: _Server
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        """Sends the newest frames until the reader leaves."""
        is_browser = any(name in self.headers for name in ("Origin", "Referer", "Sec-Fetch-Mode"))
        if is_browser or not is_loopback(self.headers.get("Host", "").partition(":")[0]):
            self.send_error(403, "Browsers cannot open this address: give it to a Media Source of OBS")
            return
        token = parse_qs(urlsplit(self.path).query).get("token", [""])[0]
        if not secrets.compare_digest(token.encode(), self.server.token.encode()):
            self.send_error(403, "The token is missing or wrong: use the whole address that gsanet live prints")
            return
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SEND_BUFFER)
        self.send_response(200)
        self.send_header("Content-Type", "video/x-nut")
        self.send_header("Cross-Origin-Resource-Policy", "same-origin")
        self.send_header("Transfer-Encoding", "chunked")  # else FFmpeg takes the end for an error
        self.send_header("Connection", "close")
        with suppress(OSError):
            self.end_headers()
            for data in _mux(_demand_frames(self.server.frames, self.server.on_demand), self.server.fps):
                for part in (b"%x\r\n" % len(data), data, b"\r\n"):  # joining them would copy the frame
                    self.wfile.write(part)
            self.wfile.write(b"0\r\n\r\n")

    def log_message(self, format: str, *arguments: object) -> None:
        """Prints nothing."""


class _Chunks(list[bytes]):
    """A file that collects the output of a muxer. Errors of the socket then stay outside FFmpeg."""

    write = list.append


def _demand_frames(frames: LatestValue[LiveImage], on_demand: Callable[[], object]) -> Iterator[LiveImage]:
    """Frames for one reader. Calls *on_demand* before each wait."""
    oldest = time.perf_counter() - _MAX_AGE
    on_demand()
    for index, frame in enumerate(frames):
        if index or frame.time >= oldest or frames.closed:
            yield frame
        on_demand()


def _timestamps(frames: Iterable[LiveImage], fps: Fraction) -> Iterator[tuple[int, ImageArray]]:
    """(timestamp, image) of each frame, from 0.

    OBS plays out each gap between timestamps, which delays all later frames. So a step is at most one frame period.
    Steps are rounded down, so that a late reader catches up.
    """
    pts, previous = 0, None
    for frame in frames:
        if previous is not None:
            pts += max(1, int(min(frame.time - previous, 1.0 / fps) / _TIME_BASE))
        previous = frame.time
        yield pts, frame.image


def _mux(frames: Iterable[LiveImage], fps: Fraction) -> Iterator[bytes]:
    """The bytes of the stream. Each frame is complete before the next one is read."""
    chunks, options = _Chunks(), {"flush_packets": "1", "write_index": "0"}
    with av.open(chunks, "w", format="nut", options=options, buffer_size=_MUX_BUFFER) as container:
        stream = container.add_stream("rawvideo", fps, pix_fmt="bgra", time_base=_TIME_BASE)
        assert isinstance(stream, av.VideoStream)
        for pts, image in _timestamps(frames, fps):
            height, width = image.shape[:2]
            if pts == 0:
                stream.codec_context.height, stream.codec_context.width = height, width
            # The pixels go straight into the packet. An encoder would only copy them.
            packet = av.Packet(height * width * 4)
            bgra = np.frombuffer(memoryview(packet), np.uint8).reshape(height, width, 4)
            cv2.cvtColor(image, cv2.COLOR_RGBA2BGRA if image.shape[2] == 4 else cv2.COLOR_RGB2BGRA, bgra)
            packet.stream, packet.time_base, packet.is_keyframe = stream, _TIME_BASE, True
            packet.pts = packet.dts = pts
            container.mux(packet)
            yield from chunks
            chunks.clear()


def stored_token() -> str:
    """The user's token for the stream. The first call creates it, so the address stays the same between starts.

    Raises:
        GsanetError: the data folder cannot be written.
    """
    return stored_secret(".gsanet-live-token")


@contextmanager
def serve_frames(
    frames: LatestValue[LiveImage],
    fps: Fraction,
    port: int,
    *,
    token: str | None = None,
    on_demand: Callable[[], object] = lambda: None,
) -> Iterator[str]:
    """Serves the *frames* during the block, and yields their address. All frames have the same size.

    Args:
        token: secret in the address. Without it, this stream gets a random one.
        on_demand: the thread of each reader calls it once before each wait for a frame. The calls pause while the
            socket of that reader is full.

    Raises:
        GsanetError: the port is in use.
    """
    try:
        server = _Server(("127.0.0.1", port), _Handler)
    except OSError as error:
        raise GsanetError(f"cannot listen on port {port} ({error.strerror}): choose another --port") from None
    server.frames, server.fps, server.on_demand = frames, fps, on_demand
    server.token = token or secrets.token_hex(16)
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}/?token={server.token}"
        finally:
            frames.close()
            server.shutdown()
