"""Parses and runs the examples of the help, the README and the manual, on tiny files and with a tiny model."""

import json
import re
import shlex
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import numpy as np
import pytest
import typer

import gsanet as package
from gsanet.cli.app import app
from gsanet.evaluation import profile
from gsanet.model_files.packaged import find_weights
from gsanet.segment import segmenter
from gsanet.video.images.io import write_mask, write_rgb

ROOT = Path(__file__).parents[2]
PAGES = {page.stem: page.read_text() for page in (ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md")))}

NOT_RUN = {
    r"prepare (davis17|ytvos|fbms|youtube-objects|segtrack2|davsod)": "official download; see tests/prepare",
    r"DATA/FBMS_test": "needs the official download; tests/evaluation/test_evaluator.py",
    r"prepare coco export.zip": "export of CVAT; tests/prepare has a small one",
    r"bench loader": "tests/training/test_loader_profile.py",
    r"--method raft|--flow raft": "needs a GPU or downloaded weights",
    r"rtsp:|segment 0 |s3:|SLURM|segment - ": "needs a camera, a pipe, a network or a cluster",
    r"import ": "published checkpoint; tests/cli/test_import_command.py makes one",
    r"adapt|mine.safetensors": "trains for minutes; tests/training/test_adapt.py",
    r"--refine": "needs a downloaded network; tests/segment/networks/test_image_network.py",
    r"--mask |--exclude |correct ": "tests/segment/prompts and tests/segment/results",
    r"average lite": "tests/cli/test_average_command.py",
    r"info ": "tests/cli/test_import_command.py",
    r"serve |app |live ": "runs until it is stopped; tests/serve",
}
"""Commands that are only parsed, and why."""

SMALLER = {
    "320,180@1.5": "0,0,96,64",
    "80,255@2": "0,0,96,64",
    'start=10, end="0:12.5"': 'start=0.1, end="0:00.9"',
    "range(60)": "range(4)",
    "[0, 20, 40]": "[0, 1, 2]",
}
"""Replaces values of the examples with values for tiny clips."""


def shrink_values(text):
    for value, small in SMALLER.items():
        text = text.replace(value, small)
    return text


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", PAGES[page], re.M | re.S)


def commands_of_page(page):
    """The lines of shell blocks that have a gsanet command, without comments."""
    lines = "".join(blocks(page, "sh")).replace("\\\n", " ").splitlines()
    return [line[line.index("gsanet ") :].partition(" #")[0] for line in lines if re.match(r"(.* \| )?gsanet ", line)]


def runnable(lines):
    return [line for line in lines if not any(re.search(pattern, f"{line} ") for pattern in NOT_RUN)]


COMMANDS = typer.main.get_command(app).commands
HELP = {
    name: runnable(re.findall(r"^  (gsanet [^>\n]*)", command.epilog, re.MULTILINE))
    for name, command in COMMANDS.items()
}


def arguments_of(line):
    return shlex.split(shrink_values(line).rstrip(" &"))[1:]


@pytest.mark.parametrize("page", [page for page in PAGES if commands_of_page(page)])
def test_commands_of_the_manual_parse(page):
    """test_help.py parses the commands of the help."""
    for line in commands_of_page(page):
        name, *args = arguments_of(line)
        COMMANDS[name].make_context(name, args)


@pytest.fixture(scope="module")
def template(tiny_frames, short_clip, tiny_weights, tmp_path_factory):
    """A folder with all files that the examples mention."""
    folder = tmp_path_factory.mktemp("documented")
    mask = np.zeros((64, 96), bool)
    mask[20:44, 30:60] = True
    for i, image in enumerate(tiny_frames[:4]):
        for images, masks, name in (
            ("frames", "out/cow/masks", f"{i:05d}"),
            ("DATA/DAVIS_test/cow/RGB", "DATA/DAVIS_test/cow/GT", f"{i:05d}"),
            ("DATA/DAVIS_train/RGB", "DATA/DAVIS_train/GT", f"cat_{i:05d}"),
            ("DAVIS/JPEGImages/480p/cow", "DAVIS/Annotations/480p/cow", f"{i:05d}"),
            ("my_clips/dog/RGB", "my_clips/dog/GT", f"{i:05d}"),
            ("DUTS-TR/DUTS-TR-Image", "DUTS-TR/DUTS-TR-Mask", str(i)),
            ("DUTS-TE/DUTS-TE-Image", "DUTS-TE/DUTS-TE-Mask", str(i)),
        ):
            for subfolder in (images, masks):
                (folder / subfolder).mkdir(parents=True, exist_ok=True)
            write_rgb(folder / images / f"{name}.png", image)
            write_mask(folder / masks / f"{name}.png", np.roll(mask, 1, axis=1) if images == "frames" else mask)
    (folder / "DAVIS/ImageSets/480p").mkdir(parents=True)
    for part in ("train", "val"):
        (folder / f"DAVIS/ImageSets/480p/{part}.txt").write_text("cow\n")
    for name, archive in (("DAVIS", "DAVIS-data"), ("DUTS-TR", "DUTS-TR"), ("DUTS-TE", "DUTS-TE")):
        with zipfile.ZipFile(folder / f"{archive}.zip", "w") as file:
            for path in (folder / name).rglob("*.*"):
                file.write(path, path.relative_to(folder))
    images = [{"id": i, "file_name": f"{i:05d}.png", "height": 64, "width": 96} for i in range(4)]
    polygons = [{"image_id": i, "segmentation": [[30, 20, 60, 20, 60, 44, 30, 44]]} for i in range(4)]
    coco = {"images": images, "annotations": polygons, "categories": []}
    (folder / "corrected.json").write_text(json.dumps(coco))
    shutil.copytree(folder / "frames", folder / "frames_folder")
    for copy in ("PRED", "other_masks"):
        shutil.copytree(folder / "out/cow", folder / copy / "cow")
    shutil.copytree(folder / "DATA/DAVIS_test", folder / "GT")
    shutil.copy(folder / "frames/00000.png", folder / "beach.jpg")
    shutil.copy(folder / "frames/00000.png", folder / "title.png")
    for subfolder in ("clips", "runs/a", "runs/b", "runs/images", "runs/mine", "experiments"):
        (folder / subfolder).mkdir(parents=True)
    for clip in ("holiday.mp4", "shot.mp4", "clip.mp4", "clips/a.mp4"):
        shutil.copy(short_clip, folder / clip)
    for weights in ("my", "model", "runs/a/last", "runs/b/last", "runs/images/best"):
        shutil.copy(tiny_weights, folder / f"{weights}.safetensors")
    with find_weights("lite") as lite:  # exported and averaged with itself
        for weights in ("mine", "runs/mine/best"):
            shutil.copy(lite, folder / f"{weights}.safetensors")
    return folder


@pytest.fixture
def files(template, short_clip, tiny_weights, tmp_path, monkeypatch):
    """A copy of the template as working folder. The tiny model replaces the packaged model and trained models."""
    folder = tmp_path / "work"
    shutil.copytree(template, folder)
    monkeypatch.chdir(folder)
    monkeypatch.setenv("GSANET_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr("gsanet.video.sample_clip.sample_clip", lambda: short_clip)
    load = segmenter.load_runtime
    monkeypatch.setattr(
        segmenter,
        "load_runtime",
        lambda model, *options: load(tiny_weights if model in ("lite", "base") else model, *options),
    )
    speeds = dict.fromkeys(("import", "load", "first_frame", "frames_per_second", "peak_mb", "serial_share"), 1.0)
    monkeypatch.setattr(profile, "profile_process", lambda *_: speeds)

    def train(recipe, out, *, pretrained=None, **_):
        assert pretrained is None or Path(pretrained).is_file()
        assert recipe.data
        out.mkdir(parents=True, exist_ok=True)
        for name in ("best", "last"):
            shutil.copy(tiny_weights, out / f"{name}.safetensors")
        return out / "best.safetensors"

    monkeypatch.setattr("gsanet.training.pretrain.pretrain", train)
    monkeypatch.setattr("gsanet.training.train_stage.train", train)
    return folder


def run_all(gsanet, lines):
    for line in lines:
        name, *args = arguments_of(line)
        if name == "segment" and not {"--resume", "--overwrite"} & {*args}:
            args.append("--overwrite")  # several examples write into the same folder
        if name == "render" and not Path(args[0]).exists():
            run_all(gsanet, ["gsanet segment holiday.mp4 -o out"])
        code, _, err = gsanet(name, *args)
        assert code == 0, f"{line}: {err}"


@pytest.mark.process
@pytest.mark.parametrize("name", [name for name, lines in HELP.items() if lines])
@pytest.mark.fake_networks
def test_examples_of_the_help_run(gsanet, files, name):
    run_all(gsanet, HELP[name])


@pytest.mark.process
@pytest.mark.parametrize("page", [page for page in PAGES if runnable(commands_of_page(page)) or blocks(page, "python")])
@pytest.mark.fake_networks
def test_examples_of_the_manual_run(gsanet, files, page):
    run_all(gsanet, runnable(commands_of_page(page)))
    mask = np.zeros((64, 96), bool)
    names = {"gsanet": package, "image": np.zeros((64, 96, 3), np.uint8), "mask": mask, "truth": mask}
    mask[20:44, 30:60] = True
    if page == "evaluation":
        shutil.copytree("PRED", "masks")
        shutil.rmtree("DAVIS")
        shutil.copytree("GT", "DAVIS")
    if page == "export":
        for kind in ("flow", "frames"):
            shutil.copytree("frames", f"out/clip/{kind}")
    for code in blocks(page, "python"):
        if "__main__" in code:  # starts processes, which import the file
            Path("example.py").write_text(code)
            subprocess.run([sys.executable, "example.py"], check=True)
        else:
            exec(shrink_values(code), names)


def test_recipe_and_options_reach_the_training(gsanet, tmp_path, monkeypatch):
    recipes = []

    def train(recipe, out, **_):
        recipes.append(recipe)
        return out / "best.safetensors"

    monkeypatch.setattr("gsanet.training.pretrain.pretrain", train)
    monkeypatch.setattr("gsanet.training.train_stage.train", train)
    weights = f"{tmp_path / 'best.safetensors'}\n"
    assert gsanet("pretrain", "--config", "lite", "--set", "pretrain.steps=100", "-o", tmp_path) == (0, weights, "")
    assert gsanet("train", "--config", "lite-finetune", "--data", "DATA", "-o", tmp_path) == (0, weights, "")
    assert recipes[0].pretrain.steps == 100
    assert recipes[1].train.lr == 1e-4 and str(recipes[1].data) == "DATA"
