"""The packaged ONNX graph gives the results of the PyTorch model."""

import copy
import json
import subprocess
import sys
from importlib import resources
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.flow.color_wheel import flow_to_picture
from gsanet.flow.dis import DISFlow
from gsanet.model.config import variant
from gsanet.model_files.checkpoint import load_model, save_model
from gsanet.runtime.onnx.export import export_onnx
from gsanet.runtime.onnx.metadata import packaged_graph
from gsanet.runtime.onnx.session import OnnxSession
from gsanet.utils.errors import GsanetError

pytest.importorskip("onnxruntime", reason="onnxruntime is not installed")

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def weights():
    return Path(str(resources.files("gsanet") / "weights" / "lite.safetensors"))


@pytest.fixture(scope="module")
def model(weights):
    return load_model(weights)


@pytest.fixture(scope="module")
def frames():
    return np.stack([frame.image for frame in open_clip(sample_clip()).frames_at(range(0, 125, 40))])


def test_packaged_graph_of_a_configuration():
    assert packaged_graph(variant("lite")) is not None
    assert packaged_graph(variant("lite", references=1, size=320)) == packaged_graph(variant("lite"))
    assert packaged_graph(variant("lite", clusters=32)) is None


@pytest.mark.parametrize("size", [(256, 448), (128, 96)])
def test_results_equal_those_of_torch(weights, model, frames, size):
    network = OnnxSession.open(weights)
    assert network.config == model.config
    images = np.stack([cv2.resize(frame, size[::-1], interpolation=cv2.INTER_AREA) for frame in frames])
    flows = np.ascontiguousarray(images[..., ::-1])
    rgb, flow = (model.normalize(torch.from_numpy(p).permute(0, 3, 1, 2)) for p in (images, flows))
    features = network.references(images[1:], flows[1:])
    with torch.inference_mode():
        references = model.encode_references(rgb[None, 1:], flow[None, 1:])
        output = model(rgb[:1], flow[:1], references)
    maps = network.step(images[0], flows[0], features)
    actual, expected = maps.pop("probability"), output.logits.sigmoid()[0, 0].numpy()
    expected_maps = output.slot_maps() | output.iteration_maps()
    assert list(maps) == list(expected_maps)
    for name, values in maps.items():
        np.testing.assert_allclose(values, expected_maps[name][0, 0], atol=5e-3, err_msg=name)
    # Measured: 1e-7 and 2e-4. Near a tie, another pixel may become a neighbor.
    assert np.abs(actual - expected).mean() < 1e-5 and np.abs(actual - expected).max() < 5e-3
    assert expected.std() > 0.01


@pytest.mark.slow  # quicker: test_results_equal_those_of_torch, and test_masks_equal_those_of_torch of test_export.py
def test_masks_equal_those_of_torch(weights, frames, tmp_path):
    masks = [Segmenter.from_pretrained(precision="float32", runtime=name).segment(frames) for name in ("torch", "onnx")]
    assert 0.01 < masks[0].mean() < 0.9
    assert (masks[0] & masks[1]).sum() / (masks[0] | masks[1]).sum() >= 0.995
    # Exporting a packaged model needs no tracing.
    exported = export_onnx(load_model(weights), tmp_path / "lite.onnx")
    np.testing.assert_array_equal(Segmenter.from_pretrained(exported).segment(frames), masks[1])


def test_int8_results_are_near_float32(weights):
    float32_session, int8_session = (OnnxSession.open(weights, name) for name in ("float32", "int8"))
    # Unrealistic flow makes the network uncertain, and then int8 errors change the result more.
    indices = [index for first in (0, 80) for index in (first, first + 1)]
    clip = [frame.image for frame in open_clip(sample_clip()).frames_at(indices)]
    small = [cv2.resize(image, (448, 256), interpolation=cv2.INTER_AREA) for image in clip]
    images = np.stack(small[::2])
    dis = DISFlow("sharp")
    flow = np.stack(
        [flow_to_picture(dis(image, next_image)) for image, next_image in zip(small[::2], small[1::2], strict=True)]
    )
    actual = []
    for network in (float32_session, int8_session):
        features = network.references(images, flow)
        probabilities = [network.step(*inputs, features)["probability"] for inputs in zip(images, flow, strict=True)]
        actual.append(np.stack(probabilities))
    assert 0 < np.abs(actual[0] - actual[1]).mean() < 0.02
    assert list(int8_session.step(images[0], flow[0])) == list(float32_session.step(images[0], flow[0]))


def test_other_weights_have_no_int8_graph(model, tmp_path):
    other = copy.deepcopy(model)
    with torch.no_grad():
        other.decoder.heads[0].bias += 1
    save_model(other, tmp_path / "other.safetensors")
    OnnxSession.open(tmp_path / "other.safetensors")
    with pytest.raises(GsanetError, match=r"other.safetensors has no int8 graph in the package"):
        OnnxSession.open(tmp_path / "other.safetensors", "int8")


_WITHOUT_TORCH = """
import json, resource, sys

class Blocked:
    def find_spec(self, name, path=None, target=None):
        if name.split(".")[0] in ("torch", "torchvision", "timm", "onnx", "onnxscript"):
            raise ImportError(f"{name} must not be needed")

sys.meta_path.insert(0, Blocked())

import numpy as np
from pathlib import Path
from gsanet.runtime.onnx.session import OnnxSession

network = OnnxSession.open(Path(sys.argv[1]))
pictures = np.load(sys.argv[2])
maps = network.step(pictures[0], pictures[0], network.references(pictures[1:], pictures[1:]))
np.save(sys.argv[3], maps["probability"])
print(json.dumps({"references": network.config.references, "maps": list(maps)}))
"""


def test_packaged_model_without_torch(weights, model, frames, tmp_path):
    images = np.stack([cv2.resize(frame, (96, 64), interpolation=cv2.INTER_AREA) for frame in frames])
    np.save(tmp_path / "pictures.npy", images)
    command = [sys.executable, "-c", _WITHOUT_TORCH, weights, tmp_path / "pictures.npy", tmp_path / "probability.npy"]
    process = subprocess.run(command, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr
    output = json.loads(process.stdout)
    assert output["references"] == 3 and output["maps"][0] == "probability" and len(output["maps"]) == 1 + 22
    x = model.normalize(torch.from_numpy(images).permute(0, 3, 1, 2))
    with torch.inference_mode():
        expected = model(x[:1], x[:1], model.encode_references(x[None, 1:], x[None, 1:])).logits.sigmoid()[0, 0]
    np.testing.assert_allclose(np.load(tmp_path / "probability.npy"), expected, atol=1e-3)
