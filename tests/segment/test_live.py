"""Live frames, and other uses of a segmenter."""

import json
import multiprocessing
import os
import pickle
from dataclasses import fields
from fractions import Fraction

import numpy as np
import pytest

import gsanet
from gsanet import GsanetError, Options, Segmenter
from gsanet.segment.options import OptionChanges

pytestmark = pytest.mark.fake_networks


def test_live_results_equal_online_results(segmenter, tiny_frames, set_torch_threads):
    set_torch_threads(1)  # on some processors the number of threads changes the last bits
    expected = list(segmenter.stream(tiny_frames[:6], online=True))
    with segmenter.live(fps=Fraction(10)) as live:
        for index, (image, online_result) in enumerate(zip(tiny_frames, expected, strict=False)):
            result = live.step(image)
            assert (result.index, result.time) == (index, pytest.approx(index / 10))
            np.testing.assert_array_equal(result.image, image)
            np.testing.assert_array_equal(result.probability, online_result.probability)


def test_quality_best_works_online(tiny_runtime, tiny_frames):
    """A source that can be read only once uses flow in one direction."""
    segmenter = Segmenter(tiny_runtime, quality="best")
    masks = segmenter.segment(tiny_frames[:2], online=True)
    np.testing.assert_array_equal(segmenter.segment(iter(tiny_frames[:2])), masks)
    with segmenter.live() as live:
        np.testing.assert_array_equal(np.stack([live.step(frame).mask for frame in tiny_frames[:2]]), masks)


def test_live_step_with_a_time_and_a_reused_buffer(segmenter, tiny_frames):
    live = segmenter.live()
    buffer = tiny_frames[0].copy()
    first = live.step(buffer, 0.0)
    buffer[:] = 0
    np.testing.assert_array_equal(first.image, tiny_frames[0])
    assert live.step(tiny_frames[1], 2.5).time == 2.5
    with pytest.raises(GsanetError, match=r"frame 2 has time 1 s, the previous one 2\.5 s"):
        live.step(tiny_frames[2], 1.0)


def test_live_step_refuses_wrong_frames(segmenter, tiny_frames):
    live = segmenter.live()
    with pytest.raises(GsanetError, match="frame 0 must be a uint8 RGB array"):
        live.step(tiny_frames[0].astype(np.float32))
    live.step(tiny_frames[0])
    with pytest.raises(GsanetError, match="frame 1 is 48x64, the frames before it 96x64"):
        live.step(np.ascontiguousarray(tiny_frames[1][:, :48]))
    live.close()
    with pytest.raises(GsanetError, match="this live session is closed"):
        live.step(tiny_frames[2])


def test_live_session_closed_before_its_first_frame(segmenter, tiny_frames):
    with segmenter.live() as live:
        pass
    with pytest.raises(GsanetError, match="this live session is closed"):
        live.step(tiny_frames[0])


def test_repr_of_a_result_is_one_line(segmenter, tiny_frames):
    with segmenter.live() as live:
        text = repr(live.step(tiny_frames[0]))
    assert text.startswith("FrameResult(index=0, time=0.0, name='00000', size=(64, 96)") and "array" not in text


def test_name_instead_of_a_model():
    with pytest.raises(GsanetError, match=r"Segmenter\.from_pretrained\('lite'\) loads its weights"):
        Segmenter("lite")


def test_closed_stream_ends(segmenter, tiny_frames):
    stream = segmenter.stream(tiny_frames)
    assert next(stream).index == 0
    stream.close()
    assert next(stream, None) is None


def test_options_object_or_single_options(tiny_runtime):
    assert Segmenter(tiny_runtime, flow="none").options == Segmenter(tiny_runtime).options.change({"flow": "none"})
    assert Segmenter(tiny_runtime, Options(flow="none"), flip=True).options == Options(flow="none", flip=True)
    with pytest.raises(GsanetError, match="options or a quality, not both"):
        Segmenter(tiny_runtime, Options(), quality="fast")
    with pytest.raises(GsanetError, match="options or a quality, not both"):  # before the weights are opened
        Segmenter.from_pretrained("gone.safetensors", Options(), quality="fast")
    assert list(OptionChanges.__annotations__) == [field.name for field in fields(Options)]


def test_segmenter_refuses_to_work_after_a_fork(segmenter, tiny_frames, monkeypatch):
    monkeypatch.setattr(os, "getpid", lambda: -1)
    for use in (segmenter.stream, segmenter.segment):
        with pytest.raises(GsanetError, match=r"belongs to another process.*spawn"):
            use(tiny_frames)
    with pytest.raises(GsanetError, match="belongs to another process"):
        segmenter.live()


@pytest.mark.process
def test_onnx_segmenter_cannot_be_pickled():
    segmenter = Segmenter.from_pretrained(runtime="onnx")
    with pytest.raises(GsanetError, match=r"cannot be sent to another process: make one in each"):
        pickle.dumps(segmenter.segment)  # as ProcessPoolExecutor.map does


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs os.fork")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.process
def test_onnx_segmenter_works_after_a_fork(tiny_frames):
    """Works even if a thread is still opening the ONNX Runtime session, because a fork does not copy threads."""
    segmenter = Segmenter.from_pretrained(runtime="onnx", flow="none", size=64)
    context = multiprocessing.get_context("fork")
    receiver, sender = context.Pipe()
    child = context.Process(target=lambda: sender.send(segmenter.segment(tiny_frames[:2])), daemon=True)
    child.start()
    try:
        assert receiver.poll(60), "the forked process hangs"
        np.testing.assert_array_equal(receiver.recv(), segmenter.segment(tiny_frames[:2]))
    finally:
        child.kill()


def test_segment_to_folder(segmenter, short_clip, tmp_path):
    folder = gsanet.segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save=("masks", "rle"))
    assert folder == tmp_path / short_clip.stem
    assert len(list((folder / "masks").iterdir())) == 4 and len((folder / "rle.jsonl").read_text().splitlines()) == 4
    assert json.loads((folder / "summary.json").read_text())["runtime"] == "torch"
    with pytest.raises(GsanetError, match="exists already"):
        gsanet.segment_to_folder(short_clip, tmp_path, segmenter=segmenter)
    assert (
        gsanet.segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save=["masks"], existing="resume") == folder
    )
    with pytest.raises(GsanetError, match="cannot save mask"):
        gsanet.segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save=("mask",))


def test_composite_on_a_background(segmenter, short_clip, tmp_path):
    green, save = "#00ff00", ["composite"]
    folder = gsanet.segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save=save, background=green)
    assert json.loads((folder / "summary.json").read_text())["background"] == green
    first = next(iter(gsanet.open_clip(folder / "composite.mp4"))).image
    assert first.shape == (64, 96, 3) and (first[..., 1].astype(int) - first[..., 0] > 100).any()
    with pytest.raises(GsanetError, match="background #00ff00 there, blur now"):
        gsanet.segment_to_folder(
            short_clip, tmp_path, segmenter=segmenter, save=save, background="blur", existing="resume"
        )
    with pytest.raises(GsanetError, match="a background is a color"):
        gsanet.segment_to_folder(short_clip, tmp_path / "other", segmenter=segmenter, background="nowhere.png")
