"""Ablation switches of Table 2 in the paper."""

import pytest
import torch
from torch import nn
from variant_case import SMALL, VariantCase, frames, references

from gsanet.model.config import variant
from gsanet.model.network import GSANet
from gsanet.training.losses import supervised_maps

TINY = {**SMALL, "backbone": "test_efficientnet", "detail_channels": 12}
"""A tiny backbone, because the switches affect only later layers. Stage 1 has fewer channels, as in lite."""
BASELINE = variant("lite", **TINY)


class TestRandomSlots(VariantCase):
    config = variant("lite", **TINY, slot_init="random")
    maps = 8  # no coarse maps

    def test_slots_are_random_only_in_training(self, model):
        slots = model.rgb_slots
        slots.train()
        first, second = slots._draw(3), slots._draw(3)
        assert first.shape == (3, 2, 16)
        assert not torch.equal(first, second)
        assert not torch.equal(first[0], first[1])
        spread = torch.stack([slots._draw(1) for _ in range(400)]).std(0)[0]
        torch.testing.assert_close(spread, slots.slot_log_std.exp().detach(), atol=0, rtol=0.25)
        slots.eval()
        assert torch.equal(slots._draw(2), slots.slot_mean.expand(2, -1, -1))


class TestNoKnn(VariantCase):
    config = variant("lite", **TINY, knn_filter=False)

    def test_equals_knn_with_all_neighbours(self, model):
        all_neighbours = GSANet(variant("lite", **{**TINY, "neighbours": TINY["clusters"]}))
        all_neighbours.load_state_dict(model.state_dict())
        torch.testing.assert_close(self.run(all_neighbours).logits, self.run(model).logits, atol=1e-4, rtol=1e-4)


class TestStandardSlotAttention(VariantCase):
    config = variant("lite", **TINY, aggregation="standard")


class TestNoSlotAttention(VariantCase):
    config = variant("lite", **TINY, slot_attention=False)
    maps = 4

    def test_references_are_not_used(self, model):
        assert references(model, 1, 3).rgb.shape == (1, 3, 0, 16)
        assert not [name for name, _ in model.named_parameters() if "slots" in name or "stage3" in name]


class TestThreeAblations(VariantCase):
    config = variant("lite", **TINY, slot_init="random", knn_filter=False, aggregation="standard")
    maps = 8


@pytest.mark.parametrize(
    "change",
    [{"slot_init": "random"}, {"knn_filter": False}, {"aggregation": "standard"}, {"slot_attention": False}],
    ids=str,
)
def test_each_switch_changes_slots_and_masks(change):
    torch.manual_seed(0)
    baseline = GSANet(BASELINE).eval()
    # With their small initial values, slots would have almost no effect.
    for name, parameter in baseline.named_parameters():
        if "_slots" in name or "stage3" in name:
            nn.init.normal_(parameter, std=0.5)
    changed = GSANet(variant("lite", **TINY, **change)).eval()
    changed.load_state_dict(baseline.state_dict(), strict=False)
    rgb, flow = frames(1, 64, 96, seed=1), frames(1, 64, 96, seed=2)
    with torch.inference_mode():
        before = baseline(rgb, flow, references(baseline, 1, 2))
        after = changed(rgb, flow, references(changed, 1, 2))
    # The mask of the last stage does not depend on slots.
    torch.testing.assert_close(after.masks[3], before.masks[3])
    for k in range(3):
        difference = (after.masks[k] - before.masks[k]).abs().max() / before.masks[k].abs().max()
        assert difference > 1e-4
    assert set(supervised_maps(after)) <= set(supervised_maps(before))
    for stream, state in after.slots.items():
        assert (state.refined - before.slots[stream].refined).abs().max() > 1e-2
