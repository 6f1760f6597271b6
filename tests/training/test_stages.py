"""Both stages on a tiny world: what they write, that they learn, and which errors they give."""

import csv
import shutil
from functools import partial

import numpy as np
import pytest
import torch
from safetensors.torch import load_file
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.data.sample import collate
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import load_model, load_saliency, read_header
from gsanet.segment.networks.references import reference_indices
from gsanet.training import train_stage
from gsanet.training.batches import learning_rate, samples_of_step
from gsanet.training.pretrain import pretrain
from gsanet.training.train_stage import TrainStage, train
from gsanet.utils.errors import GsanetError
from worlds import load_recipe

# A step that changes only the statistics of batch norms.
TINY_STEP = ("{0}.steps=1", "{0}.lr=1e-12", "{0}.lr_end=1e-12", "{0}.ema=0.0", "seed=4")


def metrics(run, name):
    with (run / "metrics.csv").open() as file:
        return {int(row["step"]): float(row["value"]) for row in csv.DictReader(file) if row["name"] == name}


@pytest.fixture(scope="module")
def trained(world, pretrained):
    """Best weights of stage 2, started from those of stage 1."""
    return train(load_recipe(world, "train.steps=1"), world / "runs" / "train", pretrained=pretrained, quiet=True)


def test_pretrain_writes_weights_logs_and_samples(world, pretrained):
    assert load_saliency(pretrained).config.channels == 8
    run = pretrained.parent
    assert (run / "last.pt").is_file()
    assert list((run / "samples").glob("*.jpg")) and list((run / "tensorboard").iterdir())
    assert all(metrics(run, name) for name in ("loss", "loss/mask_stride4", "val/score", "val/mae"))
    # Backbones have a lower learning rate, which is not logged.
    assert metrics(run, "lr") == {0: learning_rate(load_recipe(world).pretrain, 0)}


def test_train_starts_from_pretrained_and_records_its_recipe(pretrained, trained):
    kind, config, info = read_header(trained)
    assert kind == "gsanet" and config.clusters == 6
    assert info["recipe"]["train"]["held_out"] == ["left"]
    assert set(info["scores"]) == {"score", "F", "left"}
    # The RGB stream of stage 1 is copied to both streams, the decoder once.
    source = load_saliency(pretrained).state_dict()
    expected = sum(2 if name.startswith("rgb.") else 1 for name in source)
    assert info["started_from"] == f"pretrained, {expected} tensors"
    assert not load_model(trained).training


def test_train_continues_from_a_video_model(world, trained):
    recipe = load_recipe(world, *(change.format("train") for change in TINY_STEP))
    continued = train(recipe, world / "runs" / "second", pretrained=trained, quiet=True)
    continued = continued.with_name("last.safetensors")
    before, after = load_file(trained), load_file(continued)
    assert before.keys() == after.keys()
    assert read_header(continued)[2]["started_from"] == f"pretrained, {len(before)} tensors"
    weights = [name for name in before if name.endswith("weight")]
    assert weights and all(torch.equal(before[name], after[name]) for name in weights)


def test_pretrain_continues_from_pretrained_weights(world, pretrained, trained):
    changes = [change.format("pretrain") for change in TINY_STEP]
    continued = pretrain(load_recipe(world, *changes), world / "runs" / "more", pretrained=pretrained, quiet=True)
    continued = continued.with_name("last.safetensors")
    before, after = load_file(pretrained), load_file(continued)
    assert read_header(continued)[2]["started_from"] == f"pretrained, {len(before)} tensors"
    weights = [name for name in before if name.endswith("weight")]
    assert weights and all(torch.allclose(before[name], after[name], rtol=0, atol=1e-9) for name in weights)
    with pytest.raises(GsanetError, match=r"differs in: pretrained\)"):
        pretrain(load_recipe(world, *changes), continued.parent, pretrained=continued, quiet=True)
    with pytest.raises(GsanetError, match="holds a gsanet model, not one from `gsanet pretrain`"):
        pretrain(load_recipe(world), world / "runs" / "wrong", pretrained=trained, quiet=True)


def test_missing_pretrained_weights_are_an_error(world):
    recipe, out = str(world / "tiny.toml"), str(world / "runs" / "none")
    result = CliRunner().invoke(
        app, ["train", "--config", recipe, "--data", str(world), "-o", out, "--pretrained", "nowhere.safetensors"]
    )
    assert result.exit_code == 1
    assert isinstance(result.exception, GsanetError) and "no weights 'nowhere.safetensors'" in str(result.exception)


def test_training_lowers_the_loss(world):
    """Without held-out data, the last weights are the best."""
    changes = ("train.steps=12", "train.lr=3e-3", "train.held_out=[]", "train.validate_every=100", "log_every=1")
    recipe = load_recipe(world, *changes, "checkpoint_minutes=1000")
    best = train(recipe, world / "runs" / "learns", pretrained=None, quiet=True)
    losses = metrics(best.parent, "loss")
    assert losses[11] < 0.9 * losses[0]
    assert all(torch.isfinite(tensor.float()).all() for tensor in load_file(best).values())


@pytest.mark.parametrize(
    "changes",
    [
        ["model.slot_attention=false"],
        ["model.slot_init='random'", "model.knn_filter=false", "model.aggregation='standard'"],
        ["model.aggregation='standard'"],
        ["train.references=own", "train.batch=3", "train.group=3"],
    ],
    ids=["no slots", "random slots", "standard aggregation", "own references"],
)
def test_variants_have_gradients_and_sample_images(world, changes):
    stage = TrainStage(load_recipe(world, *changes), world / "runs" / "cache")
    torch.manual_seed(0)
    model = GSANet(stage.recipe.model)
    batch = collate([stage.dataset[spec] for spec in samples_of_step(stage, 0)])
    loss, _ = stage.loss(model, batch)
    loss.backward()
    gradients = [parameter.grad for parameter in model.parameters() if parameter.grad is not None]
    assert loss.isfinite() and len(gradients) > 50 and all(gradient.isfinite().all() for gradient in gradients)
    with torch.inference_mode():
        assert stage.image_grid(model.eval()).std() > 0


def test_validation_uses_the_references_of_inference(world, monkeypatch):
    recipe = load_recipe(world, "model.references=4", "train.validate_frames=1")
    stage = TrainStage(recipe, world / "runs" / "cache")
    loaded = []
    load = type(stage.validation_set).__getitem__
    monkeypatch.setattr(
        type(stage.validation_set), "__getitem__", lambda data, spec: (loaded.extend(spec.items), load(data, spec))[1]
    )
    with torch.inference_mode():
        stage.validate_part(GSANet(stage.recipe.model).eval(), 0)
    first = stage.validation_set.frames_of[0].start
    # Four references of six frames, then the predicted frame.
    assert [number - first for number in loaded] == [*reference_indices(6, 4), 0] == [0, 1, 2, 3, 0]


def test_sample_images_without_held_out_data_are_not_augmented(world, monkeypatch):
    """They have no distractors, and flow to the next frame."""
    monkeypatch.setattr(train_stage, "image_grid", lambda rows: rows)
    grids = []
    for changes in (("train.distractor=0", "train.flow.gaps=[1]"), ("train.distractor=1", "train.flow.gaps=[-2]")):
        stage = TrainStage(load_recipe(world, "train.held_out=[]", *changes), world / "runs" / "cache")
        with torch.inference_mode():
            grids.append([row[:3] for row in stage.image_grid(GSANet(stage.recipe.model).eval())])
    assert len(grids[0]) == 4
    for plain, augmented in zip(*grids, strict=True):
        assert all(np.array_equal(first, second) for first, second in zip(plain, augmented, strict=True))


def test_several_datasets_in_epochs_without_a_cache(world, tmp_path):
    shutil.copytree(world / "DAVIS_train", tmp_path / "OTHER_train")
    recipe = load_recipe(
        world, "train.steps=1", "train.sampler=epoch", "train.synthetic=0", "train.cache=false", "train.clip=0.0",
        f"train.videos=[{{path='DAVIS_train'}}, {{path='{tmp_path / 'OTHER_train'}'}}]",
    )  # fmt: skip
    best = train(recipe, tmp_path / "runs" / "mixed", pretrained=None, quiet=True)
    videos = read_header(best)[2]["recipe"]["train"]["videos"]
    assert [video["path"] for video in videos] == ["DAVIS_train", str(tmp_path / "OTHER_train")]
    assert not (tmp_path / "runs" / "cache").exists()


def test_frames_without_a_mask_are_used_for_flow_only(world, tmp_path, caplog):
    shutil.copytree(world / "DAVIS_train", tmp_path / "DAVIS_train")
    for name in ("right_00000", "right_00003", "left_00001", "left_00002"):
        (tmp_path / "DAVIS_train" / "GT" / f"{name}.png").unlink()
    recipe = load_recipe(world, "train.synthetic=0", "train.distractor=0", f"data={tmp_path}")
    stage = TrainStage(recipe, tmp_path / "cache")
    assert "4 of 12 frames have no mask" in caplog.text
    specs = [stage.draw(np.random.default_rng(index), 0, index, (64, 96)) for index in range(40)]
    sampled = {frame for spec in specs for frame in spec.items}
    names = [stage.sets[0].item_names[i] for i in sorted(sampled)]
    assert names == ["right_00001", "right_00002", "right_00004", "right_00005"]
    assert stage.sets[0].frames_of == [range(6)]
    assert stage.dataset[specs[0]].mask.any()
    shutil.rmtree(tmp_path / "DAVIS_train" / "GT")
    with pytest.raises(GsanetError, match=r"no masks in .*DAVIS_train: put them into GT beside RGB"):
        TrainStage(recipe, tmp_path / "cache")


def test_an_unknown_held_out_sequence_is_an_error(world):
    with pytest.raises(GsanetError, match=r"train\.held_out has unknown sequences: up; there are left, right"):
        train(load_recipe(world, 'train.held_out=["up"]'), world / "runs" / "x", pretrained=None, quiet=True)


def test_missing_data_is_an_error_that_names_the_option(world):
    for stage, missing in ((pretrain, "DUTS_train"), (partial(train, pretrained=None), "DAVIS_train")):
        message = f"no folder .*{missing}: set --data to the folder that contains {missing}"
        with pytest.raises(GsanetError, match=message):
            stage(load_recipe(world, f"data={world / 'DUTS_val'}"), world / "runs" / "x", quiet=True)


def test_pretrained_weights_of_another_width_are_an_error(world, pretrained):
    with pytest.raises(GsanetError, match="has channels 8, the model to train 16"):
        train(load_recipe(world, "model.channels=16"), world / "runs" / "wide", pretrained=pretrained, quiet=True)
