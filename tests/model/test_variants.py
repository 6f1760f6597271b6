"""The four variants with their real backbones and small layers after them."""

from dataclasses import replace

import pytest
import torch
from variant_case import SMALL, VariantCase, frames, references

from gsanet.model.config import VARIANTS, GSANetConfig, variant
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.runtime.cost import model_cost

TINY = {**SMALL, "backbone": "test_efficientnet"}


class TestLite(VariantCase):
    config = variant("lite", **SMALL, detail_channels=8)


class TestLiteWithEqualWidths(VariantCase):
    """All stages have the same width, and the decoder runs at stride 4, as in the published variants."""

    config = variant("lite", **TINY, detail_channels=0)


class TestMitB0(VariantCase):
    config = variant("mit_b0", **SMALL)


@pytest.mark.slow
class TestMitB2(VariantCase):
    config = variant("mit_b2", **SMALL)


@pytest.mark.slow
class TestResNet101(VariantCase):
    config = variant("resnet101", **SMALL)


@pytest.mark.slow
def test_model_compiles_without_graph_breaks():
    """The eager backend runs the traced graph without a C++ compiler."""
    model = GSANet(variant("lite", **TINY, detail_channels=8)).eval()
    torch.compiler.reset()
    compiled = torch.compile(model, backend="eager", fullgraph=True)
    rgb, flow = frames(1, 64, 96, seed=1), frames(1, 64, 96, seed=2)
    with torch.no_grad():
        shared = references(model, 1, 2)
        expected = model(rgb, flow, shared)
        output = compiled(rgb, flow, shared)
    torch.compiler.reset()
    for expected_mask, mask in zip(expected.masks, output.masks, strict=True):
        torch.testing.assert_close(mask, expected_mask, atol=1e-3 * expected_mask.abs().max().item(), rtol=0)


def test_published_variants_have_the_published_sizes():
    for name in ("mit_b0", "mit_b2", "resnet101"):
        config = VARIANTS[name]
        assert config.backbone == name
        assert (config.size, config.square, config.references, config.channels) == (512, True, 4, 128)
        assert (config.slots, config.clusters, config.neighbours, config.iterations) == (2, 64, 16, 3)
    assert VARIANTS["mit_b2"] == GSANetConfig()


def test_variants_have_no_ablations():
    for config in VARIANTS.values():
        assert (config.slot_init, config.knn_filter, config.aggregation) == ("guided", True, "fat")
        assert (config.slot_attention, config.pooling, config.backbone_norm_eps) == (True, "mean", None)


def test_cost_of_the_lite_variant():
    cost = model_cost(variant("lite"))
    assert cost.parameters < 12e6
    assert (cost.height, cost.width) == (256, 448)
    assert cost.weight_bytes == 4 * cost.parameters
    # References pass only the encoders, so each costs less than a frame.
    assert 0 < cost.reference_flops / 3 < cost.frame_flops


def test_cost_grows_with_image_size_and_references():
    config = variant("lite", **TINY)
    cost = model_cost(config)
    assert cost.parameters == sum(p.numel() for p in GSANet(config).parameters())
    larger = model_cost(replace(config, size=192))
    assert (cost.height, cost.width) == (64, 96)
    assert (larger.height, larger.width) == (96, 192)
    # Convolutions are most of the cost. They grow with the area, here 3 times.
    assert 2.5 < larger.frame_flops / cost.frame_flops < 3.5
    assert model_cost(replace(config, references=6)).reference_flops == 2 * cost.reference_flops
    assert cost.flops_per_frame(10) == cost.frame_flops + cost.reference_flops / 10


def test_inputs_of_wrong_shape_are_errors():
    model = GSANet(variant("lite", **SMALL)).eval()
    with pytest.raises(ValueError, match=r"at least 64x64 pixels, got 63x96"):
        model.encode(torch.zeros(1, 3, 63, 96), torch.zeros(1, 3, 63, 96))
    with pytest.raises(ValueError, match=r"must both be \(B,3,H,W\)"):
        model.encode(torch.zeros(1, 3, 64, 96), torch.zeros(1, 2, 64, 96))


def test_normalize_uses_mean_and_std_of_the_backbone():
    model = SaliencyNet(variant("mit_b0", **SMALL))
    images = torch.zeros(2, 3, 64, 64, dtype=torch.uint8)
    images[1] = 255
    normalized = model.normalize(images)
    assert normalized.dtype == torch.float32
    for channel, (mean, std) in enumerate(zip(model.config.mean, model.config.std, strict=True)):
        torch.testing.assert_close(normalized[0, channel, 0, 0].item(), -mean / std, atol=1e-5, rtol=0)
        torch.testing.assert_close(normalized[1, channel, 0, 0].item(), (1 - mean) / std, atol=1e-5, rtol=0)


def test_pretraining_model_shapes_and_gradients():
    torch.manual_seed(0)
    model = SaliencyNet(variant("lite", **SMALL))
    output = model(torch.randn(2, 3, 97, 71))
    assert output.logits.shape == (2, 1, 97, 71)
    assert output.slot_maps() == {}
    (sum(m.square().mean() for m in output.masks) + output.logits.square().mean()).backward()
    assert all(p.grad is not None and p.grad.isfinite().all() for p in model.parameters())


@pytest.mark.parametrize("changes", [{"slot_init": "random"}, {"aggregation": "standard"}, {"slot_attention": False}])
def test_cost_of_ablated_models(changes):
    config = variant("lite", **TINY, **changes)
    assert model_cost(config).parameters == sum(p.numel() for p in GSANet(config).parameters())
