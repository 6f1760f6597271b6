"""The propagation network in training and as an exported file."""

from pathlib import Path

import numpy as np
import pytest
import torch

from gsanet.runtime.onnx.metadata import part_file
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.inputs import Context
from gsanet.segment.propagation.memory import remember
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.weights.models import packaged_model
from train_networks.export import export_propagation, export_propagation_encoder, load_propagation
from train_networks.propagation.network import FrozenEncoder, Matcher, PropagationUNet
from train_networks.propagation.stage import pixel_importance
from train_networks.training_data import ResearchData


def assert_same_logits(network, file, frames):
    exported = PropagationNetwork(file)
    key, place = MaskedImage(frames[0], np.tri(64, 96, dtype=np.float32)), np.s_[16:64, 0:80]
    features, last = exported.encode(key.image[place]), key.probability[place].copy()
    memories = [remember(key, place, features)] * 2
    context = Context(key, CameraTracker(*key), key, memories)
    inputs = context.inputs(frames[1], key, place)
    arrays = (inputs.planes, last[None], *features, context.memory, inputs.positions)
    expected, _ = network.eval()(*(torch.from_numpy(array)[None] for array in arrays))
    assert expected.isfinite().all()
    np.testing.assert_allclose(
        exported.logits(inputs, last, features, context.memory), expected.detach()[0, 0], atol=1e-3
    )


@pytest.mark.process
def test_the_exported_network_computes_what_was_trained(tiny_frames, tmp_path):
    torch.manual_seed(0)
    network, file = PropagationUNet(), tmp_path / "propagation.onnx"
    export_propagation_encoder(FrozenEncoder(ResearchData(Path()).propagation_backbone()), part_file(file, "encoder"))
    export_propagation(network, file)
    assert_same_logits(network, file, tiny_frames)


def test_training_continues_from_the_bundled_file(tiny_frames):
    file = part_file(packaged_model("lite").tracker, "propagation")
    assert_same_logits(load_propagation(file), file, tiny_frames)


def test_training_finds_the_same_matches_as_inference():
    torch.manual_seed(0)
    levels = [torch.randn(2, channels, side, side) for channels, side in ((24, 8), (48, 4), (120, 2), (3, 8))]
    matcher, inputs = Matcher(), (levels, torch.randn(2, 2, 2, 192, 195), 32 * torch.rand(2, 2, 2, 192, 2))
    torch.testing.assert_close(matcher.train()(*inputs), matcher.eval()(*inputs), atol=1e-3, rtol=0)


def test_a_hole_counts_more_than_an_error_of_the_outline():
    truth = torch.zeros(3, 1, 16, 16)
    truth[1, ..., 8:] = truth[2] = 1
    empty, half, full = pixel_importance(truth)[:, 0]
    assert half[8].tolist() == [1] * 8 + [1, 2, 3, 4, 5, 5, 5, 5]
    assert (empty == 1).all() and (full == 5).all()
