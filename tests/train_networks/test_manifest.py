"""The bundled files and the log of their run."""

import json
from pathlib import Path

import torch
from safetensors.torch import load_file

import train_networks
from gsanet.model.backbone import build_backbone
from gsanet.model_files.header import read_header
from gsanet.model_files.imagenet import load_imagenet
from gsanet.model_files.models import PACKAGED_ENCODER, packaged_model
from train_networks.labels.credits import CREDITS_PAGE, format_credits, photo_page
from train_networks.labels.free_files import read_commits, read_credits
from train_networks.run import sha256
from train_networks.training_data import FreeData


def test_all_bundled_networks_after_the_first_are_of_the_logged_run():
    manifest = json.loads((Path(train_networks.__file__).parent / "log" / "manifest.json").read_text())
    logged = {Path(name).name: digest for name, digest in (manifest["files"] | manifest["inputs"]).items()}
    folder = packaged_model("lite").folder
    for file in (*folder.glob("lite.refiner.*"), folder / "matting.onnx"):
        assert sha256(file) == logged.get(file.name), file.name
    assert sha256(PACKAGED_ENCODER) in manifest["inputs"].values()


def test_every_input_of_the_model_free_allows_commercial_use():
    manifest = json.loads((Path(train_networks.__file__).parent / "log" / "free" / "manifest.json").read_text())
    data, folder = FreeData(Path()), packaged_model("free").folder
    for file in (PACKAGED_ENCODER, folder / "free.safetensors", folder / "free.backbones.safetensors"):
        assert sha256(file) == manifest["inputs"][file.name]
    attribution = {"CC BY", "CC BY 2.0", "CC BY 2.5", "CC BY 3.0", "CC BY 3.0 at", "CC BY 4.0"}
    unrestricted = {"CC0", "public domain", "no known restrictions"}
    for licenses in (manifest["licenses"], data.licenses()):  # of the logged run, and of the next one
        assert {*licenses.values()} <= {"Apache-2.0", "MIT", *attribution, *unrestricted}
    trained = {*folder.glob("*.onnx"), *folder.glob("*.json")} - {
        PACKAGED_ENCODER,
        folder / "base.graph.onnx",
        folder / "model.json",
    }
    logged = {name: digest for name, digest in manifest["files"].items() if name.startswith("weights/")}
    assert {f"weights/{file.name}": sha256(file) for file in trained} == logged


def test_the_gsanet_of_free_has_imagenet_backbones_and_only_rendered_data():
    _, config, info = read_header(packaged_model("free").gsanet)
    assert [line.partition(":")[0] for line in info["data"]] == ["FREE_pairs"]
    assert info["recipe"]["train"]["synthetic"] == info["recipe"]["train"]["distractor"] == 0
    load_imagenet(backbone := build_backbone(config.backbone), config.backbone)
    expected = backbone.state_dict()
    for name, tensor in load_file(packaged_model("free").gsanet.with_name("free.backbones.safetensors")).items():
        assert torch.equal(tensor, expected[name.partition(".backbone.")[2]].to(tensor.dtype)), name


def test_the_package_credits_each_file_of_the_model_free():
    page = CREDITS_PAGE.read_text(encoding="utf-8")
    assert page == format_credits(), "run python -m train_networks.labels.credits"
    assert "[30](https://www.flickr.com/photo.gne?id=3573516590)" in page
    for credit in read_credits():
        if credit.split:
            assert photo_page(credit) in page
        else:
            assert credit.author and credit.url.startswith("http")
            assert f"- {credit.author}, {credit.license}, <{credit.url}>: " in page


def test_each_repository_has_a_whole_commit():
    commits = read_commits()
    assert commits.keys() == {credit.repository for credit in read_credits()} - {""}
    assert {len(commit) for commit in commits.values()} == {40}  # a server refuses an abbreviated one
