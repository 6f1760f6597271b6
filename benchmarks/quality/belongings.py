"""Clips in which held and worn things count: people of COCO with their things, moved and shaken."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np

from gsanet.data.synthetic import blend
from gsanet.utils.masks import distance_to, overlapping_components
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb

CARRIED = {
    *("backpack", "umbrella", "handbag", "tie", "suitcase", "frisbee", "skis", "snowboard", "sports ball", "kite"),
    *("baseball bat", "baseball glove", "skateboard", "surfboard", "tennis racket", "bottle", "wine glass", "cup"),
    *("banana", "sandwich", "hot dog", "donut", "remote", "cell phone", "teddy bear", "toothbrush", "hair drier"),
}
"""Classes that belong to a person whom they touch."""

FRAMES = 10

TOUCH = 3
"""Pixels between two labels that touch."""

MIN_FAULT = 0.003
"""Minimum area of a hole or a loose piece, relative to the subject."""


class Label(NamedTuple):
    """The masks (H,W) of a frame."""

    body: Mask
    things: Mask
    """What the body holds, wears or rides."""
    ignored: Mask

    @classmethod
    def of(cls, body: Mask, candidates: Mask, ignored: Mask) -> Label:
        """The *candidates* that touch the body are its things. The others do not count."""
        things = overlapping_components(candidates, candidates & (distance_to(body) <= TOUCH))
        return cls(body & ~things, things, (ignored | candidates) & ~body & ~things)


class Faults(NamedTuple):
    """Of one frame."""

    kept: float
    """Share of the things that is in the mask. NaN without things."""
    has_hole: bool
    has_loose_piece: bool


def find_faults(mask: Mask, label: Label) -> Faults:
    """A hole lies inside the subject, between parts of the *mask* (H,W). A loose piece does not touch the subject."""
    subject = label.body | label.things
    gap = 0.15 * np.sqrt(subject.sum())
    closed = distance_to(distance_to(mask) > gap) > gap
    holes = closed & ~mask & (distance_to(~subject) > 2 * TOUCH)
    loose = mask & ~overlapping_components(mask, mask & (subject | label.ignored))
    kept = float(mask[label.things].mean()) if label.things.any() else np.nan
    return Faults(kept, *(bool(fault.sum() > MIN_FAULT * subject.sum()) for fault in (holes, loose)))


def find_owners(coco: Path) -> Iterator[tuple[Path, Label]]:
    """The images with one prominent person who has a thing."""
    content = json.loads((coco / "instances.json").read_text())
    names = {category["id"]: category["name"] for category in content["categories"]}
    for image in content["images"]:
        size = (image["height"], image["width"])
        shown = [own for own in content["annotations"] if own["image_id"] == image["id"] and not own["iscrowd"]]
        people = sorted((own for own in shown if names[own["category_id"]] == "person"), key=lambda own: -own["area"])
        carried = [own for own in shown if names[own["category_id"]] in CARRIED]
        body, others = draw_polygons(people[:1], size), draw_polygons(people[1:], size)
        if body.mean() > 0.04 and others.sum() < 0.25 * body.sum():
            label = Label.of(body, draw_polygons(carried, size), others)
            if label.things.sum() > 0.03 * body.sum():
                yield coco / "images" / image["file_name"], label


def draw_polygons(annotations: list[dict[str, Any]], size: tuple[int, int]) -> Mask:
    """The mask of some *annotations* of COCO, with this *size* (H,W)."""
    mask = np.zeros(size, np.uint8)
    for polygon in (polygon for annotation in annotations for polygon in annotation["segmentation"]):
        cv2.fillPoly(mask, [np.reshape(polygon, (-1, 2)).astype(np.int32)], 1)
    return mask > 0


def render_owner(file: Path, label: Label, *, sways: bool) -> Iterator[tuple[ImageArray, Label]]:
    """The frames of a shaking camera, with their labels. The person *sways* with the things, or rests."""
    image, subject = read_rgb(file), distance_to(label.body | label.things) <= 1
    room = cv2.inpaint(image, subject.view(np.uint8), 3, cv2.INPAINT_TELEA)
    alpha = cv2.GaussianBlur(subject.astype(np.float32), (0, 0), 0.7)
    for time in range(FRAMES):
        camera = 3 * np.sin(np.array([0.9, 0.6]) * time)
        person = camera + sways * np.array([6 * np.sin(0.4 * time), 0])
        frame = blend(_shift(room, camera), _shift(image, person), _shift(alpha, person))
        yield frame, Label(*(_shift(mask.astype(np.float32), person) > 0.5 for mask in label))


def _shift(array: np.ndarray, offset: np.ndarray) -> np.ndarray:
    matrix = np.column_stack([np.eye(2), offset])
    return cv2.warpAffine(array, matrix, array.shape[1::-1], borderMode=cv2.BORDER_REPLICATE)
