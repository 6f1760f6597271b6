"""Pretrained weights with frozen encoders bring their model settings."""

from dataclasses import replace

import pytest

from gsanet import Segmenter
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files import transfer
from gsanet.model_files.checkpoint import save_model
from gsanet.model_files.header import read_header
from gsanet.training.config import load_config
from gsanet.training.pretrained_model import adopt_model
from gsanet.training.train_stage import train
from gsanet.utils.errors import GsanetError
from tiny import TINY

FROZEN = replace(TINY, frozen_encoders=("dinov2-packaged",), vote=True, references=2)
SHORT = ("workers=0", "precision=float32", "train.steps=1", "train.batch=3", "train.sizes=[[64,96]]")


def test_fine_tuning_takes_the_model_of_the_weights_except_for_explicit_settings(run_command, tmp_path, caplog):
    save_model(GSANet(FROZEN), start := tmp_path / "start.safetensors")
    command = ["train", "--config", "lite-finetune", "--pretrained", start]
    command += [f"--set={change}" for change in (*SHORT, "train.validate_frames=0", "model.size=64")]
    for steps in (1, 2):
        run_command(*command, "-o", tmp_path / "run", "--set", f"train.steps={steps}")
        _, config, info = read_header(tmp_path / "run" / "best.safetensors")
        assert config == replace(FROZEN, size=64) and info["step"] == steps
    assert "the run takes these model settings from --pretrained: backbone, " in caplog.text
    with pytest.raises(GsanetError, match=r"To match it, add --set model\.channels=8"):
        run_command(*command, "-o", tmp_path / "wide", "--set", "model.channels=16")


def test_base_starts_from_stage_one_with_other_encoders(world, tmp_path, monkeypatch):
    """The second encoder adds trained features to the first fusion, which the recipe would cache."""
    for module in (transfer.__name__, "gsanet.model_files.checkpoint"):
        monkeypatch.setattr(f"{module}.load_frozen_encoders", lambda _: None)
    config = replace(TINY, frozen_encoders=("dinov2-small", "hiera-small"))
    save_model(SaliencyNet(config), start := tmp_path / "start.safetensors")
    recipe = load_config("base", [*SHORT, f"data={world}", "backbone_weights=none", "train.validate_frames=0"])
    assert read_header(train(recipe, tmp_path / "run", pretrained=start, quiet=True))[1] == config


def test_weights_that_are_trained_from_free_keep_its_networks(world, tmp_path):
    save_model(GSANet(replace(TINY, free_weights=True)), start := tmp_path / "start.safetensors")
    recipe = replace(load_config("lite-finetune", [*SHORT, f"data={world}", "train.validate_frames=0"]), model=TINY)
    segmenter = Segmenter.from_pretrained(
        train(recipe, tmp_path / "run", pretrained=start, quiet=True), runtime="torch"
    )
    assert segmenter.networks.free_weights and segmenter.options.refine == "free" and segmenter.runtime.chooses_object


def test_a_recipe_keeps_its_model_if_the_weights_fit_or_have_no_frozen_encoders():
    recipe = replace(load_config("base"), model=replace(FROZEN, size=128))
    assert adopt_model(recipe, GSANet, GSANet(FROZEN)) == recipe
    assert adopt_model(recipe, GSANet, GSANet(replace(TINY, channels=16))) == recipe
    from_stage_one = adopt_model(recipe, GSANet, SaliencyNet(FROZEN))
    assert from_stage_one.model == recipe.model and from_stage_one.train.cached_layers == ()
