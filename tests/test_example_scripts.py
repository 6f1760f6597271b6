"""Runs the scripts and notebooks in examples/ on tiny clips. tests/serve runs client.py."""

import ast
import json
import re
import runpy
import subprocess
import sys
import zipfile
from concurrent.futures import CancelledError
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
import yaml
from PIL import Image

import gsanet
from gsanet.prepare import prepare_dataset

pytestmark = pytest.mark.fake_networks

EXAMPLES = Path(__file__).parents[1] / "examples"


def test_examples_use_names_that_exist():
    """Quick check of the names that scripts and notebooks take from the package."""
    sources = {file.name: file.read_text() for file in EXAMPLES.glob("*.py")}
    for file in EXAMPLES.glob("*.ipynb"):
        cells = [cell for cell in json.loads(file.read_text())["cells"] if cell["cell_type"] == "code"]
        code = "\n".join("".join(cell["source"]) for cell in cells)
        sources[file.name] = re.sub(r"^!.*(\\\n.*)*", "", code, flags=re.M)
    used = set()
    for name, source in sources.items():
        for node in ast.walk(ast.parse(source, name)):
            if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id == "gsanet":
                used.add((name, node.attr))
            elif isinstance(node, ast.ImportFrom) and node.module == "gsanet":
                used |= {(name, alias.name) for alias in node.names}
    assert used and not [(name, attribute) for name, attribute in used if attribute not in gsanet.__all__]


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Runs a script in an empty folder; returns what it prints."""
    monkeypatch.chdir(tmp_path)

    def run(name, *arguments):
        monkeypatch.setattr("sys.argv", [name, *map(str, arguments)])
        runpy.run_path(str(EXAMPLES / name), run_name="__main__")
        return capsys.readouterr().out

    return run


@pytest.mark.slow
def test_replace_background(run, tiny_clip):
    Image.new("RGB", (30, 20), (0, 200, 0)).save("green.png")
    run("replace_background.py", tiny_clip, "green.png", "new.mp4")
    frames = [frame.image for frame in gsanet.open_clip("new.mp4")]
    assert len(frames) == 12
    assert np.abs(frames[6][:8, :8].astype(int) - (0, 200, 0)).mean() < 20  # a corner without an object


def test_service(run, tiny_clip):
    assert "cut.webm" in run("service.py", tiny_clip, "cut.webm")
    assert gsanet.open_clip("cut.webm").length == gsanet.open_clip(tiny_clip).length
    assert Image.open("cut.png").mode == "RGBA"


def test_a_job_of_the_service_has_progress_and_warnings_and_can_be_cancelled(tiny_clip):
    segmenter = gsanet.Segmenter.from_pretrained()
    job_class = runpy.run_path(str(EXAMPLES / "service.py"))["Job"]
    job = job_class(tiny_clip.read_bytes())
    job.run(segmenter.with_options(backdrop="#ff00ff"))
    assert job.progress == 1 and job.warnings[-1].startswith("no backdrop of the color")
    with pytest.raises(CancelledError):
        job_class(job.upload, cancelled=True).run(segmenter)


@pytest.mark.slow
def test_camera(run, tiny_clip):
    lines = run("camera.py", tiny_clip).splitlines()
    assert len(lines) == 12 and lines[-1].startswith("0.92 s: ")


@pytest.mark.parametrize("unknown", [0, -1])
def test_camera_without_a_frame_rate(run, tiny_frames, tiny_model, monkeypatch, unknown):
    frames = [(True, tiny_frames[0]), (True, tiny_frames[1]), (False, None)]
    camera = SimpleNamespace(isOpened=lambda: True, get=lambda name: unknown, read=iter(frames).__next__)
    monkeypatch.setattr("cv2.VideoCapture", lambda number: camera)
    monkeypatch.setattr(gsanet.Segmenter, "from_pretrained", lambda quality: gsanet.Segmenter(tiny_model))
    assert run("camera.py", "0").splitlines()[-1].startswith("0.03 s: ")


@pytest.mark.slow
def test_cvat(run, tiny_clip):
    run("cvat.py", tiny_clip, "out")
    listed = {image["file_name"] for image in json.loads(Path("out/tiny/cvat.json").read_text())["images"]}
    assert listed == set(zipfile.ZipFile("out/tiny.zip").namelist()) - {"./"}


def test_cvat_keeps_identities(run, tmp_path, monkeypatch):
    """CVAT lists the objects of each image in any order. Their tracks say which is which."""
    given = {}
    monkeypatch.setattr(gsanet, "segment_to_folder", lambda frames, out, **options: given.update(options) or out)
    (tmp_path / "clip").mkdir()
    (tmp_path / "out").mkdir()
    images = [{"id": number, "file_name": f"{number:05d}.png", "width": 60, "height": 40} for number in range(51)]
    for image in images:
        Image.new("RGB", (60, 40)).save(tmp_path / "clip" / image["file_name"])
    shapes = [(0, 0, 0), (0, 1, 30), (50, 1, 0), (50, 0, 30), (50, None, 50)]  # frame, track and position
    annotations = [
        {
            "id": index, "image_id": frame, "category_id": 1, "iscrowd": 0,
            "segmentation": [[x, 0, x + 8, 0, x + 8, 8, x, 8]],
            "attributes": {} if track is None else {"track_id": track, "keyframe": True},
        }
        for index, (frame, track, x) in enumerate(shapes)
    ]  # fmt: skip
    (tmp_path / "export.json").write_text(json.dumps({"images": images, "annotations": annotations, "categories": []}))
    run("cvat.py", "clip", "out", "export.json")
    masks = given["masks"]
    assert list(masks) == [0, 50] and given["existing"] == "overwrite"
    assert [[mask[4, x] for x in (4, 34, 54)] for mask in masks.values()] == [[1, 2, 0], [2, 1, 3]]


def test_joined_annotations(run, tiny_clip, tiny_model):
    segmenter = gsanet.Segmenter(tiny_model)
    clips = [tiny_clip, Path("🐰.mp4")]
    clips[1].write_bytes(tiny_clip.read_bytes())
    for clip in clips:
        gsanet.segment_to_folder(clip, "labels", segmenter=segmenter, save=["masks", "coco", "yolo", "frames"], end=0.2)
    assert run("join_annotations.py", "labels", "set") == "6 images of 2 clips are in set\n"
    settings = yaml.safe_load(Path("set/data.yaml").read_text("utf-8"))
    assert all(Path("set", folder).is_dir() for folder in settings["train"] + settings["val"])
    prepare_dataset("coco", [Path("set")], Path("DATA"))
    for clip in clips:
        for mask in Path("DATA/set", clip.stem, "GT").iterdir():
            assert np.array_equal(Image.open(mask), Image.open(f"labels/{clip.stem}/masks/{mask.name}").convert("1"))
            assert Path("set/labels", clip.stem, f"{mask.stem}.txt").exists()


def test_masks_of_yolo_labels(run):
    for folder in ("images", "labels"):
        Path("yolo", folder, "train").mkdir(parents=True)
    for name in ("0", "1"):
        Image.new("RGB", (20, 10)).save(f"yolo/images/train/{name}.jpg")
    edited = "0 0.1 0.2 0.5 0.2 0.5 0.8 0.1 0.8\n \t\n1 0.8 0 1 0 1 1 0.8 1\n\n"  # as a text editor leaves it
    Path("yolo/labels/train/0.txt").write_text(edited, encoding="utf-8-sig")
    Path("yolo/labels/train/1.txt").touch()
    run("yolo_masks.py", "yolo", "masks")
    expected = np.zeros((10, 20), bool)
    expected[2:8, 2:10] = expected[:, 16:] = True
    assert np.array_equal(Image.open("masks/train/0.png"), expected)
    assert not np.asarray(Image.open("masks/train/1.png")).any()


SMALL = {
    "gsanet.sample_clip()": "CLIP",
    "gsanet train ": "gsanet train --set train.steps=2 --set train.batch=3 --set workers=0 "
    "--set 'train.sizes=[[64,96]]' ",
}
"""Text in the notebooks -> the same for tiny clips."""


@pytest.mark.slow
@pytest.mark.parametrize("name", ["cutout", "finetune", "research"])
def test_notebook(name, tiny_clip, tmp_path, monkeypatch):
    """Runs the code cells, and their shell commands, without Jupyter."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setitem(sys.modules, "IPython.display", SimpleNamespace(Video=lambda file, embed: file.stat()))
    names = {"CLIP": tiny_clip}
    for cell in json.loads((EXAMPLES / f"{name}.ipynb").read_text())["cells"]:
        code = "".join(cell["source"])
        for text, small in SMALL.items():
            code = code.replace(text, small)
        if cell["cell_type"] == "code" and code.startswith("!gsanet "):
            command = re.sub(r"^!gsanet", f"{sys.executable} -m gsanet", code)
            subprocess.run(command, shell=True, check=True)
        elif cell["cell_type"] == "code":
            exec(code, names)
