"""Photographs of COCO with small people, whom ``--object people`` must find."""

import json
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from benchmarks.quality.belongings import draw_polygons
from benchmarks.quality.scores import Score
from gsanet import Segmenter
from gsanet.video.images.io import Mask, read_rgb
from train_networks.labels.records import COMMITTED, read_records

LOWEST, SMALL = 0.1, 0.25
"""Heights relative to that of the photograph: of the lowest person who counts, and of a small one."""


def find_small_people(coco: Path) -> Iterator[tuple[Path, list[Mask]]]:
    """The photographs with a small person, and the masks (H,W) of their people. No network has learned from them."""
    learned = {record.name for file in COMMITTED.parent.glob("*labels.jsonl.xz") for record in read_records(file)}
    content = json.loads((coco / "instances.json").read_text())
    (person,) = (category["id"] for category in content["categories"] if category["name"] == "person")
    annotations = [own for own in content["annotations"] if own["category_id"] == person and not own["iscrowd"]]
    for image in content["images"]:
        file, height = coco / "images" / image["file_name"], image["height"]
        people = [own for own in annotations if own["image_id"] == image["id"] and own["bbox"][3] >= LOWEST * height]
        if file.stem not in learned and any(own["bbox"][3] < SMALL * height for own in people):
            yield file, [draw_polygons([own], (height, image["width"])) for own in people]


def score_people(file: Path, people: list[Mask], segmenter: Segmenter) -> Score:
    """The share of the *people* of whom more than half is in the mask, and the lowest such part."""
    (mask,) = segmenter.segment([read_rgb(file)], object="people")
    covered = np.array([mask[person].mean() for person in people])
    return Score(100 * float(np.mean(covered > 0.5)), 100 * float(covered.min()))
