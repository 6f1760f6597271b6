"""``gsanet live``: the stream, the camera and the virtual camera."""

import subprocess
import sys
import time
from contextlib import nullcontext
from fractions import Fraction
from itertools import dropwhile, islice
from unittest.mock import MagicMock, Mock

import av
import cv2
import httpx
import numpy as np
import pytest
from typer.testing import CliRunner

from gsanet import GsanetError, open_clip
from gsanet.cli.app import app
from gsanet.live.cutout import IDLE_TIME, Demand, cut_out_live
from gsanet.live.stream import LiveImage, serve_frames, stored_token
from gsanet.segment.result import result_from_masks
from gsanet.utils.latest import LatestValue

pytestmark = pytest.mark.process


@pytest.fixture(autouse=True)
def _data_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("GSANET_DATA", str(tmp_path / "data"))


def read_stream(address):
    with av.open(address, format="nut", options={"probesize": "32", "analyzeduration": "0"}, timeout=120) as stream:
        yield from (frame.to_ndarray(format="rgba") for frame in stream.decode(video=0))


def test_a_slow_reader_gets_the_newest_value():
    reader = iter(latest := LatestValue())
    latest.put(1)
    assert next(reader) == 1
    for value in (2, 3, 4):
        latest.put(value)
    latest.close()
    assert [*reader] == [4]


def test_programs_get_exact_alpha_and_web_pages_get_nothing():
    image, frames = np.random.default_rng(0).integers(0, 256, (35, 51, 4), np.uint8), LatestValue()
    with serve_frames(frames, Fraction(30), 0) as address:
        frames.put(LiveImage(image, 5.0))
        frames.close()
        assert np.array_equal([*read_stream(address)], [image])
        for headers in ({"Origin": "null"}, {"Sec-Fetch-Mode": "no-cors"}, {"Host": "other.example"}):
            assert httpx.get(address, headers=headers).status_code == 403
        with pytest.raises(GsanetError, match="another --port"), serve_frames(frames, 30, httpx.URL(address).port):
            pass


def test_a_reader_without_the_token_gets_nothing():
    on_demand = Mock()
    with serve_frames(LatestValue(), Fraction(30), 0, on_demand=on_demand) as address:
        for path in ("/", "/?token=", "/?token=guess", "/?token=%C3%A4", address[:-1]):
            assert httpx.get(httpx.URL(address).join(path)).status_code == 403
    on_demand.assert_not_called()


def test_the_token_is_private_and_stays_between_starts(tmp_path):
    token = stored_token()
    (file,) = (tmp_path / "data").iterdir()
    assert stored_token() == token and (sys.platform == "win32" or file.stat().st_mode & 0o777 == 0o600)
    for damaged in (b"", b"1", b"\xff" * 32):
        file.write_bytes(damaged)
        assert len(stored_token()) == len(token) and stored_token() == file.read_text() != token


def test_a_file_plays_again_and_again_until_it_is_stopped(tiny_clip):
    command = [sys.executable, "-m", "gsanet", "live", tiny_clip, "--port", "0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            stream = read_stream(address := process.stdout.readline().strip())
            first = next(stream)
            frames = np.stack([*islice(dropwhile(lambda own: own[..., 3].max() < 255, islice(stream, 2000)), 14)])
        finally:
            process.terminate()
        assert (process.wait(60), process.stderr.read()) == (143, "gsanet: stopped\n")
    assert not first.any() and httpx.URL(address).params["token"] == stored_token()
    assert frames.shape == (14, 64, 96, 4) and np.ptp(frames[..., 3]) == 255


def test_demand_lasts_while_a_reader_waits_and_shortly_after_its_frame(monkeypatch):
    demand, clock = Demand(), Mock(return_value=0)
    monkeypatch.setattr("gsanet.live.cutout.time", Mock(monotonic=clock))
    assert not demand.exists()
    demand.request()
    for clock.return_value in (100, 100 + IDLE_TIME / 2):
        demand.fulfill()
        assert demand.exists()
    clock.return_value = 100 + IDLE_TIME
    assert not demand.exists()


def test_no_network_runs_without_a_reader(tiny_frames):
    segmenter, sent = Mock(), []
    cut_out_live(open_clip(iter(tiny_frames)), segmenter, None, sent.append, lambda: False)
    assert not sent and not segmenter.mock_calls


def test_the_last_frame_after_an_error_has_only_the_background(tiny_clip):
    clip, segmenter, sent = open_clip(tiny_clip), MagicMock(), []
    result = result_from_masks(next(iter(clip)), np.ones((64, 96), np.float32))
    segmenter.live.return_value = nullcontext(Mock(step=Mock(side_effect=[result, GsanetError("no network")])))
    with pytest.raises(GsanetError, match="no network"):
        cut_out_live(clip, segmenter, None, sent.append)
    assert [frame.image.any() for frame in sent] == [True, False]


def test_frames_within_one_tick_of_the_coarse_clock_have_increasing_times(tiny_clip, monkeypatch):
    monkeypatch.setattr("gsanet.live.cutout.time", Mock(wraps=time, monotonic=lambda: 100.0))
    clip, segmenter = open_clip(tiny_clip), MagicMock()
    result = result_from_masks(next(iter(clip)), np.ones((64, 96), np.float32))
    step = Mock(side_effect=[result, result, GsanetError("the end")])
    segmenter.live.return_value = nullcontext(Mock(step=step))
    with pytest.raises(GsanetError, match="the end"):
        cut_out_live(clip, segmenter, None, lambda frame: None)
    first, second, third = (call.args[1] for call in step.mock_calls)
    assert first < second < third


def test_a_virtual_camera_gets_the_background_until_the_camera_is_unplugged(tiny_frames, monkeypatch, caplog):
    camera = Mock(get=lambda _: 12, read=Mock(side_effect=[*((True, own) for own in tiny_frames), (False, None)]))
    monkeypatch.setattr("cv2.VideoCapture", lambda _: camera)
    monkeypatch.setattr("gsanet.video.readers.camera.sys", Mock(platform="darwin"))
    monkeypatch.setitem(sys.modules, "pyvirtualcam", virtual := MagicMock())
    virtual.Camera.return_value.__exit__.return_value = False
    command = ["live", "0", "--port", "0", "--virtual-camera", "--background", "10,20,200", "--camera-size", "96X64"]
    assert CliRunner().invoke(app, command, catch_exceptions=False).exit_code == 1
    assert len(caplog.messages) == 1 and "the camera sends no more frames" in caplog.text
    camera.set.assert_any_call(cv2.CAP_PROP_FRAME_WIDTH, 96)
    virtual.Camera.assert_called_once_with(96, 64, 12)
    (image,) = virtual.Camera.return_value.send.call_args.args
    assert image.shape == (64, 96, 3) and (image == (10, 20, 200)).all(2).any()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["57"], "camera"),
        (["57", "--camera-size", "hd"], "1280x720"),
        (["57", "--object", "2"], "no IDs"),
        (["0", "--virtual-camera", "--background", "transparent"], "no transparency"),
    ],
)
def test_errors_name_their_cause(arguments, message):
    with pytest.raises(GsanetError, match=message):
        CliRunner().invoke(app, ["live", *arguments], catch_exceptions=False)
