"""The encoder of the tracker with products in 8 bits."""

import numpy as np
import pytest

from gsanet import open_clip, sample_clip
from gsanet.model_files.models import PACKAGED_ENCODER
from gsanet.model_files.protobuf import parse_model
from gsanet.runtime.onnx.int8_encoder import multiply_in_int8
from gsanet.runtime.onnx.providers import new_session
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.video.resize import resize

pytestmark = pytest.mark.process

SIZE = (112, 196)


@pytest.fixture(scope="module")
def encoder():
    return PACKAGED_ENCODER.read_bytes()


def features(content, threads=1):
    (frame,) = open_clip(sample_clip()).frames_at([60])
    inputs = {"rgb": resize(frame.image, SIZE)[None], "merged": single_patches(SIZE)}
    return new_session(content, "encoder", threads).run(None, inputs)[0][0]


def test_features_are_close_to_those_in_float32(encoder):
    exact, rounded = features(encoder), features(multiply_in_int8(encoder))
    cosines = (exact * rounded).sum(-1) / np.linalg.norm(exact, axis=-1) / np.linalg.norm(rounded, axis=-1)
    assert 0.99 < cosines.mean() < 0.99999


def test_features_do_not_depend_on_threads(encoder):
    converted = multiply_in_int8(encoder)
    np.testing.assert_array_equal(features(converted, threads=2), features(converted))


def test_no_sum_of_two_products_saturates_16_bits(encoder):
    graph = parse_model(multiply_in_int8(encoder)).graph
    names = {node.input[1] for node in graph.node if node.op_type == "DynamicQuantizeMatMul"}
    assert len(names) == 45
    for tensor in (tensor for tensor in graph.initializer if tensor.name in names):
        pairs = np.frombuffer(tensor.raw_data, np.int8).astype(int).reshape(-1, 2, tensor.dims[1])
        assert 255 * np.abs(pairs.sum(1)).max() < 2**15
