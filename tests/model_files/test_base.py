"""The packaged model ``base``."""

import json
import subprocess
import sys

import numpy as np
import pytest
from safetensors.numpy import load_file

from gsanet import GsanetError, Segmenter, open_clip, sample_clip
from gsanet.evaluation import region_similarity
from gsanet.model.config import VARIANTS
from gsanet.model_files import shared_tensors
from gsanet.model_files.models import packaged_model
from gsanet.runtime.onnx.export import export_weights
from gsanet.runtime.onnx.weights import read_arrays
from gsanet.segment.presets import evaluation_preset

pytestmark = pytest.mark.process

FILE = packaged_model("base").gsanet
SMALL = {"quality": "plain", "size": 256, "flow_size": 256}


@pytest.fixture(scope="module")
def frames():
    return np.stack([frame.image for frame in open_clip(sample_clip()).frames_at(range(30, 36, 2))])


@pytest.fixture(scope="module")
def segmenter():
    return Segmenter.from_pretrained("base", runtime="onnx", **SMALL)


def maps(segmenter, frames, **changes):
    return np.stack([result.low_res_probability for result in segmenter.stream(frames, **changes)])


def test_the_file_has_only_trained_tensors():
    config, tensors = read_arrays(FILE)
    own, lite = load_file(FILE), load_file(packaged_model("lite").gsanet)
    assert config == VARIANTS["base"] and FILE.stat().st_size < 5e6
    assert not any("backbone" in name or "frozen" in name for name in own)
    assert all(np.array_equal(tensors[name], lite[name]) for name in lite if name.startswith("flow.backbone"))


def test_it_finds_the_rabbit_and_gives_slot_maps(segmenter, frames):
    results = list(segmenter.stream(frames, slots=True))
    expected = Segmenter.from_pretrained().segment(frames)
    assert all(region_similarity(result.mask, mask) > 0.7 for result, mask in zip(results, expected, strict=True))
    assert [len(result.slots) for result in results] == [22] * 3


def test_it_runs_without_pytorch():
    code = f"""
import sys, gsanet
sys.modules["torch"] = None
frames = [frame.image for frame in gsanet.open_clip(gsanet.sample_clip()).frames_at([30, 31])]
print(gsanet.Segmenter.from_pretrained("base", **{json.dumps(SMALL)}).segment(frames).mean())
"""
    assert 0.03 < float(subprocess.run([sys.executable, "-c", code], capture_output=True, check=True).stdout) < 0.5


def test_online_results_depend_on_past_frames_only(segmenter, frames):
    assert np.array_equal(maps(segmenter, frames, online=True)[:2], maps(segmenter, frames[:2], online=True))
    assert not np.array_equal(maps(segmenter, frames)[0], maps(segmenter, frames[:2])[0])


def test_pytorch_gives_the_same_maps_and_the_vote_changes_them(segmenter, frames):
    from dataclasses import replace

    from gsanet.model_files.checkpoint import load_model

    model = load_model(FILE)
    expected = maps(segmenter, frames)
    assert np.abs(maps(Segmenter(model, precision="float32", **SMALL), frames) - expected).mean() < 1e-4
    model.config = replace(model.config, vote=False)
    assert np.abs(maps(Segmenter(model, precision="float32", **SMALL), frames) - expected).max() > 0.1


def test_the_exported_file_gives_the_same_maps(segmenter, frames, tmp_path):
    exported = Segmenter.from_pretrained(export_weights(FILE, tmp_path / "base.onnx"), **SMALL)
    assert np.array_equal(maps(exported, frames), maps(segmenter, frames))
    assert not exported.runtime.chooses_object


def test_it_keeps_its_encoder_and_its_vote_beside_the_detector(segmenter):
    base, free = Segmenter(segmenter.runtime).networks, Segmenter.from_pretrained("free", runtime="onnx").networks
    assert (base.shares_encoder, base.uses_references) == (False, True)
    assert (free.shares_encoder, free.uses_references) == (True, False)


def test_it_is_scored_alone():
    assert [evaluation_preset(VARIANTS["base"], name) for name in ("base", "free")] == ["plain", "balanced"]


def test_a_close_up_keeps_its_shoulders(segmenter, shared):
    """GSA-Net alone finds 15,900 of these pixels."""
    talker = next(iter(open_clip(shared / "cases" / "171_base_cuts_shoulders" / "talker.mp4")))
    (mask,) = Segmenter(segmenter.runtime).segment([talker.image])
    assert mask[-60:].sum() == pytest.approx(27_700, rel=0.02)


def test_its_flow_size_holds_unless_the_user_gives_one(segmenter):
    default = Segmenter(segmenter.runtime, quality="plain").options
    assert (default.flow_size, segmenter.options.flow_size) == (672, 256) and "flow_size" not in default.given


def test_without_the_file_of_lite_the_error_names_it(monkeypatch):
    monkeypatch.setattr(shared_tensors, "packaged_file", lambda name: None)
    with pytest.raises(GsanetError, match="needs the packaged weights 'lite', which this installation lacks"):
        read_arrays(FILE)


def test_the_script_writes_the_packaged_tensors_from_a_whole_file(tmp_path):
    import torch

    from gsanet.model_files.checkpoint import load_model, save_model
    from train_networks.package_gsanet import write_trained_tensors

    save_model(load_model(FILE), whole := tmp_path / "whole.safetensors", dtype=torch.float16)
    write_trained_tensors(whole, thin := tmp_path / "thin.safetensors")
    assert load_file(thin).keys() == load_file(FILE).keys() < load_file(whole).keys()
    assert read_arrays(thin)[1].keys() == read_arrays(whole)[1].keys()
