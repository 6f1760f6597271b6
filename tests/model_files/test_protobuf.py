"""Reading and writing ONNX files without the onnx package."""

import numpy as np
import pytest
import torch

from gsanet.model.config import GSANetConfig
from gsanet.model_files.protobuf import read_metadata, with_weights
from gsanet.runtime.onnx.export_module import ExportModule
from gsanet.runtime.onnx.metadata import ModelCardInfo, OnnxMetadata, WeightMapping, same_network
from gsanet.runtime.onnx.trace import arrays_of
from gsanet.runtime.onnx.weights import initializers
from tiny import TINY


def test_files_agree_with_the_onnx_package():
    onnx = pytest.importorskip("onnx", reason="the extra onnx is not installed")
    value = [onnx.helper.make_tensor_value_info(name, onnx.TensorProto.FLOAT, [2, 300]) for name in ("x", "y")]
    nodes = [onnx.helper.make_node("Mul", ["x", "w"], ["z"]), onnx.helper.make_node("Add", ["z", "b"], ["y"])]
    initializer = onnx.numpy_helper.from_array(np.float32(3), "b")
    model = onnx.helper.make_model(onnx.helper.make_graph(nodes, "small", value[:1], value[1:], [initializer]))
    onnx.helper.set_model_props(model, {"gsanet": "é" * 200, "other": ""})
    data = model.SerializeToString()
    assert read_metadata(data) == {"gsanet": "é" * 200, "other": ""}

    weight = np.arange(600, dtype=np.float32).reshape(300, 2).T
    extended = with_weights(data, [("w", weight), ("scalar", np.float32(7))], {"new": "entry"})
    assert read_metadata(extended) == {"new": "entry"}
    loaded = onnx.load_from_string(extended)
    onnx.checker.check_model(loaded)
    actual = {tensor.name: onnx.numpy_helper.to_array(tensor) for tensor in loaded.graph.initializer}
    assert list(actual) == ["b", "w", "scalar"] and actual["scalar"].shape == ()
    np.testing.assert_array_equal(actual["w"], weight)
    loaded.graph.ClearField("initializer"), model.graph.ClearField("initializer")
    assert loaded.graph == model.graph


@pytest.mark.parametrize("data", [b"not a graph", b"\x3a\xff\x01short", b"\x80" * 20, b"\x0b"])
def test_other_files_are_refused(data):
    with pytest.raises(ValueError, match="it is not an ONNX file"):
        read_metadata(data)


def test_metadata_is_kept_in_json():
    for plan in (None, WeightMapping(("a", "b.T"), {"conv": ("norm", 1e-5)})):
        info = OnnxMetadata(TINY, plan, ModelCardInfo("tiny", "CC0"), {"gsanet": "1"})
        assert OnnxMetadata.from_json(info.to_json()) == info
    assert same_network(TINY, TINY) and not same_network(TINY, GSANetConfig())


def test_folded_weights_equal_those_of_the_exporter(tiny_model):
    graph = ExportModule(tiny_model)
    assert len(graph.folded) > 20
    tensors = arrays_of(tiny_model)
    folded = dict(initializers(WeightMapping(("decoder.heads.0.bias",), graph.folded), tensors))
    for conv in graph.folded:
        module = graph.model.get_submodule(conv)
        for kind in ("weight", "bias"):
            expected = module.get_parameter(kind).detach()
            np.testing.assert_allclose(folded[f"{conv}.{kind}"], expected, rtol=1e-5, atol=1e-6)
    assert folded["decoder.heads.0.bias"].dtype == np.float32
    transposed = dict(initializers(WeightMapping(("rgb_slots.attention.pool.project.weight.T",)), tensors))
    (value,) = transposed.values()
    np.testing.assert_array_equal(value, tensors["rgb_slots.attention.pool.project.weight"].T)


def test_export_does_not_change_the_model(tiny_model):
    before = {name: tensor.clone() for name, tensor in tiny_model.state_dict().items()}
    ExportModule(tiny_model)
    after = tiny_model.state_dict()
    assert list(before) == list(after) and all(torch.equal(before[name], after[name]) for name in before)
