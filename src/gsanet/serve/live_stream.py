"""Serves live frames with alpha to programs on this machine: raw BGRA in FFmpeg's container NUT, over HTTP."""

import socket
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from fractions import Fraction
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingTCPServer
from typing import NamedTuple

import av
import cv2

from gsanet.serve.security import is_loopback
from gsanet.utils.errors import GsanetError
from gsanet.utils.latest import LatestValue
from gsanet.utils.types import ImageArray

_TIME_BASE = Fraction(1, 1000)

_SEND_BUFFER = 1 << 18
"""Bytes, less than a frame. The system would otherwise queue several frames for a slow reader."""


class LiveImage(NamedTuple):
    """RGB (H,W,3) or RGBA (H,W,4)."""

    image: ImageArray
    time: float
    """When the camera delivered it, in seconds of the monotonic clock."""


class _Server(ThreadingTCPServer):
    daemon_threads = True
    allow_reuse_address = sys.platform != "win32"  # there, it would share the port with a running server
    frames: LatestValue[LiveImage]
    fps: Fraction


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
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, _SEND_BUFFER)
        self.send_response(200)
        self.send_header("Content-Type", "video/x-nut")
        self.send_header("Cross-Origin-Resource-Policy", "same-origin")
        self.send_header("Transfer-Encoding", "chunked")  # else FFmpeg takes the end for an error
        self.send_header("Connection", "close")
        with suppress(OSError):
            self.end_headers()
            for data in _mux(self.server.frames, self.server.fps):
                self.wfile.write(b"%x\r\n%b\r\n" % (len(data), data))
            self.wfile.write(b"0\r\n\r\n")

    def log_message(self, format: str, *arguments: object) -> None:
        """Prints nothing."""


class _Chunks(list[bytes]):
    """A file that collects the output of a muxer. Errors of the socket then stay outside FFmpeg."""

    write = list.append


def _mux(frames: LatestValue[LiveImage], fps: Fraction) -> Iterator[bytes]:
    """The bytes of each frame. Those of the first one begin with the header."""
    chunks, start, last = _Chunks(), None, -1
    with av.open(chunks, "w", format="nut", options={"flush_packets": "1", "write_index": "0"}) as container:
        stream = container.add_stream("rawvideo", fps, pix_fmt="bgra", time_base=_TIME_BASE)
        assert isinstance(stream, av.VideoStream)
        for image, time in frames:
            if start is None:
                start, (stream.height, stream.width) = time, image.shape[:2]
            bgra = cv2.cvtColor(image, cv2.COLOR_RGBA2BGRA if image.shape[2] == 4 else cv2.COLOR_RGB2BGRA)
            frame = av.VideoFrame.from_ndarray(bgra, format="bgra")
            last = max(last + 1, round((time - start) / _TIME_BASE))
            frame.pts, frame.time_base = last, _TIME_BASE
            container.mux(stream.encode(frame))
            yield b"".join(chunks)
            chunks.clear()


@contextmanager
def serve_frames(frames: LatestValue[LiveImage], fps: Fraction, port: int) -> Iterator[str]:
    """Serves the *frames* during the block, and yields their address.

    Raises:
        GsanetError: the port is in use.
    """
    try:
        server = _Server(("127.0.0.1", port), _Handler)
    except OSError as error:
        raise GsanetError(f"cannot listen on port {port} ({error.strerror}): choose another --port") from None
    server.frames, server.fps = frames, fps
    with server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            frames.close()
            server.shutdown()
