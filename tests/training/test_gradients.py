"""Every trained tensor gets a gradient."""

from copy import deepcopy

import pytest
import torch
from torch.optim.optimizer import register_optimizer_step_pre_hook

from gsanet.model.network import GSANet
from gsanet.training.parallel import prepare_norms
from gsanet.training.pretrain import pretrain
from gsanet.training.train_stage import train
from tiny import TINY
from worlds import load_recipe

OWN = ("train.references=own", "train.batch=2")
MODELS = {
    "shared references": (),
    "own references": OWN,
    "no slots": (*OWN, "model.slot_attention=false"),
    "standard slots": (*OWN, "model.slot_init=random", "model.knn_filter=false", "model.aggregation=standard"),
    "vote": (*OWN, "model.frozen_encoders=dinov2-packaged", "model.vote=true"),
}

in_both_precisions = pytest.mark.parametrize("precision", ["float32", "bfloat16"])


@pytest.fixture
def gradients():
    """The gradients that the optimizer gets."""
    found = []

    def record(optimizer, *_):
        found.extend(tensor.grad for group in optimizer.param_groups for tensor in group["params"])

    with register_optimizer_step_pre_hook(record):
        yield found


@in_both_precisions
def test_stage_one(world, tmp_path, gradients, precision):
    pretrain(load_recipe(world, f"precision={precision}", "pretrain.steps=1"), tmp_path / "run", quiet=True)
    assert len(gradients) > 50 and sum(gradient is None for gradient in gradients) == 0


@in_both_precisions
@pytest.mark.parametrize("changes", MODELS.values(), ids=MODELS)
def test_stage_two(world, tmp_path, gradients, precision, changes):
    recipe = load_recipe(world, f"precision={precision}", "train.steps=1", "train.validate_frames=1", *changes)
    train(recipe, tmp_path / "run", pretrained=None, quiet=True)
    assert len(gradients) > 50 and sum(gradient is None for gradient in gradients) == 0


@torch.no_grad()
def test_synchronized_batch_norms_compute_the_same_network(monkeypatch):
    model = GSANet(TINY).eval()
    monkeypatch.setattr(torch.distributed, "is_initialized", lambda: True)
    synchronized = prepare_norms(deepcopy(model), "synchronised").eval()
    assert not any(isinstance(module, torch.nn.BatchNorm2d) for module in synchronized.modules())
    assert list(synchronized.state_dict()) == list(model.state_dict())
    images = torch.randn(2, 3, 64, 96)
    assert all(map(torch.equal, synchronized.rgb(images), model.rgb(images), strict=True))
