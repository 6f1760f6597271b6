"""Folder of a run: its files, its lock, and what may change when a run is resumed."""

import errno
import json
import shutil
import subprocess
import sys

import pytest
import torch
from safetensors.torch import load_file
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.data.sample import SampleSpec
from gsanet.training.config import load_config
from gsanet.training.log import RunLog
from gsanet.training.pretrain import pretrain
from gsanet.training.run_folder import RunFolder, list_runs
from gsanet.training.train_stage import TrainStage, train
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from worlds import load_recipe


def test_readme_recipe_and_list_of_runs(pretrained, pretrain_recipe):
    run = pretrained.parent
    text = (run / "README.md").read_text()
    assert "| steps | 2 of 2 |" in text and "gsanet train --pretrained" in text
    assert f"`tensorboard --logdir {run}`" in text
    assert load_config(run / "recipe.toml") == pretrain_recipe
    assert json.loads((run / "environment.json").read_text())[0]["packages"]["torch"]
    (run.parent / "notes").mkdir()
    (run.parent / "notes" / "run.json").write_text("of another program")
    assert [(r["path"], r["step"], r["stage"]) for r in list_runs(run.parent) if r["path"] == run] == [
        (run, 2, "pretrain")
    ]
    # Paths are not shortened in narrow terminals.
    result = CliRunner().invoke(app, ["runs", str(run.parent)], env={"COLUMNS": "60"})
    assert result.exit_code == 0 and str(run) in result.stdout and "2/2" in result.stdout


@pytest.mark.process
def test_two_runs_cannot_use_one_folder(world, tmp_path):
    out = tmp_path / "runs" / "taken"
    script = "import sys; from pathlib import Path; from gsanet.training.run_folder import RunFolder\n"
    script += "with RunFolder(Path(sys.argv[1])).lock(): print('locked', flush=True); sys.stdin.read()"
    with subprocess.Popen(
        [sys.executable, "-c", script, str(out)], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        assert process.stdout.readline() == "locked\n"
        with pytest.raises(GsanetError, match=f"taken is in use by process {process.pid}: wait for it"):
            train(load_recipe(world), out, pretrained=None, quiet=True)
        assert {file.name for file in out.iterdir()} == {".gsanet-process", ".gsanet-run-lock"}
        process.kill()
    with RunFolder(out).lock():
        pass
    assert not any(out.iterdir())


def test_a_finished_run_can_be_extended_but_not_shortened(world, capfd):
    """Without validation, the last weights are the best, also after the run was extended."""
    out = world / "runs" / "longer"

    def run(steps):
        best = pretrain(load_recipe(world, f"pretrain.steps={steps}", "pretrain.validate_frames=0"), out)
        weights, last = load_file(best), load_file(best.with_name("last.safetensors"))
        assert weights.keys() == last.keys() and all(torch.equal(weights[name], last[name]) for name in last)
        return weights, capfd.readouterr().err

    run(0)
    before, output = run(1)
    assert "finished" not in output
    assert "is already finished: increase pretrain.steps" in run(1)[1]
    after, _ = run(2)
    assert any(not torch.equal(after[name], before[name]) for name in after)
    with pytest.raises(GsanetError, match="already has 2 steps, more than the requested 1"):
        run(1)


def test_resuming_with_another_recipe_is_an_error(world, pretrained):
    with pytest.raises(GsanetError, match=r"another recipe \(differs in: pretrain\.lr\)"):
        pretrain(load_recipe(world, "pretrain.steps=2", "pretrain.lr=1e-4"), pretrained.parent, quiet=True)


def test_data_may_be_moved_but_not_changed(world, pretrained, tmp_path):
    shutil.copytree(world / "DUTS_train", tmp_path / "DUTS_train")
    moved = load_recipe(world, "pretrain.steps=2", f"data={tmp_path}")
    assert pretrain(moved, pretrained.parent, quiet=True) == pretrained
    for kind in ("RGB", "GT"):
        (tmp_path / "DUTS_train" / kind / "picture4.png").unlink()
    with pytest.raises(GsanetError, match=r"masks have changed \(differs in: data\)") as caught:
        pretrain(moved, pretrained.parent, quiet=True)
    assert f"another --out, with --pretrained {pretrained} " in str(caught.value)
    assert "recipe" not in str(caught.value)


def test_advice_never_repeats_the_refused_command(world, pretrained, pretrain_recipe):
    run = pretrained.parent
    with pytest.raises(GsanetError, match=r"other initial weights .*; resume it with the --pretrained "):
        pretrain(pretrain_recipe, run, pretrained, quiet=True)
    with pytest.raises(GsanetError, match=r"belongs to another stage of training: choose another --out$"):
        train(pretrain_recipe, run, pretrained=None, quiet=True)
    with protect_inputs([run / "recipe.toml"]), pytest.raises(GsanetError, match=r"seed\); undo these changes"):
        pretrain(load_recipe(world, "pretrain.steps=2", "seed=9"), run, quiet=True)


def test_a_batch_is_described_with_its_clips(world, tmp_path):
    for file in (world / "DAVIS_train").glob("*/*.png"):
        clip, frame = file.name.split("_")
        (folder := tmp_path / "mine" / clip / file.parent.name).mkdir(parents=True, exist_ok=True)
        shutil.copy(file, folder / frame)
    stage = TrainStage(load_recipe(world, f"train.videos={tmp_path / 'mine'}", "train.held_out="), tmp_path / "cache")
    assert stage.describe(SampleSpec((0,), (2, 0), (64, 64))) == "left/00002, left/00000"
    assert stage.describe(SampleSpec((0,), (8,), (64, 64))) == "right/00002"
    assert stage.describe(SampleSpec((0,), (1, 1), (64, 64), source=1)) == "picture1"


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda loss: loss * float("nan"), "the loss is nan"),
        (lambda loss: loss + 3e38 * (loss - loss.detach()), "the gradient's norm is (inf|nan)"),
    ],
    ids=["loss", "gradient"],
)
def test_values_that_are_not_finite_stop_a_run_and_keep_its_checkpoint(world, monkeypatch, change, message):
    out, stage_loss = world / "runs" / "not_finite", TrainStage.loss

    def loss_after_a_checkpoint(stage, model, batch):
        total, parts = stage_loss(stage, model, batch)
        return (change(total) if (out / "last.pt").is_file() else total), parts

    monkeypatch.setattr(TrainStage, "loss", loss_after_a_checkpoint)
    with pytest.raises(GsanetError, match=rf"^{message} at step 1, in a batch of .*the last checkpoint is .*last\.pt$"):
        train(load_recipe(world), out, pretrained=None, quiet=True)
    checkpoint = torch.load(out / "last.pt", weights_only=True)
    assert checkpoint["state"]["step"] == 1
    assert all(tensor.isfinite().all() for tensor in checkpoint["model"].values())


def test_a_full_disk_is_a_clear_error(world, monkeypatch):
    def raise_disk_full(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(RunLog, "step", raise_disk_full)
    with pytest.raises(GsanetError, match=r"^cannot write in .*full: No space left on device\. Free some space"):
        train(load_recipe(world), world / "runs" / "full", pretrained=None, quiet=True)
    assert [run["step"] for run in list_runs(world / "runs" / "full")] == [0]  # listed from its start
