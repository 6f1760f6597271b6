"""Errors of exports and of ONNX models."""

from dataclasses import replace
from importlib import util
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.numpy import save_file

from gsanet.model.network import GSANet
from gsanet.model_files.packaged import find_weights
from gsanet.runtime.load import load_runtime
from gsanet.runtime.onnx import trace
from gsanet.runtime.onnx.export import export_onnx
from gsanet.runtime.onnx.metadata import INPUTS, PROBABILITY, OnnxMetadata, WeightMapping, packaged_graph
from gsanet.runtime.onnx.session import OnnxSession
from gsanet.runtime.onnx.weights import read_arrays
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from tiny import TINY

pytestmark = pytest.mark.fake_networks

onnx = pytest.importorskip("onnx", reason="the extra onnx is not installed")
pytest.importorskip("onnxruntime", reason="the extra onnx is not installed")


@pytest.fixture
def write_identity_graph():
    """Writes a graph that returns its input, with valid metadata."""
    source, result = INPUTS[0], PROBABILITY

    def write(file, metadata=None):
        value = [onnx.helper.make_tensor_value_info(name, onnx.TensorProto.FLOAT, [1]) for name in (source, result)]
        node = onnx.helper.make_node("Identity", [source], [result])
        graph = onnx.helper.make_graph([node], "small", value[:1], value[1:])
        model = onnx.helper.make_model(graph, opset_imports=[onnx.helper.make_opsetid("", 18)], ir_version=10)
        onnx.helper.set_model_props(model, {"gsanet": OnnxMetadata(TINY).to_json() if metadata is None else metadata})
        onnx.save(model, file)
        return file

    return write


def test_files_that_gsanet_did_not_write(write_identity_graph, tmp_path):
    write_identity_graph(tmp_path / "a.onnx", metadata="{}")
    (tmp_path / "b.onnx").write_bytes(b"not a graph")
    write_identity_graph(tmp_path / "c.onnx", metadata='{"format": "gsanet-onnx-9"}')
    for name, message in (
        ("a", r"a\.onnx: its format is None"),
        ("b", r"b\.onnx cannot be opened by ONNX Runtime"),
        ("c", r"format is 'gsanet-onnx-9', not 'gsanet-onnx-2'; it may need a newer gsanet"),
        ("gone", r"gone\.onnx cannot be read: No such file"),
    ):
        with pytest.raises(GsanetError, match=message) as caught:
            Segmenter.from_pretrained(tmp_path / f"{name}.onnx")
        assert "\n" not in str(caught.value)


def test_checkpoints_that_need_torch(tiny_weights, tmp_path):
    with pytest.raises(GsanetError, match=r"has another structure .*`gsanet export .*tiny.safetensors -o FOLDER`"):
        OnnxSession.open(tiny_weights)
    with pytest.raises(GsanetError, match="no such weights file"):
        OnnxSession.open(tmp_path / "gone.safetensors")
    (tmp_path / "text.safetensors").write_text("text")
    with pytest.raises(GsanetError, match="is not a safetensors file"):
        OnnxSession.open(tmp_path / "text.safetensors")
    save_file({"x": np.ones(1, np.float32)}, tmp_path / "x.safetensors")
    with pytest.raises(GsanetError, match="was not written by gsanet"):
        OnnxSession.open(tmp_path / "x.safetensors")


@pytest.mark.process
def test_checkpoint_without_one_tensor():
    with find_weights("lite") as file:
        config, tensors = read_arrays(file)
    graph = packaged_graph(config)
    assert graph is not None
    del tensors["decoder.narrow.bias"]
    with pytest.raises(GsanetError, match=r"mine does not fit its graph: it lacks decoder.narrow.bias"):
        OnnxSession(graph, tensors, name="mine")


def test_images_of_wrong_shapes(write_identity_graph, tmp_path):
    network = OnnxSession.open(write_identity_graph(tmp_path / "small.onnx"))
    for shapes in (((64, 100, 3),) * 2, ((32, 96, 3),) * 2, ((64, 96),) * 2, ((64, 96, 3), (96, 64, 3))):
        rgb, flow = (np.zeros(shape, np.uint8) for shape in shapes)
        with pytest.raises(GsanetError, match="of one size, with sides of at least 64 that are multiples of 32: got"):
            network.step(rgb, flow)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"runtime": "onnx", "device": "cuda"}, "only runs on the CPU: device 'cuda' needs the runtime torch"),
        ({"runtime": "onnx", "precision": "bfloat16"}, "computes in float32"),
        ({"runtime": "tensorrt"}, "unknown runtime 'tensorrt': choose one of auto, torch, onnx"),
    ],
)
def test_unsupported_arguments_of_the_runtime(arguments, message):
    with pytest.raises(GsanetError, match=message):
        Segmenter.from_pretrained("lite", **arguments)


def test_int8_needs_the_packaged_weights(write_identity_graph, tiny_weights, tmp_path):
    for model, message in (
        (write_identity_graph(tmp_path / "small.onnx"), r"small\.onnx computes in float32, not in int8"),
        (tiny_weights, r"tiny\.safetensors has no int8 graph in the package"),
    ):
        with pytest.raises(GsanetError, match=message):
            Segmenter.from_pretrained(model, runtime="onnx", precision="int8")


def test_exported_model_does_not_run_in_torch(write_identity_graph, tmp_path):
    file = write_identity_graph(tmp_path / "small.onnx")
    with pytest.raises(GsanetError, match=r"small.onnx is an exported model, which PyTorch cannot run"):
        Segmenter.from_pretrained(file, runtime="torch")


def hide_package(monkeypatch, package):
    find = util.find_spec
    monkeypatch.setattr(util, "find_spec", lambda name: None if name == package else find(name))


def test_tracing_needs_an_extra(tiny_model, monkeypatch):
    hide_package(monkeypatch, "onnxscript")
    with pytest.raises(
        GsanetError, match=r'exporting needs onnxscript.*run `.+ -m pip install .*"onnxscript>=[\d.]+"`'
    ):
        trace.trace_graph(tiny_model)


@pytest.mark.process
def test_errors_without_torch(tiny_weights, monkeypatch):
    hide_package(monkeypatch, "torch")
    assert load_runtime("lite").name == "onnx"
    for arguments, message in (
        (("lite", "torch"), r'the runtime torch need PyTorch: run `.+ -m pip install "torch>=.+"`'),
        ((tiny_weights,), r"tiny\.safetensors has another structure than the packaged models and needs PyTorch"),
        (("lite", "auto", "cuda"), "this device, .* need PyTorch: run"),
    ):
        with pytest.raises(GsanetError, match=message):
            load_runtime(*arguments)


def test_models_that_cannot_be_exported(tiny_model, tmp_path, monkeypatch):
    with pytest.raises(GsanetError, match="without slot attention"):
        export_onnx(GSANet(replace(TINY, slot_attention=False)), tmp_path / "out.onnx")

    def fail(*arguments, **options):
        raise RuntimeError("no such operator\nand a page of advice")

    monkeypatch.setattr(torch.onnx, "export", fail)
    with pytest.raises(GsanetError, match=r"cannot export this model \(RuntimeError: no such operator\)$"):
        export_onnx(tiny_model, tmp_path / "out.onnx")
    assert not list(tmp_path.iterdir())


def test_full_disk_leaves_no_export(write_identity_graph, tiny_model, tmp_path, monkeypatch):
    graph = write_identity_graph(tmp_path / "small.onnx", OnnxMetadata(TINY, WeightMapping(())).to_json()).read_bytes()
    monkeypatch.setattr(trace, "trace_graph", lambda model: graph)

    def write(file, data):
        with file.open("wb") as stream:
            stream.write(b"half")
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(Path, "write_bytes", write)
        with pytest.raises(GsanetError, match=r"cannot write .*tiny\.onnx: No space left on device"):
            export_onnx(tiny_model, tmp_path / "out" / "tiny.onnx")
    assert not list((tmp_path / "out").iterdir())
    (tmp_path / "file").write_text("in the way")
    with pytest.raises(GsanetError, match="cannot write"):
        export_onnx(tiny_model, tmp_path / "file" / "tiny.onnx")
