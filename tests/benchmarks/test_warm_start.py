"""Starting weights for frozen encoders. The encoders have random weights."""

from dataclasses import replace

import pytest
import torch

from benchmarks.paper import warm_start
from gsanet import GsanetError
from gsanet.model import GSANet
from gsanet.model.layers import conv_bn
from gsanet.weights.checkpoint import save_model
from gsanet.weights.header import read_header
from tiny import TINY
from worlds import load_recipe, make_world

FROZEN = replace(TINY, frozen_encoders=("dinov2-small",))


@pytest.mark.parametrize("is_training", [False, True])
def test_a_fitted_projection_repeats_an_affine_map(is_training):
    generator = torch.Generator().manual_seed(0)
    inputs = torch.randn(500, 6, generator=generator) + 2
    targets = inputs @ torch.randn(6, 3, generator=generator) - 5
    warm_start.fit_projection(projection := conv_bn(6, 3, kernel=1), inputs, targets)
    outputs = projection.train(is_training)(inputs[:, :, None, None]).flatten(1)
    assert torch.allclose(outputs, targets, atol=0.05 * float(targets.std(0).max()))


@torch.no_grad()
def test_the_new_model_repeats_the_features_of_the_trained_one(tiny_model, monkeypatch):
    """Two images have fewer patches than the encoder has channels, so a fit with little penalty is nearly exact."""
    monkeypatch.setattr(warm_start, "RIDGE", 1e-5)
    torch.manual_seed(0)
    images, model = torch.randint(256, (2, 3, 64, 96), dtype=torch.uint8), GSANet(FROZEN)
    warm_start.warm_start(model, tiny_model, [images])
    streams = [network.encode(*[network.normalize(images)] * 2) for network in (model, tiny_model)]
    (rgb, flow), (trained_rgb, trained_flow) = streams
    assert all(map(torch.equal, rgb[:2] + flow, trained_rgb[:2] + trained_flow))
    for feature, expected in zip(rgb[2:], trained_rgb[2:], strict=True):
        assert (feature - expected).norm() < 0.05 * expected.norm()


def test_another_structure_is_refused(tiny_model):
    with pytest.raises(GsanetError, match=r"does not fit the recipe in dilations$"):
        warm_start.warm_start(GSANet(replace(FROZEN, dilations=(1, 2, 3), size=128)), tiny_model, [])


def test_the_file_has_the_model_of_the_recipe(tmp_path, monkeypatch):
    monkeypatch.setattr(warm_start, "load_frozen_encoders", lambda model: None)
    world = make_world(tmp_path)
    save_model(GSANet(load_recipe(world).model), trained := tmp_path / "trained.safetensors")
    recipe, out = world / "tiny.toml", tmp_path / "runs" / "start.safetensors"
    with pytest.raises(GsanetError, match="has no frozen encoder"):
        warm_start.write_start(world, str(recipe), str(trained), out, steps=1)
    recipe.write_text(recipe.read_text().replace("[model]", '[model]\nfrozen_encoders = ["dinov2-small"]'))
    warm_start.write_start(world, str(recipe), str(trained), out, steps=1)
    assert read_header(out)[1] == load_recipe(world).model
