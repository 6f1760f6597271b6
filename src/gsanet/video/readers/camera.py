"""Opens and reads cameras with OpenCV, which supports all operating systems."""

import logging
import math
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from fractions import Fraction
from itertools import islice, pairwise
from pathlib import Path
from typing import Any

import cv2

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.inputs.clip_spec import ClipSpec

log = logging.getLogger(__name__)

_PERMISSION_TIMEOUT = 30
"""Seconds for the user to answer the dialog of macOS."""

_READ_TIMEOUT = 5
"""Seconds without a frame that end a camera. AVFoundation and DirectShow fail a read after only one second."""

_TIMED_FRAMES = 12
"""Frames whose arrival times give the rate of a camera."""


def open_capture(spec: ClipSpec, size: tuple[int, int] | None, fps: Fraction | None) -> cv2.VideoCapture:
    """Opens a camera, and requests a *size* (width, height) and a frame rate. The driver may choose other values.

    Raises:
        GsanetError: the camera does not exist, is in use, or needs a permission.
    """
    device = int(spec.address) if spec.address.isdecimal() else spec.address
    if isinstance(device, int) and sys.platform.startswith("linux") and not Path(f"/dev/video{device}").exists():
        raise GsanetError(f"there is no camera {device} (/dev/video{device}) and no file source {spec.address}")
    capture = cv2.VideoCapture(device)
    hint = "is it a camera, and does no other program use it?"
    if sys.platform == "darwin" and not capture.isOpened():
        # OpenCV shows the dialog for the permission, and fails before the answer.
        setting = "Allow your terminal in System Settings > Privacy & Security > Camera"
        log.warning("%s: waiting up to %d seconds for access. %s", spec.display_name, _PERMISSION_TIMEOUT, setting)
        hint, end = f"{hint} {setting}", time.monotonic() + _PERMISSION_TIMEOUT
        while not capture.isOpened() and time.monotonic() < end:
            time.sleep(2)  # OpenCV prints a message at each attempt
            capture.open(device)
    if not capture.isOpened():
        capture.release()
        raise GsanetError(f"{spec.display_name} cannot be opened: {hint}")
    if size or fps:
        _request_mode(capture, size, fps)
    return capture


def _request_mode(capture: cv2.VideoCapture, size: tuple[int, int] | None, fps: Fraction | None) -> None:
    # USB 2 is too slow for large raw frames. V4L2 needs the format first, and DirectShow needs it last.
    mjpg = cv2.VideoWriter.fourcc(*"MJPG")
    capture.set(cv2.CAP_PROP_FOURCC, mjpg)
    if size:
        capture.set(cv2.CAP_PROP_FRAME_WIDTH, size[0])
        capture.set(cv2.CAP_PROP_FRAME_HEIGHT, size[1])
    if fps:
        capture.set(cv2.CAP_PROP_FPS, float(fps))
    capture.set(cv2.CAP_PROP_FOURCC, mjpg)


def frame_rate(capture: cv2.VideoCapture) -> float:
    """Frames per second of a camera; 0 if unknown. DirectShow only repeats the requested rate, so it is measured."""
    reported = capture.get(cv2.CAP_PROP_FPS)
    if capture.getBackendName() != "DSHOW":
        return reported
    times = [time.perf_counter() for _ in islice(capture_frames(capture), _TIMED_FRAMES)]
    if len(times) < _TIMED_FRAMES:
        return reported
    measured = 1 / statistics.median(later - earlier for earlier, later in pairwise(times))
    return reported if math.isclose(measured, reported, rel_tol=0.1) else round(measured)


def capture_frames(capture: Any, is_stopped: Callable[[], bool] = lambda: False) -> Iterator[ImageArray]:
    """Yields the remaining frames of a ``cv2.VideoCapture`` as RGB, and leaves it open.

    A file ends at the first failed read. A camera is read again for some seconds, or until *is_stopped* returns True.

    Raises:
        GsanetError: the capture is not open.
    """
    if not capture.isOpened():
        raise GsanetError("this cv2.VideoCapture is not open: check its file name or camera number")
    timeout = _READ_TIMEOUT if _is_camera(capture) else 0
    end = time.monotonic() + timeout
    while True:
        success, image = capture.read()
        if success:
            yield cv2.cvtColor(image, cv2.COLOR_BGR2RGB) if image.shape[2:] == (3,) else image
            end = time.monotonic() + timeout
        elif is_stopped() or not capture.isOpened() or time.monotonic() >= end:
            return
        else:
            time.sleep(0.1)


def _is_camera(capture: Any) -> bool:
    backend = capture.getBackendName() if hasattr(capture, "getBackendName") else None
    # AVFoundation and Media Foundation also read files, which have a frame count.
    return backend in ("AVFOUNDATION", "DSHOW", "MSMF", "V4L2") and capture.get(cv2.CAP_PROP_FRAME_COUNT) <= 0
