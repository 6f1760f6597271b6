"""A tiny data folder for the recipe of the bundled weights."""

import shutil
from fractions import Fraction

import cv2
import numpy as np
import pytest
from scipy.io import savemat

from gsanet.video import VideoWriter
from train_networks.clips.library import Library
from train_networks.labels.free_images import read_credits
from train_networks.labels.free_videos import FRAMES
from train_networks.labels.records import Label, Record, encode_mask, read_records, write_records
from train_networks.labels.sources import COCO, COCO_VALIDATION, FOLDERS, ROOMS, STREETS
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
def free_data(data, tmp_path):
    """Only two photographs with credited names: the person, and a room."""
    person, folder = read_records(data / "labels.jsonl")[0], tmp_path / FOLDERS[COCO]
    first, second = (credit.name for credit in read_credits()[:2])
    folder.mkdir(parents=True)
    shutil.copy(data / FOLDERS[COCO] / "1.jpg", folder / f"{first}.jpg")
    shutil.copy(data / FOLDERS[ROOMS] / "1_kitchen.jpg", folder / f"{second}.jpg")
    write_records(tmp_path / "free.jsonl", [person._replace(name=first), person._replace(name=second, things=[])])
    return FreeData(tmp_path, tmp_path / "free.jsonl")


@pytest.fixture
def free_video(free_data, monkeypatch):
    """Gives the *free_data* one video of SA-V, in which a red square moves to the right. Returns its masks."""
    masks = np.zeros((FRAMES, *SIZE), bool)
    for number, mask in enumerate(masks):
        mask[40:80, 8 * number : 8 * number + 40] = True
    folder = free_data.folder / "real_clips/VideoMaMa/mav_sav"
    folder.mkdir(parents=True)
    for part, color in {"rgb": (230, 20, 20), "mask": (255, 255, 255)}.items():
        with VideoWriter(folder / f"square_{part}.mp4", Fraction(4)) as writer:
            for mask in masks:
                writer.write(mask[..., None] * np.uint8(color))
    monkeypatch.setattr("train_networks.training_data.read_video_names", lambda: ["square"])
    return masks
