"""The data sets in the layout of their official downloads, and the choice of the images to label."""

import json
import re
from collections import defaultdict
from functools import cache
from itertools import zip_longest
from pathlib import Path
from typing import NamedTuple

import numpy as np

from gsanet.data.layout import image_pairs, sequences
from gsanet.utils.errors import GsanetError
from train_networks.labels.detr import Box, box_area, box_iou

COCO, COCO_TRAIN, COCO_VALIDATION = "coco", "coco-train", "coco-validation"
DUTS, DAVIS, ROOMS, PHOTOGRAPHS, FRAMES = "duts", "davis", "rooms", "photographs", "frames"
"""The sources of labelled images."""

FOLDERS = {
    COCO: "coco/val2017",
    COCO_TRAIN: "coco/train2017",
    COCO_VALIDATION: "coco/val2017",
    DUTS: "DUTS_train/RGB",
    DAVIS: "DAVIS_train/RGB",
    ROOMS: "Houses-dataset/Houses Dataset",
    PHOTOGRAPHS: "photographs",
}

STREETS, STREET_IMAGES = "clothing-co-parsing/annotations/pixel-level", 900
"""The folder with the labels of the street photographs, and their number. The later ones are test data."""

HELD_OUT = (
    *("bmx-bumps", "breakdance-flare", "car-turn", "dog-agility", "elephant", "hike", "horsejump-low", "lucia"),
    *("mallard-water", "motorbike", "rhino", "scooter-gray", "stroller", "swing", "train"),
)
"""Videos of DAVIS train that ``make quality`` scores."""

HELD = {
    *("umbrella", "handbag", "suitcase", "frisbee", "sports ball", "kite", "baseball bat", "tennis racket", "bottle"),
    *("wine glass", "cup", "fork", "knife", "spoon", "banana", "apple", "sandwich", "orange", "hot dog", "donut"),
    *("remote", "cell phone", "book", "scissors", "teddy bear", "toothbrush", "hair drier"),
    *("product", "food", "garment"),
}
RIDDEN = {"bicycle", "motorcycle", "horse", "skis", "snowboard", "skateboard", "surfboard"}
WORN = {"tie", "backpack", "baseball glove"}
"""Categories that belong to a person whom they touch."""

VALIDATION_IMAGES = 150

_MIN_PERSON, _MIN_THING = 0.06, 0.003
"""Area of a box, relative to its image."""

_FRAME_STEP = 15


class NamedBox(NamedTuple):
    """The box of a thing."""

    category: str
    box: Box
    is_certain: bool = True
    """False for a crowd, and for an unsure detection."""


class Job(NamedTuple):
    """An image to label."""

    source: str
    name: str
    """Of its file, without the extension. :data:`PHOTOGRAPHS` have the whole path, and frames a :func:`frame_name`."""
    boxes: list[NamedBox] | None = None
    """None if the data set has no boxes."""
    subject: str = ""
    """What one of the :data:`PHOTOGRAPHS` shows: see :mod:`train_networks.labels.subjects`."""
    size: tuple[int, int] | None = None
    """(H,W) of the labels. None keeps the proportions of the file."""
    has_segments: bool = False
    """Whether the background gets labels, too."""


def split_name(name: str) -> tuple[str, str]:
    """The repository and the path of a file with the *name* OWNER/REPOSITORY/PATH."""
    owner, repository, path = name.split("/", 2)
    return f"{owner}/{repository}", path


def frame_name(video: str, index: int) -> str:
    """OWNER/REPOSITORY/PATH#INDEX."""
    return f"{video}#{index}"


def file_name(name: str) -> str:
    """The video of a :func:`frame_name`. Any other *name* stays as it is."""
    return re.sub(r"#\d+$", "", name)


def clip_path(data: Path, repository: str, path: str) -> Path:
    """The place of a clip of a *repository* on GitHub, in the folder *data*."""
    return data / "real_clips" / repository.partition("/")[2] / path


def clip_file(data: Path, repository: str, path: str) -> Path:
    """Like :func:`clip_path`. Raises a GsanetError if *data* lacks the clip."""
    if not (file := clip_path(data, repository, path)).is_file():
        raise GsanetError(f"there is no {file} of {repository}: train_networks/README.md lists the data sets")
    return file


def image_file(data: Path, source: str, name: str) -> Path:
    """The image of a *source* with this *name* and any extension. Raises a GsanetError if *data* lacks it."""
    if source == FRAMES:
        return clip_file(data, *split_name(file_name(name)))
    folder = data / FOLDERS[source]
    file = folder / name if source == PHOTOGRAPHS else _files_by_name(folder).get(name)
    if file is None or not file.is_file():
        raise GsanetError(f"{folder} lacks the image {name}: train_networks/README.md lists the data sets")
    return file


@cache
def _files_by_name(folder: Path) -> dict[str, Path]:
    return {file.stem: file for file in folder.glob("*")}


def mask_file(image: Path) -> Path:
    """The mask of an *image* of DUTS or DAVIS."""
    return image.parents[1] / "GT" / f"{image.stem}.png"


def list_jobs(data: Path) -> list[Job]:
    """The images of the folder *data* in the order of labelling. The sources take turns, so any prefix is useful."""
    coco, duts, rooms = _coco_jobs(data), _duts_jobs(data), _room_jobs(data)
    turns = zip_longest(*(coco[start::11] for start in range(11)), *(duts[start::6] for start in range(6)), rooms)
    mixed = [job for turn in turns for job in turn if job is not None]
    return mixed[:700] + _davis_jobs(data) + mixed[700:]


def read_coco_boxes(data: Path, split: str = "val2017") -> dict[str, tuple[int, list[NamedBox]]]:
    """Area and boxes of each image of a *split* of COCO, by its name."""
    content = json.loads((data / f"coco/annotations/instances_{split}.json").read_text())
    categories = {category["id"]: category["name"] for category in content["categories"]}
    boxes = defaultdict(list)
    for annotation in content["annotations"]:
        left, top, width, height = annotation["bbox"]
        box = np.array([left, top, left + width, top + height], np.float32)
        boxes[annotation["image_id"]].append(
            NamedBox(categories[annotation["category_id"]], box, not annotation["iscrowd"])
        )
    return {f"{own['id']:012d}": (own["width"] * own["height"], boxes[own["id"]]) for own in content["images"]}


def _coco_jobs(data: Path) -> list[Job]:
    """Images with a large person, in random order. Those in which a thing touches the person come first."""
    excluded = Path(__file__).with_name("excluded_images.txt").read_text().splitlines()
    images = sorted(read_coco_boxes(data).items())
    with_thing: list[Job] = []
    others: list[Job] = []
    for number in np.random.default_rng(0).permutation(len(images)):
        name, (area, boxes) = images[number]
        people = [own.box for own in boxes if own.category == "person" and box_area(own.box) > _MIN_PERSON * area]
        things = [own.box for own in boxes if own.category in HELD | RIDDEN and box_area(own.box) > _MIN_THING * area]
        if people and name not in excluded:
            touches = any(box_iou(person, thing) > 0 for person in people for thing in things)
            (with_thing if touches else others).append(Job(COCO, name, boxes))
    validation = [job._replace(source=COCO_VALIDATION) for job in with_thing[:VALIDATION_IMAGES]]
    return validation + with_thing[VALIDATION_IMAGES:] + others


def _duts_jobs(data: Path) -> list[Job]:
    """The classes of ImageNet take turns, because DUTS has hundreds of golf balls and few guitars."""
    pairs = image_pairs(data / "DUTS_train", check_sizes=False)
    rng, counts, ranked = np.random.default_rng(0), defaultdict[str, int](int), []
    for number in rng.permutation(len(pairs)):
        name = pairs[number].name
        group = name.split("_")[0]
        counts[group] += 1
        weight = 1 if is_animal_class(name) else 4 if group.startswith("n") else 60  # other groups mix all classes
        ranked.append(((counts[group] - rng.random()) / weight, name))
    return [Job(DUTS, name) for _, name in sorted(ranked)]


def is_animal_class(name: str) -> bool:
    """Whether the *name* of an image of DUTS begins with a class of animals. WordNet numbers them consecutively."""
    return "n01300000" < name < "n02660000"


def _davis_jobs(data: Path) -> list[Job]:
    videos = [own for own in sequences(data / "DAVIS_train", check_sizes=False) if own.name not in HELD_OUT]
    return [Job(DAVIS, frame.name) for video in videos for frame in video.frames[::_FRAME_STEP]]


def room_names(data: Path) -> list[str]:
    """The names of the rooms. The other images show houses from outside."""
    return [file.stem for file in _list_files(data / FOLDERS[ROOMS], "*.jpg") if "frontal" not in file.name]


def street_labels(data: Path) -> list[Path]:
    """The files with the labels of the street photographs for training."""
    return [file for file in _list_files(data / STREETS, "*.mat") if int(file.stem) <= STREET_IMAGES]


def _list_files(folder: Path, pattern: str) -> list[Path]:
    if files := sorted(folder.glob(pattern)):
        return files
    raise GsanetError(f"{folder} has no files {pattern}: train_networks/README.md lists the data sets")


def _room_jobs(data: Path) -> list[Job]:
    names = room_names(data)
    return [Job(ROOMS, names[number]) for number in np.random.default_rng(0).permutation(len(names))]
