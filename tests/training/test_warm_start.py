"""A model with the packaged DINOv2 starts from one without frozen encoders."""

from copy import deepcopy
from dataclasses import replace
from unittest.mock import MagicMock

import pytest
import torch
from safetensors.torch import load_file

from gsanet import GsanetError
from gsanet.model.layers import conv_bn
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import save_model
from gsanet.model_files.transfer import init_from_checkpoint
from gsanet.training import warm_start
from gsanet.training.train_stage import train
from tiny import TINY
from worlds import load_recipe

FROZEN = replace(TINY, frozen_encoders=("dinov2-packaged",))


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
    tiny_model = deepcopy(tiny_model).to(memory_format=torch.contiguous_format)  # a runtime may have changed it
    torch.manual_seed(0)
    images, model = torch.randint(256, (2, 3, 64, 96), dtype=torch.uint8), GSANet(FROZEN)
    monkeypatch.setattr(warm_start, "IMAGES", 2)
    monkeypatch.setattr(warm_start, "fixed_sample", lambda stage, number, size: number)
    init_from_checkpoint(model, tiny_model)
    warm_start.warm_start(model, tiny_model, MagicMock(dataset=[MagicMock(rgb=image) for image in images.split(1)]))
    streams = [network.encode(*[network.normalize(images)] * 2) for network in (model, tiny_model)]
    (rgb, flow), (trained_rgb, trained_flow) = streams
    assert all(map(torch.equal, rgb[:2] + flow, trained_rgb[:2] + trained_flow, strict=True))
    for feature, expected in zip(rgb[2:4], trained_rgb[2:], strict=True):
        assert (feature - expected).norm() < 0.05 * expected.norm()


def test_another_structure_is_refused(tiny_model):
    with pytest.raises(GsanetError, match=r"was made with other settings.* 'model.dilations=\[6, 12, 18\]'$"):
        init_from_checkpoint(GSANet(replace(FROZEN, dilations=(1, 2, 3))), tiny_model)


def test_runs_with_other_seeds_start_alike_and_keep_their_cached_layers(world, tmp_path, monkeypatch):
    monkeypatch.setattr(warm_start, "IMAGES", 2)
    save_model(GSANet(load_recipe(world).model), start := tmp_path / "start.safetensors", dtype=torch.float16)
    changes = (
        'model.frozen_encoders=["dinov2-packaged"]',
        "model.vote=true",
        "train.cached_samples=2",
        'train.cached_layers=["rgb.fusion.0", "flow.fusion.0", "stream_fusion.0"]',
    )

    def run(seed, steps):
        recipe = load_recipe(world, *changes, f"seed={seed}", f"train.steps={steps}")
        best = train(recipe, tmp_path / f"{seed}-{steps}", pretrained=start, quiet=True)
        return load_file(best.with_name("last.safetensors"))

    first, second, trained = run(0, 0), run(1, 0), run(0, 2)
    fitted = "rgb.adapters.0.projections.1.0.weight"
    assert torch.equal(first[fitted], second[fitted]) and not torch.equal(first[fitted], trained[fitted])
    before = load_file(start)
    changed = {name for name in trained.keys() & before.keys() if not torch.equal(trained[name], before[name])}
    assert any(name.startswith("stream_fusion.1") for name in changed)
    assert not any("backbone" in name or "fusion.0" in name for name in changed)
