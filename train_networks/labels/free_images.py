"""The images whose licenses allow commercial use. The model ``free`` learns only from them."""

import csv
from pathlib import Path
from typing import NamedTuple

from train_networks.labels.sources import COCO, COCO_TRAIN, COCO_VALIDATION, PHOTOGRAPHS, Job, read_coco_boxes

CREDITS = Path(__file__).with_name("free_images.tsv")

_COCO_SPLITS = {"val2017": COCO, "train2017": COCO_TRAIN}

_VALIDATION_STEP = 25
"""One of so many images of COCO is held out. There are too few to spare more."""


class Credit(NamedTuple):
    """The origin of an image."""

    split: str
    """Of COCO. It is empty for other photographs."""
    name: str
    """For other photographs, it is OWNER/REPOSITORY/PATH on GitHub."""
    subject: str
    """See :mod:`train_networks.labels.subjects`. It is empty for COCO."""
    license: str
    author: str
    """Empty for COCO, which does not record it."""
    url: str
    """Of the image on Flickr for COCO, and otherwise of a page about it."""


def read_credits() -> list[Credit]:
    """The rows of :data:`CREDITS`."""
    lines = CREDITS.read_text(encoding="utf-8").splitlines()
    return [Credit(**row) for row in csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE)]


def list_free_jobs(data: Path) -> list[Job]:
    """The images to label. DETR finds the boxes of those that the annotations of COCO in *data* lack."""
    boxes = {name: own for split in _COCO_SPLITS for name, (_, own) in read_coco_boxes(data, split).items()}
    credits = read_credits()
    coco = [Job(_COCO_SPLITS[own.split], own.name, boxes.get(own.name)) for own in credits if own.split]
    held_out = {job.name for job in coco[::_VALIDATION_STEP] if job.source == COCO}
    coco = [job._replace(source=COCO_VALIDATION) if job.name in held_out else job for job in coco]
    return coco + [Job(PHOTOGRAPHS, own.name, subject=own.subject) for own in credits if not own.split]
