"""Labels an image: COCO, DETR or OWL-ViT gives the boxes, and SAM 2.1 draws the outlines. These are model-labelled."""

from functools import partial, reduce
from pathlib import Path

import numpy as np

from gsanet.data.mask_rules import read_mask_annotation
from gsanet.utils.masks import distance_to, fill_holes
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size, resize, resize_mask
from train_networks.labels.detr import SURE, Detector, box_area, box_iou, inside_box, mask_box
from train_networks.labels.owl import SubjectFinder
from train_networks.labels.photographs import read_image
from train_networks.labels.records import UNNAMED, Label, Record, decode_mask, encode_mask
from train_networks.labels.sam import Sam
from train_networks.labels.sources import (
    DAVIS,
    DUTS,
    HELD,
    RIDDEN,
    ROOMS,
    WORN,
    Job,
    NamedBox,
    image_file,
    is_animal_class,
    mask_file,
)
from train_networks.labels.subjects import FOOD, PORTRAIT, with_subject

SAM, SAM_SIDE = "facebook/sam2.1-hiera-base-plus", 1024
"""At a smaller side, its outlines are hardly better than those of the tiny model."""

MAX_SIDE = 640
"""Larger images are reduced."""

MIN_AREA, MAX_DETECTIONS = 0.0015, 12
"""The area is that of a box, relative to the image."""

SURFACES = {"dining table", "bed"}
"""Classes of COCO whose boxes mostly show other things."""

TOUCH = 3
"""Pixels between two masks that touch."""

NamedMask = tuple[str, Mask]


class Labeller:
    """DETR, OWL-ViT and SAM 2.1."""

    def __init__(self) -> None:
        self._detector = Detector()
        self._subject_finder = SubjectFinder()
        self._sam = Sam(SAM, SAM_SIDE)

    def __call__(self, data: Path, job: Job) -> Record:
        """The labels of an image in the folder *data*."""
        file = image_file(data, job.source, job.name)
        image = read_image(file, job.source, job.name)
        size = job.size or limited_size((image.shape[0], image.shape[1]), MAX_SIDE)
        image, boxes = resize(image, size), job.boxes
        if boxes is None:
            boxes = self._detect(image)
        if job.subject:
            boxes = with_subject(boxes, job.subject, partial(self._subject_finder, image))
        if job.source in (DUTS, DAVIS):
            category = _single_category(job.name, boxes, resize_mask(read_mask_annotation(mask_file(file)), size))
            if category is not None:
                return Record(job.source, job.name, size, [Label(category, None)], encode_mask(np.zeros(size, bool)))
        self._sam.set_image(image)
        things, ignored = self._outline(boxes, size)
        if job.subject == PORTRAIT:
            things = [(category, _with_tie(mask)) for category, mask in things]
        if job.subject == FOOD:
            things = as_one_dish(things)
        if job.source == ROOMS:
            taken = np.any([np.zeros(size, bool), *(mask for _, mask in things)], axis=0)
            things += [(UNNAMED, mask) for mask in self._sam.detect(taken)]
        record = Record(job.source, job.name, size, assign_owners(things), encode_mask(ignored))
        record = ignore_lost_people(record, boxes)
        return record._replace(segments=self._segments(record)) if job.has_segments else record

    def _segments(self, record: Record) -> list[str]:
        masks = [decode_mask(own or "", record.size) for own in (record.ignored, *(own.mask for own in record.things))]
        return [*map(encode_mask, self._sam.segments(np.logical_or.reduce(masks)))]

    def _detect(self, image: ImageArray) -> list[NamedBox]:
        return [NamedBox(own.category, own.box, own.score >= SURE) for own in self._detector(image)]

    def _outline(self, boxes: list[NamedBox], size: tuple[int, int]) -> tuple[list[NamedMask], Mask]:
        """The masks of the most important boxes, and a mask of the other boxes."""
        things: list[NamedMask] = []
        ignored = np.zeros(size, bool)
        for category, box, is_certain in sorted(boxes, key=_importance, reverse=True):
            if category in SURFACES:
                continue
            is_wanted = is_certain and len(things) < MAX_DETECTIONS and box_area(box) >= MIN_AREA * ignored.size
            mask = self._sam.outline(box) if is_wanted else None
            if mask is None:
                inside_box(box, ignored)[:] = True
            else:
                things.append((category, mask))
        return things, ignored


def _importance(thing: NamedBox) -> float:
    return box_area(thing.box) * (8 if thing.category in HELD else 1)


def _with_tie(mask: Mask) -> Mask:
    """SAM leaves a tie or a shirt out of the *mask* (H,W) of a portrait. They are holes that reach the lower border."""
    return fill_holes(np.pad(mask, ((0, 1), (0, 0)), constant_values=True))[:-1]


def as_one_dish(things: list[NamedMask]) -> list[NamedMask]:
    """Joins the masks of food and of its bowls. SAM outlines a plate without the food on it, so holes are filled."""
    masks = [mask for category, mask in things if category == FOOD]
    if not masks:
        return things
    dish, others = reduce(_join, masks), []
    reach = distance_to(dish) <= TOUCH
    for category, mask in things:
        if category == "bowl" and mask[reach].any():
            dish = _join(dish, mask)
        elif category != FOOD:
            others.append((category, mask))
    return [(FOOD, fill_holes(dish)), *others]


def _single_category(name: str, boxes: list[NamedBox], prominent: Mask) -> str | None:
    """The category of the *prominent* mask (H,W), if the image shows no other thing."""
    named = "animal" if is_animal_class(name) else UNNAMED
    certain = [own for own in boxes if own.is_certain]
    if not certain and all(own.category != "person" for own in boxes):
        return named
    if len(certain) == 1 and box_iou(certain[0].box, mask_box(prominent)) >= 0.8:
        return named if named == "animal" else certain[0].category
    return None


def assign_owners(things: list[NamedMask]) -> list[Label]:
    """Labels without overlap. Worn things join their person, and held or ridden things get an owner."""
    taken: Mask = np.zeros((1, 1), bool)
    visible = []
    for category, mask in sorted(things, key=lambda thing: np.count_nonzero(thing[1])):  # small things lie on top
        if np.count_nonzero(mask & ~taken) > 0.3 * np.count_nonzero(mask):
            visible.append((category, mask & ~taken))
            taken = taken | mask
    people = [mask for category, mask in reversed(visible) if category == "person"]
    reaches = [distance_to(mask) <= TOUCH for mask in people]
    others = []
    for category, mask in reversed(visible):
        contacts = [np.count_nonzero(mask & reach) * (4 * reach.sum() > mask.sum()) for reach in reaches]
        owner = int(np.argmax(contacts)) if any(contacts) and category in HELD | RIDDEN | WORN else None
        if owner is not None and category in WORN:
            people[owner] = _join(people[owner], mask)
        elif category != "person":
            others.append(Label(category, encode_mask(mask), owner))
    return [Label("person", encode_mask(mask)) for mask in people] + others


def ignore_lost_people(record: Record, boxes: list[NamedBox]) -> Record:
    """Removes the labels that have taken the place of a person. For the box of a cycle, SAM may outline its rider."""
    ignored = decode_mask(record.ignored, record.size)
    masks = [decode_mask(thing.mask or "", record.size) for thing in record.things]
    people = [mask_box(mask) for mask, thing in zip(masks, record.things, strict=True) if thing.category == "person"]
    lost = np.zeros_like(ignored)
    for category, box, _ in boxes:
        is_unlabelled = category == "person" and all(box_iou(box, other) < 0.3 for other in people)
        if is_unlabelled and not inside_box(box, ignored).all():
            inside_box(box, lost)[:] = True
    kept = [
        thing
        for mask, thing in zip(masks, record.things, strict=True)
        if thing.category == "person" or lost[mask].mean() < 0.5
    ]
    return record._replace(things=kept, ignored=encode_mask(ignored | lost))


def _join(first: Mask, second: Mask) -> Mask:
    """The union of two masks (H,W), without a seam."""
    return first | second | (distance_to(first) + distance_to(second) <= TOUCH + 1)
