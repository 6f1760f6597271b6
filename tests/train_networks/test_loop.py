"""The loop, with a small network that learns a line."""

import os
import signal
from dataclasses import replace

import numpy as np
import pytest
import torch
from lightning_fabric import Fabric
from safetensors.torch import load_file

from gsanet.utils.errors import GsanetError, Interrupted
from train_networks.checkpoint import NETWORKS, Checkpoints
from train_networks.loop import LAST_RATE, Trainer, learning_rate
from train_networks.pool import Pool
from train_networks.recipe import RECIPE, LoopSettings, read_recipe
from train_networks.ring import Rendered

SETTINGS = LoopSettings(samples=48, batch=4, lr=0.03, warmup=2, ema=0.5, window=8, validate_every=16, validation=1)


class Line:
    names, unit = ["matting"], "points"

    def __init__(self, stop_at=None, fail_at=None):
        self.seen, self.steps, self._stop_at, self._fail_at = set(), 0, stop_at, fail_at

    def render(self, rng):
        return Rendered.of(rng.random(), x=rng.standard_normal(16, np.float32))

    def batches(self, rng, clips, count):
        return clips.select(rng.permutation(len(clips))).split(count)

    def losses(self, rng, networks, batch):
        self.seen |= {*batch.labels}
        self.steps += 1
        if self.steps == self._stop_at:
            os.kill(os.getpid(), signal.SIGTERM)
        x = batch.take("x") * rng.uniform(0.9, 1.1) + 0.01 * torch.randn(16)
        return {"error": (networks["matting"](x) - x).square().mean() * (np.nan if self.steps == self._fail_at else 1)}

    def validate(self, networks):
        return {"error": float((networks["matting"](torch.eye(16)) - torch.eye(16)).square().mean())}


@pytest.fixture
def train(monkeypatch):
    monkeypatch.setitem(NETWORKS, "matting", lambda: torch.nn.Linear(16, 16, bias=False))

    def train(out, objective=None, workers=0, model="lite", **changes):
        checkpoints, run = Checkpoints(out, model), replace(read_recipe().run, model=model)
        settings, fabric = replace(SETTINGS, **changes), Fabric(accelerator="cpu", devices=1)
        Trainer(objective or Line(), fabric, run, settings, out, checkpoints).fit(Pool(workers))
        return load_file(checkpoints.file("matting"))

    return train


def scores_in(folder):
    rows = [line.split(",") for line in (folder / "metrics.csv").read_text().splitlines()]
    return {int(step): float(value) for step, name, value in rows if name == "val/error"}


def test_the_rate_rises_stays_and_falls_in_the_last_fifth():
    settings = replace(SETTINGS, samples=400, lr=1.0, warmup=4)
    rates = [learning_rate(settings, step) for step in range(settings.steps)]
    assert rates[:4] == [0.25, 0.5, 0.75, 1] and set(rates[4:80]) == {1}
    assert (np.diff(rates[79:]) < 0).all() and rates[-1] == LAST_RATE


@pytest.mark.parametrize("workers", [0, pytest.param(2, marks=pytest.mark.process)])
def test_a_stopped_run_continues_bit_for_bit(train, tmp_path, workers, capsys):
    with pytest.raises(Interrupted, match="stopped after step 7 of 12") as stop:
        train(tmp_path / "stopped", Line(stop_at=7), workers)
    assert stop.value.code == 143 and "saved after 28 points" in capsys.readouterr().err
    continued = train(tmp_path / "stopped", rest := Line(), workers)
    torch.testing.assert_close(continued, train(tmp_path / "whole"), rtol=0, atol=0)
    scores = scores_in(tmp_path / "whole")
    assert rest.steps == 5 and scores == scores_in(tmp_path / "stopped")
    assert [*scores] == [4, 8, 12] and scores[12] < scores[4]


def test_a_run_from_the_master_copy_alone_starts_there_and_sees_only_new_clips(train, tmp_path):
    train(tmp_path, first := Line())
    last_score = scores_in(tmp_path)[12]
    (tmp_path / "state.pt").unlink()
    train(tmp_path, second := Line())
    assert second.seen and not first.seen & second.seen
    assert scores_in(tmp_path)[0] == pytest.approx(last_score)


def test_a_finished_run_stays_unless_it_gets_more_samples(train, tmp_path):
    train(tmp_path)
    train(tmp_path, again := Line())
    train(tmp_path, longer := Line(), samples=60)
    assert (again.steps, longer.steps) == (0, 3)


def test_a_gradient_that_is_not_finite_changes_no_weight(train, tmp_path, capsys):
    assert all(tensor.isfinite().all() for tensor in train(tmp_path, Line(fail_at=3)).values())
    assert "step 3  skipped" in capsys.readouterr().err


def test_other_settings_another_model_and_damaged_files_are_named(train, tmp_path):
    train(tmp_path)
    with pytest.raises(GsanetError, match="has the setting batch=4"):
        train(tmp_path, batch=2)
    with pytest.raises(GsanetError, match="belongs to the model lite"):
        train(tmp_path, model="free")
    for name in ("state.pt", "matting.safetensors"):
        (tmp_path / name).write_bytes((tmp_path / name).read_bytes()[:200])
        with pytest.raises(GsanetError, match=f"{name} is damaged"):
            train(tmp_path)


def test_recipes_change_one_another_and_unknown_settings_are_named():
    recipe = read_recipe([RECIPE.with_name("free.toml"), RECIPE.with_name("gpu.toml")], ["tracker.samples=7"])
    assert (recipe.run.model, recipe.tracker.batch, recipe.tracker.steps, recipe.tracker.uses) == ("free", 64, 1, 8)
    with pytest.raises(GsanetError, match="did you mean samples"):
        read_recipe(changes=["tracker.sample=7"])
    with pytest.raises(GsanetError, match="there is no recipe"):
        read_recipe([RECIPE.with_name("none.toml")])
