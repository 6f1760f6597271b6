"""Training runs of earlier releases resume with their weights, optimizer state and step."""

from __future__ import annotations

import csv
import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any

import pytest
import torch
from make_runs import RECIPE, STEPS, make_data, register_backbone

from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import load_any
from gsanet.training import loop
from gsanet.training.config import TrainingConfig, load_config
from gsanet.training.pretrain import pretrain
from gsanet.training.run_folder import list_runs
from gsanet.training.train_stage import train

RELEASED = Path(__file__).parent
RELEASES = ("f62eafd", "6fc2cfd")
STAGES = ("pretrain", "train")


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    register_backbone()
    folder = tmp_path_factory.mktemp("released") / "data"
    make_data(folder)
    return folder


@pytest.fixture(autouse=True)
def without_onednn() -> Iterator[None]:
    """PyTorch 2.14 with oneDNN corrupts memory when it trains networks of four channels on some processors."""
    with torch.backends.mkldnn.flags(enabled=False):
        yield


def recipe(data: Path, *changes: str) -> TrainingConfig:
    return load_config(RECIPE, [f"data={data}", *changes])


def resume(stage: str, settings: TrainingConfig, run: Path) -> Path:
    """Resume the run with the command that started it."""
    if stage == "pretrain":
        return pretrain(settings, run, quiet=True)
    return train(settings, run, pretrained=run.with_name("stored") / "pretrain" / "best.safetensors", quiet=True)


@pytest.fixture
def loaded(monkeypatch: pytest.MonkeyPatch) -> dict[str, Any]:
    """Copies of the weights and first moments that a resumed run loads, by tensor name."""
    copies: dict[str, Any] = {}
    load_state = loop.load_state

    def load(path: Path, parts: dict[str, Any], config: dict[str, Any]) -> object:
        state = load_state(path, parts, config)
        for part in ("model", "average"):
            copies[part] = {name: tensor.clone() for name, tensor in parts[part].state_dict().items()}
        moments = parts["optimiser"].state
        named = parts["model"].named_parameters()
        copies["moments"] = {name: float(moments[p]["exp_avg"].abs().sum()) for name, p in named if p in moments}
        return state

    monkeypatch.setattr(loop, "load_state", load)
    return copies


@pytest.mark.parametrize(("release", "stage"), [*product(RELEASES, STAGES), ("ed6623d", "pretrain")])
def test_interrupted_run_resumes(release, stage, data, tmp_path, loaded):
    stored = tmp_path / "stored"
    shutil.copytree(RELEASED / release / "runs", stored)
    run = tmp_path / "run"
    shutil.copytree(stored / stage, run)
    settings = recipe(data, "model.edge_channels=2", f"{stage}.steps={STEPS + 1}")
    assert resume(stage, settings, run) == run / "best.safetensors"

    def current_name(name):
        return name.replace("_stage3.", "_slots.enrich.")

    before = torch.load(stored / stage / "last.pt", weights_only=True)
    for part in ("model", "average"):
        assert all(torch.equal(loaded[part][current_name(name)], tensor) for name, tensor in before[part].items())
        added = loaded[part].keys() - {current_name(name) for name in before[part]}
        assert all(name.startswith("edges.") for name in added)
        assert bool(added) == (release == "f62eafd")
        if added:
            assert not loaded[part]["edges.last.weight"].any() and not loaded[part]["edges.last.bias"].any()
    moments = json.loads((stored / stage / "moments.json").read_text())
    assert loaded["moments"] == pytest.approx({current_name(name): value for name, value in moments.items()}, rel=1e-5)

    after = torch.load(run / "last.pt", weights_only=True)
    assert after["state"]["step"] == STEPS + 1
    assert [run_info["step"] for run_info in list_runs(run)] == [STEPS + 1]
    assert len(json.loads((run / "environment.json").read_text())) == 2
    with (run / "metrics.csv").open() as file:
        losses = [int(row["step"]) for row in csv.DictReader(file) if row["name"] == "loss"]
    assert losses == list(range(STEPS + 1))


@pytest.mark.process
def test_second_stage_of_ed6623d_resumes(shared, data, tmp_path):
    """Its checkpoint is too large for the repository. ``small.py`` is gsanet with the backbone of that run."""
    stored = shutil.copytree(shared / "released" / "ed6623d", tmp_path / "stored")
    before = torch.load(stored / "run-train" / "last.pt", weights_only=True)["state"]["step"]
    command = [sys.executable, "small.py", "train", "--config", "tiny.toml", "--data", data, "-o", "run-train"]
    command += ["--pretrained", "run-pretrain/best.safetensors", "--set", f"train.steps={before + 1}"]
    subprocess.run(command, cwd=stored, check=True)
    assert [run_info["step"] for run_info in list_runs(stored / "run-train")] == [before + 1]
    assert len(json.loads((stored / "run-train" / "environment.json").read_text())) == 2


def test_run_without_edge_head_resumes(data, tmp_path):
    stored, run = RELEASED / "f62eafd" / "runs" / "pretrain", tmp_path / "run"
    shutil.copytree(stored, run)
    pretrain(recipe(data, "model.edge_channels=0", f"pretrain.steps={STEPS + 1}"), run, quiet=True)
    before = torch.load(stored / "last.pt", weights_only=True)
    after = torch.load(run / "last.pt", weights_only=True)
    assert after["state"]["step"] == STEPS + 1
    assert len(after["model"]) == len(before["model"])


@pytest.mark.parametrize("release", RELEASES)
def test_recipe_and_weights_of_a_run_load(release, data):
    for stage, network in zip(STAGES, (SaliencyNet, GSANet), strict=True):
        run = RELEASED / release / "runs" / stage
        model = load_any(run / "best.safetensors")
        assert type(model) is network
        settings = load_config(run / "recipe.toml")
        assert settings.seed == 3 and settings.train.flow.gaps == (1,)
        assert settings.model.channels == model.config.channels == 4
