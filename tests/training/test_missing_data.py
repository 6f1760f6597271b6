"""Warnings about missing data and weights that a run does not need."""

import shutil
from dataclasses import replace

from gsanet.data.flow_folder import fill_flow
from gsanet.data.flow_info import trained_flow
from gsanet.model.network import GSANet
from gsanet.model_files.header import read_header
from gsanet.training import train_stage
from gsanet.training.pretrain import PretrainStage
from gsanet.training.train_stage import TrainStage, train
from gsanet.utils.shell import quote_argument
from worlds import load_recipe


def test_stage_one_without_validation_images(world, tmp_path, caplog):
    PretrainStage(load_recipe(world), tmp_path / "cache")
    assert not caplog.messages
    data = tmp_path / "my data"
    shutil.copytree(world / "DUTS_train", data / "DUTS_train")
    stage = PretrainStage(load_recipe(world, f"data={data}"), tmp_path / "cache")
    assert stage.validation_parts == 0
    (message,) = caplog.messages
    assert f"no folder {data / 'DUTS_val'}: the run has no validation score" in message
    assert f"`gsanet prepare duts DUTS-TE.zip -o {quote_argument(data)}`" in message


def test_stage_two_without_the_weights_of_stage_one(world, tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(train_stage, "run_stage", lambda *_, **__: tmp_path)
    train(load_recipe(world), tmp_path, pretrained=tmp_path / "best.safetensors")
    assert not caplog.messages
    train(load_recipe(world), tmp_path, pretrained=None)
    (message,) = caplog.messages
    assert "both streams start from random weights" in message  # of the recipe: backbone_weights = "none"
    caplog.clear()
    train(replace(load_recipe(world), backbone_weights=""), tmp_path, pretrained=None)
    assert "ImageNet weights" in caplog.text
    caplog.clear()
    (tmp_path / "last.pt").touch()  # a resumed run has its own weights
    train(load_recipe(world), tmp_path, pretrained=None)
    assert not caplog.messages


def test_a_run_names_the_flow_of_its_videos(world, tmp_path):
    shutil.copytree(world, tmp_path / "data", ignore=shutil.ignore_patterns("runs"))
    recipe = load_recipe(
        world, f"data={tmp_path / 'data'}", "train.flow.gaps=[]", "train.synthetic=0", "train.distractor=0"
    )
    assert TrainStage(recipe, tmp_path / "cache").data == [
        "DAVIS_train: 1 sequence, 6 frames; flow: DIS (medium), computed during training"
    ]
    fill_flow(tmp_path / "data" / "DAVIS_train", method="dis-fast", long_side=64)
    stage = TrainStage(recipe, tmp_path / "cache")
    assert stage.data == ["DAVIS_train: 1 sequence, 6 frames; flow: dis-fast, long_side 64"]
    stage.save(GSANet(recipe.model), tmp_path / "model.safetensors", {})
    assert trained_flow(read_header(tmp_path / "model.safetensors")[2]) == ["dis-fast"]
