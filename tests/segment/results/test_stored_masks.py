"""Further outputs of a finished clip are made from its masks."""

import json

import numpy as np
import pytest
from PIL import Image

from gsanet import GsanetError, Segmenter, segment_to_folder
from gsanet.results.store.stored_masks import agree_with_mask
from gsanet.video.images.io import write_ids, write_mask

pytestmark = pytest.mark.fake_networks


def add(segmenter, clip, out, save):
    return segment_to_folder(clip, out, segmenter=segmenter, save=save, existing="resume")


def test_outputs_are_added_from_corrected_masks(segmenter, short_clip, tmp_path, monkeypatch):
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save="masks")
    before = json.loads((folder / "summary.json").read_text())
    corrected = np.zeros((64, 96), bool)
    corrected[20:44, 30:60] = True
    write_mask(folder / "masks" / "00003.png", corrected)
    monkeypatch.setattr(Segmenter, "stream", None)  # the network is not used

    assert add(segmenter, short_clip, tmp_path, "cutout,matte,coco,composite,frames,yolo") == folder
    alpha = np.asarray(Image.open(folder / "cutout" / "00003.png"))[..., 3]
    assert np.abs(np.asarray(Image.open(folder / "matte" / "00003.png")) / 257 - alpha).max() < 0.51
    assert (alpha[24:40, 34:56] == 255).all() and not alpha[:14].any() and not alpha[:, 66:].any()
    coco = json.loads((folder / "coco.json").read_text())
    assert [item["bbox"] for item in coco["annotations"] if item["image_id"] == 4] == [[30, 20, 30, 24]]
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["saved"] == ["coco", "composite", "cutout", "frames", "masks", "matte", "yolo"]
    assert summary.pop("matting") == "lite"
    assert summary.pop("edits") == {}
    assert {**summary, "saved": 0} == {**before, "saved": 0, "background": "blur", "background_hash": ""}
    assert np.array_equal(np.asarray(Image.open(folder / "masks" / "00003.png")) > 0, corrected)
    assert [path.name for path in tmp_path.iterdir()] == ["tiny"]

    (folder / "masks" / "00002.png").unlink()
    with pytest.raises(GsanetError, match=r"00002\.png"):
        add(segmenter, short_clip, tmp_path, "overlay")
    assert not (folder / "overlay.mp4").exists() and (folder / "coco.json").exists()


def test_a_warning_says_that_earlier_outputs_are_outdated(segmenter, short_clip, tmp_path, caplog):
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save="masks,coco")
    add(segmenter, short_clip, tmp_path, "rle")
    assert "were edited" not in caplog.text
    write_mask(folder / "masks" / "00003.png", np.eye(64, 96) > 0)
    add(segmenter, short_clip, tmp_path, "cutout")
    assert f"gsanet correct {folder}" in caplog.text


def test_annotations_are_added_from_stored_ids(segmenter, short_clip, tmp_path):
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save="masks,ids")
    ids = np.zeros((64, 96), np.uint16)
    ids[10:30, 10:30], ids[10:30, 60:90] = 3, 5
    write_ids(folder / "ids" / "00000.png", ids)
    corrected = ids > 0
    corrected[30:34, 60:90] = True  # belongs to the nearest object
    corrected[10:12] = False
    write_mask(folder / "masks" / "00000.png", corrected)
    add(segmenter, short_clip, tmp_path, "coco,yolo")
    coco = json.loads((folder / "coco.json").read_text())
    objects = {item["track_id"]: item["bbox"] for item in coco["annotations"] if item["image_id"] == 1}
    assert objects == {3: [10, 12, 20, 18], 5: [60, 12, 30, 22]}
    assert len((folder / "yolo" / "labels" / "train" / "00000.txt").read_text().splitlines()) == 2


def test_the_message_names_only_the_output_that_cannot_be_added(segmenter, short_clip, tmp_path):
    tracked = Segmenter(segmenter.runtime, object="largest")
    segment_to_folder(short_clip, tmp_path, segmenter=tracked, save="masks")
    with pytest.raises(GsanetError, match=r"\(without yolo, which needs ids\)"):
        add(tracked, short_clip, tmp_path, "overlay,yolo")


def test_annotations_name_the_saved_frames(segmenter, tiny_frames, tmp_path):
    (tmp_path / "shots").mkdir()
    for i in range(3):
        Image.fromarray(tiny_frames[i]).save(tmp_path / "shots" / f"{i}.jpg")
    folder = segment_to_folder(tmp_path / "shots", tmp_path / "out", segmenter=segmenter, save="coco,yolo,frames")
    names = [image["file_name"] for image in json.loads((folder / "coco.json").read_text())["images"]]
    assert names == ["0.jpg", "1.jpg", "2.jpg"]
    for name in names:
        with Image.open(folder / "frames" / name) as image:
            assert (image.format, image.size) == ("JPEG", (96, 64))
    listed = [line for name in ("train", "val") for line in (folder / f"yolo/{name}.txt").read_text().split()]
    assert sorted(listed) == [f"./images/train/{name}" for name in names]
    assert all((folder / "yolo" / line).is_file() for line in listed)


def test_photo_gives_images(segmenter, tiny_frames, tmp_path):
    Image.fromarray(tiny_frames[0]).save(tmp_path / "photo.png")
    folder = segment_to_folder(tmp_path / "photo.png", tmp_path / "out", segmenter=segmenter, save="overlay,alpha")
    assert {path.name for path in folder.iterdir()} == {"overlay.png", "alpha.png", "summary.json"}


def test_probability_agrees_with_the_mask():
    mask = np.array([[True, True, False, False]])
    changed = agree_with_mask(np.array([[0.9, 0.2, 0.9, 0.2]], np.float32), mask, 0.3)
    assert ((changed > 0.3) == mask).all() and changed[0, [0, 3]].tolist() == pytest.approx([0.9, 0.2])
