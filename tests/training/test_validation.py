"""The best weights are never worse than the initial ones, and a run ends with its scores."""

import pytest
import torch
from safetensors.torch import load_file

from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import save_model
from gsanet.training.train_stage import TrainStage
from worlds import load_recipe


@pytest.fixture(scope="module")
def start(world):
    save_model(GSANet(load_recipe(world).model), file := world / "start.safetensors", dtype=torch.float16)
    return file


@pytest.fixture
def fine_tune(world, start, run_command, tmp_path):
    def run(*changes):
        changes = ("train.steps=2", "train.validate_every=1", "model.size=128", *changes)
        options = ("--config", world / "tiny.toml", "-o", tmp_path / "run", "--pretrained", start)
        result = run_command("train", *options, *(f"--set={change}" for change in changes))
        assert result.stdout == f"{tmp_path / 'run' / 'best.safetensors'}\n"
        return result.stderr.splitlines()

    return run


@pytest.fixture
def scores(monkeypatch):
    """Results of the next validations."""
    values = []
    monkeypatch.setattr(TrainStage, "validate_part", lambda *_: {"score": values.pop(0)})
    return values


def have_equal_weights(*files):
    first, second = map(load_file, files)
    return all(torch.equal(first[name], second[name]) for name in first)


def test_the_initial_weights_stay_the_best_until_a_step_beats_them(fine_tune, scores, start, tmp_path, caplog):
    best = tmp_path / "run" / "best.safetensors"
    scores += [0.8, 0.7, 0.6]
    assert fine_tune()[-2:] == [
        "J on the held-out clips: 80.0 before training, 60.0 after the last step, 80.0 with best.safetensors (step 0)",
        f"to use the weights: gsanet segment clip.mp4 -o out --model {best}",
    ]
    assert have_equal_weights(start, best) and "no step beat the initial weights" in caplog.text
    assert "| score before training | 0.8000 |" in best.with_name("README.md").read_text()
    caplog.clear()
    scores += [0.9]
    assert "80.0 before training, 90.0 after the last step, 90.0 with best" in fine_tune("train.steps=3")[-2]
    assert have_equal_weights(best, best.with_name("last.safetensors")) and not caplog.messages


def test_trained_weights_win_a_tie_with_the_initial_ones(fine_tune, scores):
    scores += [0.0, 0.0, 0.0]
    assert fine_tune()[-2].endswith("(step 1)")


def test_without_held_out_clips_the_scores_are_those_of_training_clips(fine_tune, scores, tmp_path):
    scores += [0.3, 0.5, 0.1, 0.3]  # two clips
    *_, result, caveat, _ = fine_tune("train.held_out=")
    assert result == "J on training clips: 40.0 before training, 20.0 after the last step"
    assert caveat.startswith("no held-out clips: best.safetensors has the last weights") and "held_out=" in caveat
    assert have_equal_weights(*(tmp_path / "run").glob("*.safetensors"))


def test_the_comparison_has_the_input_size_of_inference_except_in_an_older_run(fine_tune, monkeypatch, tmp_path):
    sizes, predict = [], TrainStage._predict
    monkeypatch.setattr(TrainStage, "image_grid", lambda *_: torch.zeros(8, 8, 3, dtype=torch.uint8).numpy())
    monkeypatch.setattr(TrainStage, "_predict", lambda *args: sizes.append(args[-1]) or predict(*args))
    fine_tune("train.steps=1")
    assert sizes == [(96, 128)] * 2
    checkpoint = torch.load(file := tmp_path / "run" / "last.pt", weights_only=True)
    del checkpoint["state"]["initial"], checkpoint["state"]["latest"]
    torch.save(checkpoint, file)
    assert "before training" not in fine_tune()[-2]
    assert sizes[2:] == [(64, 96)]


def test_a_run_from_imagenet_never_keeps_its_untrained_weights(world, run_command, tmp_path):
    result = run_command("pretrain", "--config", world / "tiny.toml", "-o", tmp_path / "a", "--set", "pretrain.steps=1")
    *_, summary, command = result.stderr.splitlines()
    assert summary.startswith("IoU on the held-out images: ") and summary.endswith("(step 1)")
    assert "before training" not in summary
    assert command.endswith(f"--config {tmp_path}/a/recipe.toml --pretrained {tmp_path}/a/best.safetensors")
