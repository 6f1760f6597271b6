"""Reads the images with labelled things: model-labelled ones of DUTS and DAVIS, and those of COCO."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from pycocotools.coco import COCO

from bundled_weights.things.labels import UNLABELLED, Labels
from gsanet.data.layout import FrameFiles
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.segment.networks.things import SURROUNDINGS, Kind, kind_of
from gsanet.segment.result import nearest_label
from gsanet.utils.masks import large_components
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb

VALIDATION_STEP = 10
"""Every tenth image of COCO is for validation."""


class Instance(NamedTuple):
    """A thing in an image."""

    mask: Mask
    kind: int
    prominent: float
    """1 or 0. NaN if the data set does not tell."""


class LabelledImage(NamedTuple):
    """An image (H,W,3) with its things, which do not overlap."""

    rgb: ImageArray
    things: list[Instance]
    ignored: Mask
    """Pixels that may show a person or an animal without a mask."""


def read_labelled(files: FrameFiles, labels: Labels) -> LabelledImage:
    """An image with model-labelled things. What the prominent mask has beside them is one more thing."""
    masks = [labels.ids == number for number in range(1, len(labels.kinds) + 1)]
    things = [
        Instance(mask, int(kind), float(_is_in(mask, labels)))
        for mask, kind in zip(masks, labels.kinds, strict=True)
        if mask.any()
    ]
    rest = labels.prominent & ~np.isin(labels.ids, [n for n, mask in enumerate(masks, 1) if _is_in(mask, labels)])
    if any(thing.prominent for thing in things):  # two outlines of the same thing differ a little
        rest = cv2.morphologyEx(rest.view(np.uint8), cv2.MORPH_OPEN, np.ones((7, 7), np.uint8)) > 0
    parts = [mask for mask in large_components(rest, 0) if mask.sum() > 0.1 * labels.prominent.sum()]
    things = _with_drawn_outline([*things, *(Instance(mask, Kind.OTHER, 1) for mask in parts)], labels.prominent)
    ignored = labels.ids == UNLABELLED
    return LabelledImage(read_rgb(files.rgb), with_held_things(things), ignored)


def read_prominent(files: FrameFiles) -> LabelledImage:
    """An image without labels. The mask of its data set is its only thing."""
    assert files.gt is not None
    mask = read_mask_annotation(files.gt)
    return LabelledImage(read_rgb(files.rgb), [Instance(mask, Kind.OTHER, 1)], np.zeros_like(mask))


def _is_in(mask: Mask, labels: Labels) -> bool:
    return bool(2 * np.count_nonzero(labels.prominent[mask]) > np.count_nonzero(mask))


def _with_drawn_outline(things: list[Instance], prominent: Mask) -> list[Instance]:
    """Shares the *prominent* mask among its things. People drew it, so its outline is better than that of SAM."""
    ids = np.zeros(prominent.shape, np.uint16)
    for id, thing in enumerate(things, 1):
        if thing.prominent:
            ids[thing.mask] = id
    nearest, outlined = nearest_label(ids), []
    for id, thing in enumerate(things, 1):
        outside = thing.mask & ~prominent
        if thing.prominent and outside.sum() < 0.2 * thing.mask.sum():  # otherwise, people drew only a part of it
            outside[:] = False
        outlined.append(thing._replace(mask=outside | (prominent & (nearest == id))))
    return [thing for thing in outlined if thing.mask.any()]


def read_coco(folder: Path, *, validation: bool) -> Iterator[LabelledImage]:
    """The images of COCO for training, or those for validation."""
    coco = COCO(str(folder / "instances.json"))
    for number, (image_id, image) in enumerate(sorted(coco.imgs.items())):
        if (number % VALIDATION_STEP == 0) != validation:
            continue
        rgb = read_rgb(folder / "images" / image["file_name"])
        things, taken, ignored = [], np.zeros(rgb.shape[:2], bool), np.zeros(rgb.shape[:2], bool)
        for annotation in sorted(coco.imgToAnns[image_id], key=lambda annotation: annotation["area"]):
            mask, name = coco.annToMask(annotation) > 0, coco.cats[annotation["category_id"]]["name"]
            if annotation["iscrowd"]:
                ignored |= mask
            elif name not in SURROUNDINGS and (mask & ~taken).any():
                things.append(Instance(mask & ~taken, kind_of(name), np.nan))
                taken |= mask
        yield LabelledImage(rgb, with_held_things(things), ignored & ~taken)


def with_held_things(things: list[Instance]) -> list[Instance]:
    """A person includes the small things in front of the body, so that a cut-out has no holes."""
    people = [thing for thing in things if thing.kind == Kind.PERSON]
    others = [thing for thing in things if thing.kind != Kind.PERSON]
    for number, person in enumerate(people):
        corners = cv2.convexHull(cv2.findNonZero(person.mask.view(np.uint8)))
        hull = cv2.fillConvexPoly(np.zeros(person.mask.shape, np.uint8), corners, 1)
        is_held = [
            other.kind == Kind.OTHER and other.mask.sum() < 0.4 * person.mask.sum() and hull[other.mask].mean() > 0.7
            for other in others
        ]
        held = [other.mask for other, take in zip(others, is_held, strict=True) if take]
        people[number] = person._replace(mask=np.any([person.mask, *held], axis=0))
        others = [other for other, take in zip(others, is_held, strict=True) if not take]
    return people + others
