"""A tiny data folder for the recipe of the bundled weights."""

import shutil
from fractions import Fraction

import cv2
import numpy as np
import pytest
from scipy.io import savemat

from gsanet.video import VideoWriter
from train_networks.clips.library import Library
from train_networks.labels.clip_records import ClipRecord
from train_networks.labels.free_files import Credit
from train_networks.labels.free_videos import REPOSITORY
from train_networks.labels.records import Label, Record, encode_mask, read_records, write_records
from train_networks.labels.sources import COCO, COCO_VALIDATION, FOLDERS, ROOMS, STREETS, clip_path, split_name
from train_networks.training_data import FreeData
from worlds import make_world

SIZE = (120, 160)


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    """All data sets, and ``labels.jsonl``. In each photograph, a red person holds a blue thing beside a green one."""
    root = make_world(tmp_path_factory.mktemp("data"))
    person, cup, plant = np.zeros((3, *SIZE), bool)
    person[20:110, 50:90], cup[50:75, 90:115], plant[70:115, 5:40] = True, True, True
    room = np.random.default_rng(0).integers(90, 130, (*SIZE, 3), np.uint8)
    bgr = room.copy()
    bgr[person], bgr[cup], bgr[plant] = (0, 0, 255), (255, 0, 0), (0, 255, 0)
    images = {f"{FOLDERS[COCO]}/1.jpg": bgr, f"{FOLDERS[COCO]}/2.jpg": bgr, f"{FOLDERS[ROOMS]}/1_kitchen.jpg": room}
    images["clothing-co-parsing/photos/0900.jpg"] = bgr
    for name, image in images.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        cv2.imwrite(str(root / name), image)
    (root / STREETS).mkdir(parents=True)
    for name in ("0900", "0901"):
        savemat(root / STREETS / f"{name}.mat", {"groundtruth": (14 * person + 2 * cup).astype(np.uint8)})
    things = [
        Label("person", encode_mask(person)),
        Label("cup", encode_mask(cup), 0),
        Label("vase", encode_mask(plant)),
    ]
    sources = {COCO: "1", COCO_VALIDATION: "2"}
    records = [Record(source, name, SIZE, things, encode_mask(person & cup)) for source, name in sources.items()]
    write_records(root / "labels.jsonl", records)
    return root


@pytest.fixture(scope="module")
def library(data):
    return Library.open(data, read_records(data / "labels.jsonl"))


@pytest.fixture
def add_credit(monkeypatch):
    """Replaces the credits of the training data with those that it is called for."""
    credits = []
    monkeypatch.setattr("train_networks.training_data.read_credits", lambda: credits)

    def add(name, **fields):
        credits.append(Credit(name, "", "", "", "", "CC0", "", "")._replace(**fields))
        return credits[-1]

    return add


@pytest.fixture
def free_data(data, tmp_path, monkeypatch, add_credit):
    """Only two photographs: the person, and a room."""
    person, folder = read_records(data / "labels.jsonl")[0], tmp_path / FOLDERS[COCO]
    folder.mkdir(parents=True)
    shutil.copy(data / FOLDERS[COCO] / "1.jpg", folder)
    shutil.copy(data / FOLDERS[ROOMS] / "1_kitchen.jpg", folder / "2.jpg")
    for name in "12":
        add_credit(name, split="val2017")
    write_records(tmp_path / "free.jsonl", [person, person._replace(name="2", things=[])])
    write_records(tmp_path / "clips.jsonl", [])
    monkeypatch.setattr(FreeData, "clip_labels", tmp_path / "clips.jsonl")
    return FreeData(tmp_path, tmp_path / "free.jsonl")


@pytest.fixture
def free_video(free_data, add_credit):
    """Gives the *free_data* videos in which a red square moves to the right. Returns their masks.

    One has a video of its masks. Of two others, frames 2 to 11, and frames 1 and 3 are labelled.
    """
    masks = np.zeros((12, *SIZE), bool)
    for number, mask in enumerate(masks):
        mask[40:80, 8 * number : 8 * number + 40] = True
    videos = {
        f"{REPOSITORY}/square_rgb.mp4": "0:12:1",
        "owner/name/track.mp4": "2:12:1",
        "owner/name/pair.mp4": "1:4:2",
    }
    _, *labelled = (add_credit(name, frames=frames) for name, frames in videos.items())
    for name, color in (dict.fromkeys(videos, (230, 20, 20)) | {f"{REPOSITORY}/square_mask.mp4": (255,) * 3}).items():
        file = clip_path(free_data.folder, *split_name(name))
        file.parent.mkdir(parents=True, exist_ok=True)
        with VideoWriter(file, Fraction(4)) as writer:
            for mask in masks:
                writer.write(mask[..., None] * np.uint8(color))
    clips = [
        ClipRecord(*split_name(own.name), own.indices.start, [*map(encode_mask, masks[own.indices])], own.indices.step)
        for own in labelled
    ]
    write_records(free_data.clip_labels, clips)
    return masks
