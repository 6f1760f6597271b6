"""Each recipe of the bundled weights trains for a few steps on tiny data."""

import csv
import json
import math
import shutil

import numpy as np
import pytest
import torch
from safetensors.torch import load_file

from bundled_weights import second_network
from bundled_weights.matting import scenes
from bundled_weights.matting import train as matting
from bundled_weights.things import labels, views
from bundled_weights.things.network import FEATURES, ThingsHead
from bundled_weights.things.train import RECIPE as HEAD_RECIPE
from bundled_weights.things.train import train_head
from gsanet.data.layout import image_pairs
from gsanet.runtime.onnx.session import new_session
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.matting.network import open_matting
from gsanet.training.config import load_config
from gsanet.training.pretrain import pretrain
from gsanet.training.train_stage import train
from gsanet.video.images.io import read_mask, write_ids
from gsanet.weights.checkpoint import load_any, save_model
from gsanet.weights.packaged import find_refiner

pytestmark = pytest.mark.process

QUICK = ("backbone_weights=none", "workers=0", "threads=1", "log_every=1", "precision=float32")


def assert_trained(folder, steps):
    with (folder / "metrics.csv").open() as lines:
        losses = [float(row[-1]) for row in csv.reader(lines) if row[-2].endswith("loss")]
    assert len(losses) == steps and all(0 < loss < math.inf for loss in losses)
    assert all(tensor.isfinite().all() for tensor in load_file(folder / "last.safetensors").values())


def assert_same_weights(first, second):
    torch.testing.assert_close(first.state_dict(), second.state_dict(), rtol=0, atol=0)


def test_first_network(world, tmp_path):
    short = ("steps=2", "batch=3", "sizes=[[64, 96]]", "validate_frames=1", "held_out=[]")
    changes = [f"{table}.{change}" for table in ("pretrain", "train") for change in short]
    changes += [*QUICK, f"data={world}", "model.backbone=test_efficientnet"]
    weights = pretrain(load_config("lite", changes), tmp_path / "pretrain", quiet=True)
    assert_trained(weights.parent, 2)
    for name in ("lite", "lite-closer"):
        weights = train(load_config(name, changes), tmp_path / name, pretrained=weights, quiet=True)
        assert_trained(weights.parent, 2)


@pytest.fixture(scope="module")
def run(world, pretrained):
    """A run of the second network with features and scenes. True masks replace those of DETR and SAM."""
    pairs, coco = image_pairs(world / "DUTS_train")[:2], world / "COCO_small"
    shutil.copytree(world / "DUTS_train" / "RGB", coco / "images")
    person = {"category_id": 1, "iscrowd": 0, "area": 1800, "segmentation": [[10, 5, 70, 5, 70, 65]]}
    instances = {
        "categories": [{"id": 1, "name": "person"}],
        "images": [{"id": id, "file_name": pairs[id].rgb.name, "height": 72, "width": 104} for id in (0, 1)],
        "annotations": [{"id": id, "image_id": id, **person} for id in (0, 1)],
    }
    (coco / "instances.json").write_text(json.dumps(instances))
    short = ("train.steps=2", "refine.steps=2", "refine.batch=2", "refine.sizes=[[84, 84]]", "refine.validate_frames=1")
    run = second_network.Run(world, world / "second", changes=(*QUICK, *short))
    (run.out / "segments").mkdir(parents=True)
    for pair in pairs:
        mask = read_mask(pair.gt)
        labels.Labels(mask.view(np.uint8), np.zeros(1, np.uint8), mask).save(run.out / "labels" / f"{pair.name}.npz")
        write_ids(run.out / "segments" / f"{pair.name}.png", (1 + mask).astype(np.uint16))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(views, "SIZES", {(84, 112): 0.5, (112, 84): 0.5})
        patch.setattr(second_network, "images_to_label", lambda *_: pairs)
        patch.setattr(second_network, "write_segments", lambda *_: None)
        patch.setattr(second_network, "IMAGE_MODEL", pretrained)
        patch.setattr(second_network, "CLICK_IMAGES", 2)
        patch.setattr(second_network, "PHOTOGRAPHS", 1)
        patch.setattr(second_network, "HELD_OUT", ("left",))
        run.features()
        run.scenes()
        yield run


def test_head_for_things_continues_bit_for_bit(run, tmp_path):
    def head_after(steps, name):
        return train_head(
            load_config(HEAD_RECIPE, [*QUICK, f"train.steps={steps}"]), run.out / "features", tmp_path / name
        )

    first, continued = head_after(1, "continued"), head_after(2, "continued")
    assert not torch.equal(first.project.weight, continued.project.weight)
    assert_same_weights(continued, head_after(2, "whole"))
    assert_trained(tmp_path / "continued", 2)
    assert "person" in (tmp_path / "whole" / "metrics.csv").read_text()


def test_head_starts_from_a_checkpoint_of_an_earlier_release(run, tmp_path):
    torch.manual_seed(1)
    earlier = ThingsHead()
    torch.save({"head": earlier.state_dict(), "step": 200}, tmp_path / "head.pt")
    recipe = load_config(HEAD_RECIPE, ["train.steps=0"])
    assert_same_weights(train_head(recipe, run.out / "features", tmp_path / "head"), earlier)


def test_decoder_and_clicks(run, monkeypatch):
    """Without the export, which is slow: clicks start from the bundled decoder."""
    monkeypatch.setattr(second_network, "export_refiner", lambda *_: None)
    monkeypatch.setattr(second_network.Run, "_refiner", find_refiner("lite"))
    run.decoder()
    assert_trained(run.out / "decoder", 2)
    run.clicks()
    assert_trained(run.out / "clicks", 2)


def test_clicks_continue_those_of_an_earlier_run(run, monkeypatch):
    starts = []
    monkeypatch.setattr(second_network, "export_refiner", lambda *_: None)
    monkeypatch.setattr(second_network, "train_refiner", lambda *_, pretrained, **__: starts.append(pretrained.name))
    second_network.Run(run.data, run.out, pretrained=find_refiner("lite")).clicks()
    assert starts == ["lite.refiner.clicks.onnx"]


def test_a_fine_tuned_decoder_is_averaged_with_the_earlier_one(tmp_path):
    model = load_refiner(find_refiner("lite"))
    before = model.last.weight.detach().clone()
    model.last.weight.data += 1
    save_model(model, tmp_path / "last.safetensors")
    file = second_network.write_average(find_refiner("lite"), tmp_path / "last.safetensors", tmp_path / "a.safetensors")
    torch.testing.assert_close(load_any(file).last.weight, before + second_network.FINE_TUNED)


@pytest.mark.slow
def test_exported_head_proposes_a_mask_for_each_patch(run):
    run.head()
    session = new_session(str(run.out / "weights" / "lite.refiner.things.onnx"), "the head")
    masks, *_ = session.run(None, {"features": np.ones((1, 6, 8, FEATURES), np.float32)})
    assert masks.shape == (1, 48, 12, 16) and np.isfinite(masks).all()


def test_edges_continue_bit_for_bit(world, tmp_path, monkeypatch):
    monkeypatch.setattr(scenes, "EDGES", ("hard", "blur"))  # natural edges need pymatting
    monkeypatch.setattr(scenes, "INPUT_SIDES", (84,))

    def network_after(steps):
        recipe = tmp_path / "short.toml"
        recipe.write_text(f"log_every = 1\n[train]\nimages = 1\nvalidate_frames = 1\nbatch = 2\nsteps = {steps}")
        return matting.train(recipe, world / "DUTS_train", tmp_path)

    first, continued = network_after(1), network_after(2)
    assert not torch.equal(first.last.weight, continued.last.weight)
    assert_trained(tmp_path / "run", 2)
    shutil.rmtree(tmp_path / "run")
    assert_same_weights(continued, network_after(2))


def test_edges_start_from_the_bundled_file(tiny_frames):
    """The network equals that file without a frame before."""
    network, session = matting.MattingNetwork(), open_matting("lite")
    matting.load_exported(network, find_refiner("lite").with_name("matting.onnx"))
    image, probability = tiny_frames[:1], tiny_frames[None, :1, :, :, 0] / np.float32(255)
    values = (image, probability, 0 * probability, np.zeros((1, 1, 16, 24), np.float32))
    expected, _ = session.run(None, {input.name: own for input, own in zip(session.get_inputs(), values, strict=False)})
    alpha, _ = network.eval()(torch.from_numpy(image), torch.from_numpy(probability))
    np.testing.assert_allclose(alpha.detach(), expected, atol=1e-3)


def test_edges_read_the_recipe_of_an_earlier_release(tmp_path):
    (file := tmp_path / "old.toml").write_text("objects = 5\nsteps = 7\npairs = 3\nlearning_rate = 0.5\ngrains = 0.1")
    recipe, weights = matting.load_recipe(file)
    assert (recipe.train.images, recipe.train.steps, recipe.train.batch, recipe.train.lr) == (5, 7, 3, 0.5)
    assert weights.grains == 0.1


def test_head_starts_from_the_bundled_file(run, tmp_path):
    file, features = find_refiner("lite").with_name("lite.refiner.things.onnx"), torch.randn(1, 4, 6, FEATURES)
    head = train_head(load_config(HEAD_RECIPE, ["train.steps=0"]), run.out / "features", tmp_path / "head", file)
    masks, *_ = new_session(str(file), "the head").run(None, {"features": features.numpy()})
    np.testing.assert_allclose(head.eval()(features)[0].detach(), masks, atol=1e-3)
