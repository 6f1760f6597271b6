"""Finished results are written again from their masks."""

import json

import numpy as np
import pytest
from PIL import Image
from video_pixels import rgba

from gsanet import GsanetError, Segmenter, open_clip, render, segment_to_folder

pytestmark = [pytest.mark.fake_networks, pytest.mark.usefixtures("known_masks")]


@pytest.fixture
def folder(segmenter, clip, tmp_path, monkeypatch):
    """Cropped results with a file of the user. Nothing can be segmented afterwards."""
    save = ["masks", "ids", "overlay", "cutout", "composite"]
    folder = segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save=save, background="red", crop=True)
    (folder / "cutout" / "notes.txt").write_text("mine")
    monkeypatch.delattr(Segmenter, "stream")
    return folder


def contents(folder):
    return {file.relative_to(folder).as_posix(): file.read_bytes() for file in folder.rglob("*.*")}


def summary(folder):
    return json.loads((folder / "summary.json").read_text())


def test_a_file_has_the_edited_masks_and_only_the_new_edits(folder, tmp_path):
    Image.new("L", (96, 64)).save(folder / "masks" / "00001.png")
    before = contents(folder)
    frames = rgba(render(folder, tmp_path / "a.mov", outline=(0, 0, 255), outline_width=4))
    assert frames.shape == (4, 64, 96, 4) and not frames[1, ..., 3].any()
    assert frames[0, 30, 9].tolist() == pytest.approx((0, 0, 255, 255), abs=4) and contents(folder) == before


def test_each_stored_object_gets_a_file(folder, tmp_path):
    files = []
    render(folder, tmp_path / "p{id}.mov", crop=True, on_file=files.append)
    assert [(file.name, rgba(file).shape[1:3]) for file in files] == [("p1.mov", (32, 40)), ("p2.mov", (34, 24))]


def test_other_edits_change_all_cutouts_and_nothing_else(folder):
    before = contents(folder)
    with pytest.raises(GsanetError, match="has composite, cutout already: --overwrite"):
        render(folder, save="matte", grow=2)
    assert contents(folder) == before
    assert render(folder, save="matte", grow=2, overwrite=True) == folder
    assert [open_clip(folder / name).width for name in ("cutout", "matte", "composite.mp4")] == [96] * 3
    changed = {name.partition("/")[0] for name, content in before.items() if contents(folder)[name] != content}
    assert changed == {"cutout", "composite.mp4", "summary.json"}
    assert (folder / "cutout" / "notes.txt").read_text() == "mine"
    assert (summary(folder)["edits"], summary(folder)["background"]) == ({"grow": 2}, "red")
    assert "crop_box" not in summary(folder) and "matte" in summary(folder)["saved"]


def test_a_format_is_added_beside_the_cutouts(folder):
    before, stored = contents(folder), summary(folder)
    render(folder, save="rle")
    del before["summary.json"]
    assert before.items() < contents(folder).items()
    assert summary(folder) == stored | {"saved": sorted([*stored["saved"], "rle"])}


def test_another_background_replaces_the_composite(folder):
    render(folder, background="transparent", overwrite=True)
    assert [file.name for file in folder.glob("composite.*")] == ["composite.webm"]


def test_another_folder_is_a_result_of_its_own(folder, segmenter, clip, tmp_path):
    moved = clip.rename(tmp_path / "renamed.mp4")
    with pytest.raises(GsanetError, match="--clip says where it is now"):
        render(folder, tmp_path / "new")
    new = render(folder, tmp_path / "new", clip=moved, blur=30, aspect="1:1")
    assert summary(new)["saved"] == ["composite", "cutout", "ids", "masks", "overlay"]
    assert summary(new)["background"] == "blur" and rgba(new / "composite.mp4").shape == (4, 70, 70, 4)
    assert np.array_equal(*(Image.open(own / "masks" / "00002.png") for own in (folder, new)))
    assert not (new / "masks" / "00002.png").samefile(folder / "masks" / "00002.png")
    with pytest.raises(GsanetError, match="exists already: --overwrite"):
        render(folder, tmp_path / "new", clip=moved)


@pytest.mark.parametrize(
    ("out", "options", "message"),
    [
        (None, {"save": "flow"}, "flow needs the network"),
        (None, {"save": "coco", "grow": 2}, "grow changes only cut-outs"),
        ("a.mov", {"blur": 20, "background": "red"}, "blur is the strength of the background blur"),
        ("a.mov", {"fether": 2}, "fether"),
        ("p{id}", {}, "needs a file as --out"),
        ("out/clip/masks/00000.png", {"overwrite": True}, "single image"),
    ],
)
def test_refusals_change_nothing(folder, tmp_path, out, options, message):
    before = contents(tmp_path)
    with pytest.raises(GsanetError, match=message):
        render(folder, out and tmp_path / out, **options)
    assert contents(tmp_path) == before
