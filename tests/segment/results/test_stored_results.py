"""``--resume``, ``correct`` and ``render`` have the same guards, and keep the work of the user."""

import json
import shutil
from contextlib import nullcontext

import numpy as np
import pytest
from follow_network import Network
from PIL import Image

from gsanet import GsanetError, render, segment_to_folder
from gsanet.results.correct import folder as correct
from gsanet.results.store.folder_locks import lock_folders
from gsanet.segment.matting import guided_filter

pytestmark = [pytest.mark.fake_networks, pytest.mark.usefixtures("known_masks")]

SAVED = ["masks", "ids", "cutout"]


@pytest.fixture
def folder(segmenter, clip, tmp_path):
    return segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save=SAVED, matting="none")


@pytest.fixture(params=["resume", "correct", "render"])
def rewrite(request, folder, segmenter, clip, monkeypatch):
    """Writes cut-outs into the folder."""
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: Network())
    resume = {"segmenter": segmenter, "save": [*SAVED, "composite"], "matting": "none", "existing": "resume"}
    return {
        "resume": lambda: segment_to_folder(clip, folder.parent, **resume),
        "correct": lambda: correct.correct_results(folder, frames=["1"]),
        "render": lambda: render(folder, save="composite"),
    }[request.param]


def contents(folder):
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def summary(folder):
    return json.loads((folder / "summary.json").read_text())


def change_source(folder, clip):
    clip.write_bytes(clip.read_bytes().replace(b"Lavf", b"Lavg"))


def damage_summary(folder, clip):
    (folder / "summary.json").write_text((folder / "summary.json").read_text().replace("\n}", ",\n}"))


def name_own_matting(folder, clip):
    (folder / "summary.json").write_text(json.dumps(summary(folder) | {"matting": "0123abcd"}))


def shrink_mask(folder, clip):
    Image.new("L", (9, 9)).save(folder / "masks" / "00001.png")


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (change_source, "has changed"),
        (damage_summary, r"summary\.json is not JSON .*line \d+"),
        (shrink_mask, "scale it to 96x64"),
    ],
)
def test_a_guard_names_the_cause_and_changes_nothing(rewrite, folder, clip, damage, message):
    damage(folder, clip)
    before = contents(folder.parent)
    with pytest.raises(GsanetError, match=message):
        rewrite()
    assert contents(folder.parent) == before


@pytest.mark.parametrize("rewrite", ["resume", "correct"], indirect=True)
def test_a_missing_matting_network_changes_nothing(rewrite, folder, clip):
    test_a_guard_names_the_cause_and_changes_nothing(rewrite, folder, clip, name_own_matting, "matting")


def test_a_linked_folder_stays_a_link_and_shares_its_lock(rewrite, folder, tmp_path):
    real, before = folder.rename(tmp_path / "elsewhere"), summary(tmp_path / "elsewhere")
    folder.symlink_to(real)
    with lock_folders([real]), pytest.raises(GsanetError, match="another run"):
        rewrite()
    rewrite()
    assert folder.is_symlink() and summary(real) != before


@pytest.mark.parametrize("is_inside", [False, True])
def test_files_links_and_empty_folders_of_the_user_stay(rewrite, folder, tmp_path, monkeypatch, is_inside):
    names = ("composite.mov", "alpha.webm", "cutout/best.png")
    for name in names:
        (folder / name).write_text("mine")
    (folder / "empty").mkdir()
    (tmp_path / "music").mkdir()
    (folder / "link").symlink_to(tmp_path / "music")
    (folder / "unplugged").symlink_to(tmp_path / "disk")
    monkeypatch.chdir(folder if is_inside else tmp_path)
    rewrite()
    assert all((folder / name).read_text() == "mine" for name in names) and (folder / "empty").is_dir()
    assert [(folder / name).readlink().name for name in ("link", "unplugged")] == ["music", "disk"]


def test_a_stored_matting_none_holds(rewrite, folder, monkeypatch):
    filtered, fit = [], guided_filter._fit
    monkeypatch.setattr(guided_filter, "_fit", lambda *inputs: filtered.append(1) or fit(*inputs))
    rewrite()
    assert filtered and summary(folder)["matting"] == "none"


@pytest.mark.parametrize("rewrite", ["resume", "render"], indirect=True)
def test_a_new_output_does_not_replace_a_file_of_its_name(rewrite, folder):
    (folder / "composite.mp4").write_text("mine")
    with pytest.raises(GsanetError, match=r"composite\.mp4 exists already"):
        rewrite()
    assert (folder / "composite.mp4").read_text() == "mine"


def test_overwrite_removes_only_the_outputs_of_the_last_run(folder, segmenter, clip):
    render(folder, folder / "alpha.webm")
    segment_to_folder(clip, folder.parent, segmenter=segmenter, save="masks", existing="overwrite")
    assert {path.name for path in folder.iterdir()} == {"alpha.webm", "masks", "summary.json"}


def test_rendering_into_other_results_keeps_their_masks(folder, tmp_path):
    other = shutil.copytree(folder, tmp_path / "b" / "clip")
    Image.new("L", (96, 64), 255).save(other / "masks" / "00001.png")
    render(folder, other.parent, save="alpha", overwrite=True)
    assert np.all(Image.open(other / "masks" / "00001.png"))
    assert summary(other) == summary(folder) | {"saved": sorted([*SAVED, "alpha"])}


@pytest.mark.parametrize("names", [("take_9", "take_10"), ("cat", "dog")])
def test_overwrite_tells_frames_from_other_images(segmenter, tmp_path, names):
    (tmp_path / "images").mkdir()
    for name in names:
        Image.new("RGB", (96, 64)).save(tmp_path / "images" / f"{name}.png")
    folder = segment_to_folder(tmp_path / "images", tmp_path / "out", segmenter=segmenter, save="masks,frames,yolo")
    mine = shutil.copy(folder / "masks" / f"{names[0]}.png", folder / "masks" / f"{names[0]} copy.png")
    segment_to_folder(tmp_path / "images", folder.parent, segmenter=segmenter, save="coco", existing="overwrite")
    assert contents(folder).keys() == {mine, folder / "coco.json", folder / "summary.json"}


@pytest.mark.parametrize("save", ["alpha", "masks", "masks,ids"])
def test_rendering_onto_another_clip_deletes_nothing(folder, segmenter, clip, tmp_path, caplog, save):
    (tmp_path / "b").mkdir()
    change_source(folder, other_clip := shutil.copy(clip, tmp_path / "b" / "clip.mp4"))
    other = segment_to_folder(other_clip, tmp_path / "b", segmenter=segmenter, save=SAVED, grow=3)
    kept = {file: data for file, data in contents(other).items() if file.parent.name not in ("clip", *save.split(","))}
    for _ in range(2):
        assert render(folder, other.parent, save=save, overwrite=True) == other
    assert kept.items() < contents(other).items() and caplog.text.count("another clip") == 1
    assert (summary(other)["source"], summary(other)["saved"]) == (str(clip), sorted(save.split(",")))
    with nullcontext() if "ids" in save else pytest.raises(GsanetError, match="belongs to another clip"):
        render(other, tmp_path / "again", save="coco")
