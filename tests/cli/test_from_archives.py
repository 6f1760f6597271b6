"""From official archives to a trained and scored model, with the commands of the recipe ``paper-mit-b2``."""

import io
import json
import zipfile
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from gsanet.data.layout import image_pairs
from gsanet.training.config import load_config
from gsanet.training.train_stage import split_videos, videos_with_masks

SIZE = (96, 72)
TRAIN = ("bear", "bmx-bumps", "boat", "dance-jump", "drift-turn", "horsejump-low")
"""The five sequences that the recipe holds out, and one to train on."""
TINY = {
    "workers": 0, "threads": 1, "precision": "float32", "backbone_weights": "none",
    "model.backbone": "test_efficientnet", "model.channels": 8, "model.clusters": 6, "model.neighbours": 3,
    "model.heads": 1, "model.head_dim": 4, "model.iterations": 1, "model.size": 64,
}  # fmt: skip


def image(left, kind):
    """A bright square on noise, or its mask."""
    pixels = np.random.default_rng(left).integers(0, 60, (SIZE[1], SIZE[0], 3), np.uint8)
    mask = np.zeros((SIZE[1], SIZE[0]), np.uint8)
    pixels[20:44, left : left + 24] += 150
    mask[20:44, left : left + 24] = 255
    file = io.BytesIO()
    Image.fromarray(pixels if kind == "JPEG" else mask).save(file, kind)
    return file.getvalue()


def make_archives(folder):
    for part, count in (("TR", 4), ("TE", 2)):
        with zipfile.ZipFile(folder / f"DUTS-{part}.zip", "w") as archive:
            for i in range(count):
                archive.writestr(f"DUTS-{part}/DUTS-{part}-Image/{i}.jpg", image(10 * i, "JPEG"))
                archive.writestr(f"DUTS-{part}/DUTS-{part}-Mask/{i}.png", image(10 * i, "PNG"))
    with zipfile.ZipFile(folder / "DAVIS-data.zip", "w") as archive:
        for split, names in (("train", TRAIN), ("val", ("blackswan",))):
            lines = []
            for name in names:
                for i in range(5):
                    photo, mask = f"JPEGImages/480p/{name}/{i:05d}.jpg", f"Annotations/480p/{name}/{i:05d}.png"
                    archive.writestr(f"DAVIS/{photo}", image(10 * i, "JPEG"))
                    archive.writestr(f"DAVIS/{mask}", image(10 * i, "PNG"))
                    lines.append(f"/{photo} /{mask}")
            archive.writestr(f"DAVIS/ImageSets/480p/{split}.txt", "\n".join(lines))


def settings(stage, **options):
    values = {**TINY, **{f"{stage}.{name}": value for name, value in options.items()}}
    return [word for name, value in values.items() for word in ("--set", f"{name}={value}")]


@pytest.fixture(scope="module")
def data(gsanet, tmp_path_factory):
    """The data folder, prepared from the archives with the commands of the manual."""
    folder = tmp_path_factory.mktemp("archives")
    make_archives(folder)
    for args in (
        ("prepare", "duts", folder / "DUTS-TR.zip", folder / "DUTS-TE.zip", "-o", folder / "DATA"),
        ("prepare", "davis16", folder / "DAVIS-data.zip", "-o", folder / "DATA"),
        ("flow", folder / "DATA" / "DAVIS_train"),
    ):
        code, _, err = gsanet(*args)
        assert code == 0, err
    return folder / "DATA"


def test_recipe_reads_the_prepared_archives(data):
    assert len(image_pairs(data / "DUTS_train")) == 4
    assert len(image_pairs(data / "DUTS_val")) == 2
    videos = videos_with_masks(data / "DAVIS_train", need_flow=True)
    training, held_out = split_videos(videos, load_config("paper-mit-b2", []).train.held_out)
    assert [video.name for video in training] == ["boat"]
    assert sorted(video.name for video in held_out) == sorted({*TRAIN} - {"boat"})


@pytest.mark.slow
def test_paper_recipe_trains_on_the_archives_and_is_scored(gsanet, data, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def run(*args):
        code, out, err = gsanet(*args)
        assert code == 0, err
        return out

    paper = ("--config", "paper-mit-b2", "--data", data, "--accelerator", "cpu", "--quiet")
    small = {"steps": 2, "batch": 2, "sizes": "[[64,64]]", "validate_frames": 2}
    first = run("pretrain", *paper, "-o", "runs/first", *settings("pretrain", **small)).strip()
    weights = run("train", *paper, "-o", "runs/paper", "--pretrained", first, *settings("train", **small)).strip()
    assert weights == "runs/paper/best.safetensors"

    run_info = json.loads(Path("runs/paper/run.json").read_text())
    assert run_info["data"] == ["DAVIS_train: 1 sequence, 5 frames; flow: dis"]
    assert run_info["started_from"].startswith("pretrained, ")
    output = run("score", weights, "--data", data / "DAVIS_test", "--json", "score.json")
    assert "blackswan" in output and "keyframes off" in output
    assert 0 <= json.loads(Path("score.json").read_text())["overall"]["J&F"] <= 1
