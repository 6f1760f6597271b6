"""``gsanet score`` on the command line."""

import json
from dataclasses import replace

import numpy as np
import pytest
import torch

from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import save_model
from gsanet.video.images.io import write_mask, write_rgb
from tiny import TINY

pytestmark = pytest.mark.fake_networks


@pytest.fixture(scope="module")
def data(tiny_frames, tmp_path_factory):
    """A sequence of four frames with masks."""
    folder = tmp_path_factory.mktemp("data")
    for kind in ("RGB", "GT"):
        (folder / "cow" / kind).mkdir(parents=True)
    for i in range(4):
        write_rgb(folder / "cow" / "RGB" / f"{i}.png", tiny_frames[i])
        mask = np.zeros((64, 96), bool)
        mask[5:20, 5 + i : 30 + i] = True
        write_mask(folder / "cow" / "GT" / f"{i}.png", mask)
    return folder


def test_prints_speed_and_writes_files(gsanet, data, tiny_weights, tmp_path):
    command = ("score", tiny_weights, "--data", data, "--jobs", 1, "--precision", "float32")
    files = ("-o", tmp_path / "masks", "--json", tmp_path / "r.json", "--html", tmp_path / "r.html")
    code, out, err = gsanet(*command, *files)
    assert code == 0, err
    assert "cow" in out
    assert "4 frames segmented in" in out
    assert f"masks are in {tmp_path / 'masks'}" in out
    result = json.loads((tmp_path / "r.json").read_text())
    assert result["name"] == "tiny"
    assert result["facts"]["frames_per_second"] > 0
    assert len(list((tmp_path / "masks" / "cow" / "masks").iterdir())) == 4
    assert "frames per second" in (tmp_path / "r.html").read_text()


def test_mirrored_frames_and_a_comparison_with_the_same_model(gsanet, data, tiny_weights, tmp_path):
    command = ("score", tiny_weights, "--data", data, "--jobs", 1, "--precision", "float32", "--quality", "plain")
    earlier = tmp_path / "earlier.json"
    assert gsanet(*command, "--json", earlier)[0] == 0
    code, out, err = gsanet(*command, "--flip", "--scales", "1,1.5", "--compare", earlier)
    assert code == 0, err
    assert "flip on, scales 1+1.5" in out
    assert f"tiny against tiny ({earlier}): " in out


def test_square_models_are_scored_without_keyframes_and_smoothing(gsanet, data, tmp_path):
    torch.manual_seed(0)
    save_model(GSANet(replace(TINY, square=True)), tmp_path / "square.safetensors")
    command = ("score", tmp_path / "square.safetensors", "--data", data, "--jobs", 1)
    for args, options in (
        ((), ("keyframes off", "smooth off", "threshold 0.5")),
        (("--threshold", 0.4), ("keyframes off", "smooth off", "threshold 0.4")),
        (("--quality", "balanced"), ("keyframes on", "smooth on")),
    ):
        code, out, err = gsanet(*command, *args)
        assert code == 0, err
        (line,) = [line for line in out.splitlines() if "Mask options:" in line]
        assert all(option in line for option in options), line


def test_mistakes_are_reported_before_the_model_runs(gsanet, data, tmp_path):
    for args, message in (
        (("lite", "--compare", data), "--json file of another run"),
        (("lite", "--html", data), f"cannot write {data}: it is a folder"),
        ((tmp_path / "none.safetensors",), "no weights"),
    ):
        code, _, err = gsanet("score", *args, "--data", data)
        assert code == 1 and message in err
