"""The recipes of GSA-Net train for a few steps on tiny data."""

import csv
import math

import pytest
from safetensors.torch import load_file

from gsanet.training.config import load_config
from gsanet.training.pretrain import pretrain
from gsanet.training.train_stage import train

pytestmark = pytest.mark.process

QUICK = ("backbone_weights=none", "workers=0", "threads=1", "log_every=1", "precision=float32")


def assert_trained(folder, steps):
    with (folder / "metrics.csv").open() as lines:
        losses = [float(row[-1]) for row in csv.reader(lines) if row[-2].endswith("loss")]
    assert len(losses) == steps and all(0 < loss < math.inf for loss in losses)
    assert all(tensor.isfinite().all() for tensor in load_file(folder / "last.safetensors").values())


def test_first_network(world, tmp_path):
    short = ("steps=2", "batch=3", "sizes=[[64, 96]]", "validate_frames=1", "held_out=[]")
    changes = [f"{table}.{change}" for table in ("pretrain", "train") for change in short]
    changes += [*QUICK, f"data={world}", "model.backbone=test_efficientnet"]
    weights = pretrain(load_config("lite", changes), tmp_path / "pretrain", quiet=True)
    assert_trained(weights.parent, 2)
    for name in ("lite", "lite-closer"):
        weights = train(load_config(name, changes), tmp_path / name, pretrained=weights, quiet=True)
        assert_trained(weights.parent, 2)
