"""Scores a detector on photographs of COCO that training leaves out."""

from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.segment.networks.crops import crop_input_size
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FULL_FRAME
from gsanet.utils.masks import object_mask
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.resize import resize
from train_networks.encoder import encode
from train_networks.labels.detr import box_area, box_iou, mask_box
from train_networks.labels.photographs import Ids, read_labelled
from train_networks.labels.records import Record

SIDE = 280
"""Of the detector's input in the engine."""

MIN_AREAS = {"people": 0.02, "held": 0.005}
"""Of the box of a thing that counts, relative to its image."""

FOUND = 0.5
"""IoU of the boxes of a thing and of the proposal that finds it."""


class EncodedPhotograph(NamedTuple):
    """A photograph with model-labelled things."""

    features: NDArray[np.float16]
    ids: Ids
    people: Ids
    held: Ids
    """The IDs of the people, and of the things with an owner."""


def encode_photograph(data: Path, record: Record) -> EncodedPhotograph:
    """Encodes a whole photograph, as the engine does."""
    rgb, ids, things, _ = read_labelled(data, record)
    image = brighten_shadows(resize(rgb, crop_input_size(FULL_FRAME, record.size, SIDE, REFINER_MULTIPLE)))
    people = np.array([id for id, thing in things.items() if thing.kind == Kind.PERSON], np.uint8)
    held = np.array([id for id, thing in things.items() if thing.owner], np.uint8)
    return EncodedPhotograph(encode(image).astype(np.float16), ids, people, held)


def found_things(photograph: EncodedPhotograph, things: list[Detection]) -> dict[str, list[bool]]:
    """For each person and each held thing of a photograph, whether one of the *things* has its box."""
    boxes = [mask_box(object_mask(resize(thing.probability, photograph.ids.shape[:2]))) for thing in things]
    found = {}
    for name, min_area in MIN_AREAS.items():
        truths = [mask_box(photograph.ids == id) for id in getattr(photograph, name)]
        large = [truth for truth in truths if box_area(truth) > min_area * photograph.ids.size]
        found[name] = [any(box_iou(truth, box) >= FOUND for box in boxes) for truth in large]
    return found
