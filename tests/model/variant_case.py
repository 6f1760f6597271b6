"""Tests that every variant of the model must pass."""

import pytest
import torch
from torch import nn

from gsanet.model_files.checkpoint import load_model, save_model
from gsanet.training.losses import total_loss

SMALL = {"channels": 16, "clusters": 6, "neighbours": 3, "iterations": 2, "head_dim": 8, "size": 96}
"""Small sizes for the layers after the backbone."""


def frames(*shape, seed=0):
    """Normalized noise, (*shape,3,H,W) for shape = (..., H, W)."""
    generator = torch.Generator().manual_seed(seed)
    return torch.randn(*shape[:-2], 3, *shape[-2:], generator=generator)


def references(model, batch, count, size=(64, 96)):
    return model.encode_references(frames(batch, count, *size, seed=3), frames(batch, count, *size, seed=4))


class VariantCase:
    """Base class of the tests. Subclasses are named ``Test...`` and set ``config``, from which ``model`` is built."""

    maps = 10
    """Number of supervised maps."""

    def run(self, model, batch=1, size=(64, 96), count=2):
        model.eval()
        with torch.inference_mode():
            return model(frames(batch, *size, seed=1), frames(batch, *size, seed=2), references(model, batch, count))

    @pytest.mark.parametrize(("batch", "size"), [(1, (64, 96)), (3, (97, 131))])
    def test_shapes_at_any_size(self, model, batch, size):
        output = self.run(model, batch, size)
        quarter = (-(-size[0] // 4), -(-size[1] // 4))
        assert [tuple(m.shape) for m in output.masks] == [(batch, 1, *quarter)] * 4
        assert output.logits.shape == (batch, 1, *size)
        assert output.logits.isfinite().all()
        sixteenth = (-(-size[0] // 16), -(-size[1] // 16))
        slot_maps = output.slot_maps()
        assert len(slot_maps) == self.maps - 4
        for m in slot_maps.values():
            assert m.shape == (batch, 1, *sixteenth)
            assert m.min() >= -1e-6
            assert m.max() <= 1 + 1e-6

    @pytest.mark.parametrize("count", [1, 5])
    def test_any_number_of_references(self, model, count):
        assert self.run(model, count=count).logits.isfinite().all()

    def test_batch_equals_single_frames(self, model):
        model.eval()
        rgb, flow = frames(3, 64, 96, seed=1), frames(3, 64, 96, seed=2)
        with torch.inference_mode():
            shared = references(model, 1, 2)
            batched = model(rgb, flow, shared.expand(3)).logits
            single = torch.cat([model(rgb[i : i + 1], flow[i : i + 1], shared).logits for i in range(3)])
        torch.testing.assert_close(batched, single, atol=1e-4 * single.abs().max().item(), rtol=0)

    def test_every_parameter_has_a_gradient(self, model):
        # Residual branches of timm's ResNets start at zero, which blocks the gradients inside them.
        for name, parameter in model.named_parameters():
            if name.endswith("weight") and not parameter.any():
                nn.init.constant_(parameter, 0.1)
        model.train()
        model.zero_grad()
        output = model(frames(2, 64, 96, seed=1), frames(2, 64, 96, seed=2), references(model, 2, 2))
        target = torch.zeros(2, 1, 64, 96)
        target[:, :, 16:48, 24:72] = 1
        loss, parts = total_loss(output, target)
        loss.backward()
        assert len(parts) == self.maps + (model.edges is not None)
        for name, parameter in model.named_parameters():
            assert parameter.grad is not None, f"{name} has no gradient"
            assert parameter.grad.isfinite().all(), name
            if parameter.dim() > 1:
                assert parameter.grad.any(), f"{name} has a gradient of zero"
        model.zero_grad(set_to_none=True)

    def test_saved_model_loads_unchanged(self, model, tmp_path):
        save_model(model, tmp_path / "model.safetensors", info={"epochs": 3})
        loaded = load_model(tmp_path / "model.safetensors")
        assert loaded.config == model.config
        assert not loaded.training
        saved = model.state_dict()
        for name, tensor in loaded.state_dict().items():
            if not name.endswith("num_batches_tracked"):
                assert torch.equal(tensor, saved[name]), name
        assert torch.equal(self.run(loaded).logits, self.run(model).logits)

    def test_output_is_deterministic(self, model):
        first, second = self.run(model, 2), self.run(model, 2)
        assert all(torch.equal(a, b) for a, b in zip(first.masks, second.masks, strict=True))
        for name, m in first.slot_maps().items():
            assert torch.equal(m, second.slot_maps()[name])

    def test_groups_equal_explicit_references(self, model):
        model.eval()
        rgb, flow = frames(6, 64, 96, seed=1), frames(6, 64, 96, seed=2)
        with torch.inference_mode():
            grouped = model.forward_groups(rgb, flow, 3).logits
            reference_indices = torch.tensor([[1, 2], [2, 0], [0, 1], [4, 5], [5, 3], [3, 4]])
            explicit = model(rgb, flow, model.encode_references(rgb[reference_indices], flow[reference_indices])).logits
        torch.testing.assert_close(grouped, explicit, atol=1e-4 * explicit.abs().max().item(), rtol=0)
