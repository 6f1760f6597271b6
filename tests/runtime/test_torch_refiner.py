"""The network that corrects masks, in PyTorch and in ONNX Runtime."""

import logging
from pathlib import Path

import numpy as np
import pytest
import torch

import gsanet
from gsanet import open_clip
from gsanet.model_files.models import TrackerFiles
from gsanet.model_files.protobuf import parse_model, read_metadata
from gsanet.runtime import torch_refiner
from gsanet.runtime.devices import Devices
from gsanet.runtime.onnx.metadata import REFINER_KEY
from gsanet.runtime.torch_refiner import TorchSession, open_refiner
from gsanet.segment.networks import load as refinement
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.segment.networks.tracker import FULL_FRAME, Click, FrameFeatures
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import iou_at_least
from real_networks import LITE

ASSETS = Path(gsanet.__file__).parent / "assets"

FILE = LITE.tracker.decoder


@pytest.fixture
def on_gpu(monkeypatch):
    """Opens the packaged network as on a GPU, but computes on the CPU."""
    monkeypatch.setattr(torch_refiner, "open_refiner", lambda file, device: open_refiner(file, "cpu"))
    return lambda device: load_tracker.__wrapped__(LITE.tracker, Devices(torch=device))


@pytest.mark.process
@pytest.mark.parametrize("in_float32", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_masks_are_those_of_onnx_runtime(on_gpu, monkeypatch, in_float32):
    """With a coarse mask, then with clicks, then from the memory alone."""
    if in_float32:
        monkeypatch.setattr(refinement, "multiply_in_int8", lambda content: content)
    clip, truth = open_clip(ASSETS / "bunny.mp4", start=1.2, end=1.4), open_clip(ASSETS / "bunny-masks.mp4", end=0.2)
    first, *_, last = (frame.image for frame in clip)
    mask = next(iter(truth)).image[..., 0] / np.float32(255)
    shifted = np.roll(mask, 12, axis=1)
    y, x = np.argwhere(mask > 0.5).mean(0)
    unknown = np.full_like(mask, 0.5)
    results = []
    for device in ("cpu", "mps"):
        network = on_gpu(device)
        assert isinstance(network, DinoTracker)
        assert isinstance(network._decoder, TorchSession) == (device == "mps")
        crop = network.encode(first, FULL_FRAME)
        memory = [network.remember(crop, crop.take(mask))]
        results.append(
            [
                FrameFeatures(network, first).refine(shifted),
                FrameFeatures(network, first).refine(unknown, [Click(x, y), Click(2, 2, on_object=False)]),
                network.segment(network.encode(last, FULL_FRAME), crop.take(unknown), memory=memory),
            ]
        )
    for expected, result in zip(*results, strict=True):
        assert (expected > 0.5).sum() > 1000
        assert iou_at_least(expected > 0.5, result > 0.5, 0.99)
        if in_float32:
            np.testing.assert_allclose(result, expected, atol=0.02)


def test_patches_that_share_a_token_have_the_same_features():
    encoder = open_refiner(LITE.tracker, "cpu")[1]._module
    rgb = np.random.default_rng(0).integers(0, 256, (1, 28, 84, 3), np.uint8)
    image = torch_refiner.normalize(torch.from_numpy(rgb).permute(0, 3, 1, 2), encoder.model.config)
    single = single_patches((28, 84))
    torch.testing.assert_close(encoder.model.encode(image, torch.from_numpy(single)), encoder.model.encode(image))
    shared = np.concatenate([single[[0, 1, 2, 3, 6, 7, 8, 9]], [[4, 5, 10, 11]]])
    features = encoder.model.encode(image, torch.from_numpy(shared))[0]
    assert (features[[5, 10, 11]] == features[4]).all() and not (features[3] == features[4]).any()


@pytest.mark.process
def test_an_operation_that_the_gpu_lacks_leads_to_the_cpu(on_gpu, monkeypatch, caplog):
    def fail(*arguments):
        raise NotImplementedError("aten::example is not implemented for the MPS device\nmore lines")

    monkeypatch.setattr(TorchSession, "run", fail)
    with caplog.at_level(logging.WARNING):
        network = on_gpu("mps")
    assert isinstance(network, DinoTracker) and not isinstance(network._decoder, TorchSession)
    (message,) = caplog.messages
    assert "aten::example" in message and "tracker in ONNX Runtime" in message and "\n" not in message


def test_files_of_earlier_releases_need_a_new_export(tmp_path):
    model = parse_model(FILE.read_bytes())
    assert REFINER_KEY in read_metadata(FILE.read_bytes())
    del model.metadata_props[:]
    old = tmp_path / "old.onnx"
    old.write_bytes(model.SerializeToString())
    with pytest.raises(GsanetError, match="export it again"):
        open_refiner(TrackerFiles(old), "cpu")
