"""The exported graph gives the results of the PyTorch model at any size."""

import json
import logging
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch

from gsanet.model.network import GSANet
from gsanet.model_files.protobuf import read_metadata
from gsanet.runtime.onnx import export, trace
from gsanet.runtime.onnx.export import export_onnx
from gsanet.runtime.onnx.metadata import OnnxMetadata
from gsanet.runtime.onnx.session import OnnxReferences, OnnxSession
from gsanet.runtime.onnx.trace import arrays_of
from gsanet.runtime.onnx.weights import fingerprint
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from tiny import TINY, moving_square

onnx = pytest.importorskip("onnx", reason="the extra onnx is not installed")
pytest.importorskip("onnxruntime", reason="the extra onnx is not installed")

TOLERANCE = 1e-4
"""Largest difference of a probability or slot map. Measured: 3e-6. A wrong neighbor or cluster changes more."""


def min_iou(first, second):
    """Smallest IoU between the masks of two clips. Two empty masks have an IoU of 1."""
    union = (first | second).sum((1, 2))
    return float(np.where(union, (first & second).sum((1, 2)) / np.maximum(union, 1), 1.0).min())


def torch_outputs(model, images, flows):
    """Runs the model on the first image with the others as references. A single image is its own reference."""
    rgb, flow = (model.normalize(torch.from_numpy(p).permute(0, 3, 1, 2)) for p in (images, flows))
    first = 1 if len(images) > 1 else 0
    with torch.no_grad():
        references = model.encode_references(rgb[None, first:], flow[None, first:])
        output = model(rgb[:1], flow[:1], references)
    return references, {"probability": output.logits.sigmoid()} | output.slot_maps() | output.iteration_maps()


@pytest.mark.parametrize(("size", "count"), [((64, 96), 0), ((64, 64), 1), ((128, 64), 3), ((160, 224), 3)])
def test_outputs_equal_those_of_torch(exported_session, tiny_model, size, count):
    network = exported_session
    images = moving_square(count + 1, *size, seed=count)
    flows = 255 - images
    expected_features, expected = torch_outputs(tiny_model, images, flows)
    features = network.references(images[1:], flows[1:]) if count else None
    if features is not None:
        assert features[0].shape == (1, count, 8, 8)
        np.testing.assert_allclose(features[0], expected_features.rgb, rtol=1e-4, atol=TOLERANCE)
        np.testing.assert_allclose(features[1], expected_features.flow, rtol=1e-4, atol=TOLERANCE)
    actual = network.step(images[0], flows[0], features)
    assert list(actual) == list(expected)
    for name, value in expected.items():
        np.testing.assert_allclose(actual[name], value[0, 0], atol=TOLERANCE, err_msg=name)
    assert actual["probability"].std() > 0.01


def test_graph_with_other_weights(tiny_graph):
    torch.manual_seed(1)
    other = GSANet(replace(TINY, references=1, size=64)).eval()
    images = moving_square(1, 64, 96)
    _, expected = torch_outputs(other, images, 255 - images)
    actual = OnnxSession(tiny_graph, arrays_of(other)).step(images[0], 255 - images[0], slots=False)
    assert list(actual) == ["probability"]
    np.testing.assert_allclose(actual["probability"], expected["probability"][0, 0], atol=TOLERANCE)


def test_exported_file_has_metadata_but_no_local_paths(exported, tiny_model):
    model = onnx.load(exported)
    onnx.checker.check_model(model, full_check=True)
    (entry,) = model.metadata_props
    info = json.loads(entry.value)
    assert entry.key == "gsanet" and info["format"] == "gsanet-onnx-2" and info["weights"] is None
    assert (info["references"], info["model"], info["licence"]) == (3, "tiny", "CC0")
    assert info["mean"] == list(tiny_model.config.mean)
    assert str(Path(export.__file__).parents[3]).encode() not in exported.read_bytes()
    sides = [
        [side.dim_param or side.dim_value for side in item.type.tensor_type.shape.dim] for item in model.graph.input
    ]
    assert sides == [[1, "height", "width", 3]] * 2 + [[1, "references", 8, 8]] * 2
    types = {tensor.data_type for tensor in model.graph.initializer}
    assert onnx.TensorProto.DOUBLE not in types
    # Batch norms are folded, and padding does not depend on the size.
    assert not {"BatchNormalization", "Identity", "If", "Loop"} & {node.op_type for node in model.graph.node}


def test_graph_without_weights_is_refused(tiny_graph, tmp_path):
    file = tmp_path / "tiny.graph.onnx"
    file.write_bytes(tiny_graph)
    with pytest.raises(GsanetError, match=r"tiny.graph.onnx is a graph without weights"):
        OnnxSession.open(file)
    plan = json.loads(read_metadata(tiny_graph)["gsanet"])["weights"]
    assert "decoder.heads.0.weight" in plan["taken"] and "rgb.fusion.0.shortcut.0" in plan["folded"]


@pytest.mark.parametrize("options", [{"flip": True}, {"online": True}])
@pytest.mark.fake_networks
def test_masks_equal_those_of_torch(exported, tiny_model, tiny_frames, options):
    tiny_frames = tiny_frames[:6]
    options = {"quality": "fast", **options}
    torch_masks = Segmenter(tiny_model, precision="float32", **options).segment(tiny_frames)
    segmenter = Segmenter.from_pretrained(exported, **options)
    assert (segmenter.runtime.name, segmenter.runtime.precision) == ("onnx", "float32")
    masks = segmenter.segment(tiny_frames)
    assert 0.05 < masks.mean() < 0.95
    assert min_iou(torch_masks, masks) >= 0.995


@pytest.mark.fake_networks
def test_slot_maps_equal_those_of_torch(exported, tiny_model, tiny_frames):
    segmenters = [Segmenter(tiny_model, precision="float32"), Segmenter(OnnxSession.open(exported))]
    first, second = (list(segmenter.stream(tiny_frames[:2], slots=True)) for segmenter in segmenters)
    assert len(second) == 2 and sorted(first[0].slots) == sorted(second[0].slots)
    for name, values in second[1].slots.items():
        np.testing.assert_allclose(values, first[1].slots[name], atol=TOLERANCE, err_msg=name)


@pytest.mark.fake_networks
def test_traced_graph_is_cached(tiny_weights, tiny_graph, tiny_frames, tmp_path, monkeypatch, caplog):
    monkeypatch.setenv("GSANET_CACHE", str(tmp_path))
    traced = []
    monkeypatch.setattr(trace, "trace_graph", lambda model: traced.append(model) or tiny_graph)
    for frames in (tiny_frames[:2], tiny_frames[:2, :, :64]):  # one graph works for all sizes
        segmenter = Segmenter.from_pretrained(tiny_weights, runtime="onnx")
        assert segmenter.segment(frames).shape == frames.shape[:3]
    assert len(traced) == 1
    lines = [record.message for record in caplog.records if record.levelno == logging.WARNING]
    assert len(lines) == 1 and lines[0].startswith("exporting tiny.safetensors to ONNX into")
    (file,) = (tmp_path / "onnx").iterdir()
    assert file.suffix == ".onnx"


def test_graph_with_other_results_is_refused(tiny_model, tiny_graph, tmp_path, monkeypatch):
    """The exporter swaps the two streams."""

    def trace_swapped(graph, checkpoint):
        model = onnx.load_from_string(tiny_graph)
        swap = {"rgb": "flow", "flow": "rgb"}
        for node in model.graph.node:
            node.input[:] = [swap.get(name, name) for name in node.input]
        info = OnnxMetadata.from_json(read_metadata(tiny_graph)["gsanet"])
        return model.SerializeToString(), info.plan

    monkeypatch.setattr(trace, "trace", trace_swapped)
    with pytest.raises(GsanetError, match=r"gives other results than PyTorch .*no file was written"):
        export_onnx(tiny_model, tmp_path / "out" / "tiny.onnx")
    assert not (tmp_path / "out").exists()


def test_session_in_several_threads(exported_session):
    from concurrent.futures import ThreadPoolExecutor

    network = exported_session
    images = moving_square(4, 64, 96)
    features = OnnxReferences.join([network.references(images[:2], 255 - images[:2])] * 2)
    expected = [network.step(item, 255 - item, features)["probability"] for item in images]
    with ThreadPoolExecutor(2) as pool:
        actual = list(pool.map(lambda item: network.step(item, 255 - item, features)["probability"], images))
    np.testing.assert_array_equal(expected, actual)


def test_quantized_graph(tiny_graph, tiny_model):
    from train_networks.quantize import quantize

    tensors = arrays_of(tiny_model)
    images = moving_square(12, 64, 96)
    quantized = quantize(tiny_graph, tensors, ((item, 255 - item) for item in images))
    info = OnnxMetadata.from_json(read_metadata(quantized)["gsanet"])
    assert (info.precision, info.calibrated) == ("int8", fingerprint(tensors))
    assert len(quantized) < 2 * len(tiny_graph)
    kinds = {node.op_type for node in onnx.load_from_string(quantized).graph.node}
    assert {"QuantizeLinear", "DequantizeLinear"} <= kinds
    networks = [OnnxSession(graph, tensors) for graph in (tiny_graph, quantized)]
    actual = [[n.step(item, 255 - item)["probability"] for item in images[::4]] for n in networks]
    # Errors are large, because a tiny network averages them over few channels.
    assert 1e-4 < np.abs(np.subtract(*actual)).mean() < 0.1


def test_fingerprint_depends_on_the_weights_only(tiny_model):
    tensors = arrays_of(tiny_model)
    halves = {name: tensor.astype(np.float16) for name, tensor in reversed(tensors.items())}
    assert fingerprint(halves) == fingerprint(tensors)
    assert fingerprint({**tensors, "decoder.heads.0.bias": np.ones(1, np.float32)}) != fingerprint(tensors)
