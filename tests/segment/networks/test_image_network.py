"""Photos segmented by a network for single images. The network of these tests returns the brightness."""

import numpy as np
import pytest
from bright import Bright, red_square

from gsanet import Segmenter
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.utils.errors import GsanetError
from gsanet.video.resize import resize

pytest.importorskip("onnx.helper")  # without the package, `onnx` is the folder tests/runtime/onnx
onnx = pytest.importorskip("onnx")


@pytest.fixture(scope="module")
def brightness(tmp_path_factory):
    """(1,3,64,96) -> 8 x mean over the channels: logits, if the input is centered."""
    helper, kind = onnx.helper, onnx.TensorProto.FLOAT
    axes = helper.make_tensor("axes", onnx.TensorProto.INT64, [1], [1])
    factor = helper.make_tensor("factor", kind, [], [8.0])
    nodes = [
        helper.make_node("ReduceMean", ["image", "axes"], ["mean"], keepdims=1),
        helper.make_node("Mul", ["mean", "factor"], ["logits"]),
    ]
    graph = helper.make_graph(
        nodes,
        "brightness",
        [helper.make_tensor_value_info("image", kind, [1, 3, 64, 96])],
        [helper.make_tensor_value_info("logits", kind, [1, 1, 64, 96])],
        [axes, factor],
    )
    file = tmp_path_factory.mktemp("networks") / "isnet-brightness.onnx"
    onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 18)], ir_version=10), file)
    return file


@pytest.mark.fake_networks
def test_option_refine(brightness, tiny_model, tiny_frames, tmp_path):
    results = list(Segmenter(tiny_model, refine=brightness).stream(tiny_frames[:2], images=False))
    assert len(results) == 2 and results[0].mask.shape == (64, 96)
    with pytest.raises(GsanetError, match="there is no "):
        Segmenter(tiny_model, refine=tmp_path / "missing.onnx")


@pytest.mark.fake_networks
def test_in_videos_its_mask_is_an_input_of_the_tracker(brightness, tiny_runtime):
    segmenter = Segmenter(tiny_runtime, refine_size=112)
    segmenter.runtime = Bright(segmenter.runtime)
    frames = red_square(3, 1)
    alone, with_file = (segmenter.segment(frames, refine=name) for name in ("lite", str(brightness)))
    assert alone.any() and (alone != with_file).any()


@pytest.mark.fake_networks
def test_single_images_get_the_mask_of_the_network(brightness, tiny_model, tiny_frames):
    """There is no motion that could tell which object is right."""
    result = next(Segmenter(tiny_model, refine=brightness, clean=False).stream(tiny_frames[:1]))
    np.testing.assert_array_equal(result.mask, resize(ImageNetwork(brightness)(tiny_frames[0]), (64, 96)) > 0.5)


def test_other_networks_are_refused(tmp_path):
    value = onnx.helper.make_tensor_value_info("x", onnx.TensorProto.FLOAT, [1])
    result = onnx.helper.make_tensor_value_info("y", onnx.TensorProto.FLOAT, [1])
    graph = onnx.helper.make_graph([onnx.helper.make_node("Identity", ["x"], ["y"])], "g", [value], [result])
    file = tmp_path / "other.onnx"
    onnx.save(onnx.helper.make_model(graph, opset_imports=[onnx.helper.make_opsetid("", 18)], ir_version=10), file)
    with pytest.raises(GsanetError, match="does not segment single images"):
        ImageNetwork(file)
