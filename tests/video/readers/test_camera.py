"""Cameras, with a fake capture and a fake clock."""

from unittest.mock import Mock

import cv2
import numpy as np
import pytest

from gsanet.utils.errors import GsanetError
from gsanet.video.open_clip import open_camera, open_clip
from systems import posix_names

BGR = np.full((36, 64, 3), (1, 2, 3), np.uint8)


class Clock:
    now = 0.0

    def monotonic(self):
        return self.now

    perf_counter = monotonic

    def sleep(self, seconds):
        self.now += seconds


@pytest.fixture
def clock(monkeypatch):
    monkeypatch.setattr("gsanet.video.readers.camera.time", clock := Clock())
    monkeypatch.setattr("gsanet.video.readers.stream.time", clock)
    return clock


@pytest.fixture
def camera(clock, monkeypatch):
    """A camera on macOS. ``reads`` says which reads succeed. The others fail after a second."""

    def read():
        success = bool(camera.reads and camera.reads.pop(0))
        clock.sleep(0.05 if success else 1)
        return success, BGR if success else None

    values = {cv2.CAP_PROP_FPS: 29.97, cv2.CAP_PROP_FRAME_COUNT: 0}
    camera = Mock(cv2.VideoCapture, read=read, reads=[1] * 5, values=values, get=values.get)
    camera.getBackendName.return_value = "AVFOUNDATION"
    monkeypatch.setattr("cv2.VideoCapture", Mock(return_value=camera))
    monkeypatch.setattr("gsanet.video.readers.camera.sys", Mock(platform="darwin"))
    return camera


@pytest.mark.parametrize(
    ("source", "device", "name"),
    [(3, 3, "camera3"), ("3", 3, "camera3"), pytest.param("/dev/null", "/dev/null", "null", marks=posix_names)],
)
def test_frames_are_rgb_and_have_arrival_times(camera, source, device, name):
    frames = list(clip := open_clip(source))
    assert clip.live and clip.name == name and clip.warnings == [f"{name}: the camera sends no more frames"]
    assert [frame.time for frame in frames] == pytest.approx([0, 0.05, 0.1, 0.15, 0.2])
    assert np.array_equal(frames[-1].image, BGR[..., ::-1])
    cv2.VideoCapture.assert_called_once_with(device)
    assert camera.release.called and not camera.set.called


def test_a_camera_can_be_trimmed(camera):
    assert [frame.index for frame in open_clip(3, start=0.04, end=0.14)] == [0, 1]


def test_macos_gets_time_for_the_permission(camera, caplog):
    camera.isOpened = lambda: camera.open.call_count == 4
    assert open_clip(0).warnings == []
    assert len(caplog.messages) == 1 and "Privacy & Security > Camera" in caplog.text


@pytest.mark.parametrize(
    ("platform", "seconds", "hint"), [("darwin", 30, "Security > Camera"), ("win32", 0, r"use it\?")]
)
def test_a_camera_that_stays_closed_is_an_error(camera, clock, monkeypatch, platform, seconds, hint):
    monkeypatch.setattr("gsanet.video.readers.camera.sys.platform", platform)
    camera.isOpened.return_value = False
    with pytest.raises(GsanetError, match=f"camera 3 cannot be opened: .*{hint}$"):
        open_clip(3)
    assert clock.now == seconds


@pytest.mark.parametrize("by_number", [True, False])
def test_only_a_long_failure_ends_a_camera(camera, clock, by_number):
    camera.reads = [0, 0, 0, 1] * 3 + [0] * 6 + [1]
    assert len([clock.sleep(60) for _ in open_clip(0 if by_number else camera)]) == 3  # a slow consumer


@pytest.mark.parametrize(("backend", "count"), [("AVFOUNDATION", 2), ("FFMPEG", 0)])
def test_a_file_ends_at_once(camera, backend, count):
    camera.reads, camera.getBackendName = [1, 0, 1], lambda: backend
    camera.values[cv2.CAP_PROP_FRAME_COUNT] = count
    assert len([*open_clip(camera)]) == 1


def test_a_stop_ends_the_attempts(camera):
    clip = open_camera(0)
    camera.read = Mock(side_effect=lambda: (False, clip.stop()))
    assert len([*clip]) == camera.read.call_count == 1
    assert clip.warnings == ["camera0: stopped after 1 frames"] and camera.release.called


def test_size_and_rate_are_requested_as_mjpg(camera):
    assert open_camera("0", size=(64, 36), fps=30).warnings == []
    assert dict(call.args for call in camera.set.mock_calls) == {
        cv2.CAP_PROP_FOURCC: int.from_bytes(b"MJPG", "little"),
        cv2.CAP_PROP_FRAME_WIDTH: 64,
        cv2.CAP_PROP_FRAME_HEIGHT: 36,
        cv2.CAP_PROP_FPS: 30,
    }


@pytest.mark.parametrize("wanted", [{"size": (1280, 720)}, {"fps": 60}, {"size": (1280, 720), "fps": 60}])
def test_other_values_give_one_warning(camera, wanted):
    clip = open_camera(0, **wanted)
    assert (clip.width, clip.height, float(clip.fps)) == (64, 36, 29.97)
    assert len(clip.warnings) == 1 and "64x36 at 29.97 frames a second" in clip.warnings[0]


@pytest.mark.parametrize(
    ("source", "wanted", "message"),
    [("a.mp4", {}, "not a camera"), (0, {"size": (0, 9)}, "0x9"), (0, {"fps": 0}, "fps")],
)
def test_a_wrong_request_is_an_error(camera, source, wanted, message):
    with pytest.raises(GsanetError, match=message):
        open_camera(source, **wanted)


@pytest.mark.parametrize(("requested", "rate", "warnings"), [(60, 20, 1), (21, 21, 0), (None, 20, 0)])
def test_the_rate_of_directshow_is_measured(camera, requested, rate, warnings):
    camera.reads, camera.getBackendName = [1] * 30, lambda: "DSHOW"
    camera.values[cv2.CAP_PROP_FPS] = requested or 0
    clip = open_camera(0, fps=requested)
    assert (clip.fps, len(clip.warnings)) == (rate, warnings)
