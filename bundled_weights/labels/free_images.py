"""The images of COCO whose licenses allow commercial use. The model ``free`` learns only from them."""

import csv
from pathlib import Path
from typing import NamedTuple

from bundled_weights.labels.sources import COCO, COCO_TRAIN, COCO_VALIDATION, Job, read_coco_boxes

CREDITS = Path(__file__).with_name("free_images.tsv")

_SOURCES = {"val2017": COCO, "train2017": COCO_TRAIN}

_VALIDATION_STEP = 25
"""One of so many images is held out. There are too few to spare more."""


class Credit(NamedTuple):
    """An image, as the annotations of COCO describe it."""

    split: str
    name: str
    license: str
    url: str
    """On Flickr."""


def read_credits() -> list[Credit]:
    """The rows of :data:`CREDITS`."""
    return [Credit(**row) for row in csv.DictReader(CREDITS.read_text().splitlines(), delimiter="\t")]


def list_free_jobs(data: Path) -> list[Job]:
    """The images to label. DETR finds the boxes of those that the annotations in *data* lack."""
    boxes = {name: own for split in _SOURCES for name, (_, own) in read_coco_boxes(data, split).items()}
    jobs = [Job(_SOURCES[credit.split], credit.name, boxes.get(credit.name)) for credit in read_credits()]
    held_out = {job.name for job in jobs[::_VALIDATION_STEP] if job.source == COCO}
    return [job._replace(source=COCO_VALIDATION) if job.name in held_out else job for job in jobs]
