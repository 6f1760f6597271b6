"""Reads a photograph with its whole things, from model-labelled masks and from those of its data set."""

import math
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray
from scipy.io import loadmat  # type: ignore[import-untyped]

from gsanet import open_clip
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.segment.label_images import nearest_label
from gsanet.segment.networks.detector import Kind, kind_of
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import distance_to, large_components
from gsanet.utils.types import ImageArray
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import Mask, open_image, read_rgb
from gsanet.video.resize import resize, resize_mask
from train_networks.labels.records import Record, decode_mask
from train_networks.labels.sources import DAVIS, DUTS, FRAMES, PHOTOGRAPHS, image_file, is_animal_class, mask_file

UNLABELLED = 255
"""ID of the pixels that may show things without a label."""

UNKNOWN = -1
"""Kind of a mask that may hold several things of any kind."""

OWNER_KINDS = (Kind.PERSON, Kind.ANIMAL)
"""The kinds of things that have belongings."""

_BAGS = (2, 33, 56)
"""Bag, purse and wallet, in the labels of the street photographs."""

Ids = NDArray[np.uint8]


class Instance(NamedTuple):
    """The properties of a thing."""

    kind: int
    owner: int = 0
    """ID of the thing that holds or rides it, or 0."""
    prominent: float = math.nan
    """1 if the image is about this thing, 0 if it is not, and NaN if the data set does not tell."""
    is_exact: bool = False
    """Whether its outline is right to a pixel."""


class Photograph(NamedTuple):
    """An image (H,W,3) with its things."""

    rgb: ImageArray
    ids: Ids
    """(H,W): 0 is the background."""
    things: dict[int, Instance]
    segments: Sequence[str] = ()
    """Those of its :class:`Record`. :func:`decode_mask` reads them, while the photograph has its first size."""

    @classmethod
    def without_things(cls, rgb: ImageArray) -> Photograph:
        """An image that is all background."""
        return cls(rgb, np.zeros(rgb.shape[:2], np.uint8), {})


def with_belongings(things: dict[int, Instance], owners: list[int]) -> list[int]:
    """The IDs of the *owners*, and of the things that they hold or ride."""
    return [id for id, thing in things.items() if id in owners or thing.owner in owners]


def read_image(file: Path, source: str, name: str) -> ImageArray:
    """The image or the frame with this *name*, from its *file*. The data sets ignore the orientation in EXIF."""
    if source == FRAMES:
        index = int(name.rpartition("#")[2])
        for frame in open_clip(file).frames_at([index]):
            return frame.image
        raise GsanetError(f"{file} has no frame {index}")
    if source != PHOTOGRAPHS:
        return read_rgb(file)
    with open_image(file) as image:
        return orientation_of_image(image).apply(read_rgb(file))


def read_labelled(data: Path, record: Record) -> Photograph:
    """The image of a *record*, in the folder *data*."""
    file, has_mask = image_file(data, record.source, record.name), record.source in (DUTS, DAVIS)
    drawn = resize_mask(read_mask_annotation(mask_file(file)), record.size) if has_mask else None
    ids, things = decode_mask(record.ignored, record.size) * np.uint8(UNLABELLED), {}
    for id, label in enumerate(record.things, 1):
        kind = Kind.ANIMAL if label.category == "animal" else kind_of(label.category)
        things[id] = Instance(kind, 0 if label.owner is None else label.owner + 1)
        ids[drawn if label.mask is None else decode_mask(label.mask, record.size)] = id
    rgb = resize(read_image(file, record.source, record.name), record.size)
    photograph = Photograph(rgb, ids, things, record.segments)
    return photograph if drawn is None else with_drawn_outline(photograph, drawn, _default_kind(file, Kind.OTHER))


def with_drawn_outline(photograph: Photograph, prominent: Mask, kind: int) -> Photograph:
    """Shares the *prominent* mask (H,W) among its things. People drew it, so its outline is better than that of SAM.

    A large part of the mask that no thing explains becomes a new thing of this *kind*.
    """
    ids, things = photograph.ids.copy(), dict(photograph.things)
    for id, thing in things.items():
        share = prominent[ids == id].mean() if id in ids else 0
        things[id] = thing._replace(prominent=float(share > 0.5), is_exact=bool(share > 0.8))
    inside = np.isin(ids, [id for id, thing in things.items() if thing.prominent])
    rest = prominent & ~inside
    if inside.any():  # two outlines of the same thing differ a little
        rest = cv2.morphologyEx(rest.view(np.uint8), cv2.MORPH_OPEN, np.ones((7, 7), np.uint8)) > 0
    for part in large_components(rest, 0):
        if part.sum() > 0.1 * prominent.sum():
            is_unsure = np.mean(ids[part] == UNLABELLED) > 0.5
            ids[part], inside[part] = len(things) + 1, True
            things[len(things) + 1] = Instance(UNKNOWN if is_unsure else kind, prominent=1, is_exact=True)
    nearest = nearest_label((ids * inside).astype(np.uint16)) if inside.any() else ids
    ids[np.isin(ids, [id for id, thing in things.items() if thing.is_exact])] = 0
    ids = np.where(prominent, nearest, ids).astype(np.uint8)
    return photograph._replace(ids=ids, things=_with_owners(ids, things))


def _with_owners(ids: Ids, things: dict[int, Instance]) -> dict[int, Instance]:
    """A prominent thing belongs to the prominent person or animal that it touches, unless it is much larger.

    If it touches both, it belongs to the person.
    """
    owned = dict(things)
    owners = [id for id, thing in things.items() if thing.kind in OWNER_KINDS and thing.prominent]
    for owner in sorted(owners, key=lambda id: things[id].kind == Kind.PERSON):
        body = ids == owner
        for id in things.keys() & np.unique(ids[distance_to(body) <= 2]).tolist():
            if things[id].kind == Kind.OTHER and things[id].prominent and np.sum(ids == id) < 3 * body.sum():
                owned[id] = things[id]._replace(owner=owner)
    return owned


def read_prominent(file: Path) -> Photograph:
    """An image of DUTS or DAVIS without labels. The mask of its data set is its only thing."""
    thing = Instance(_default_kind(file, UNKNOWN), prominent=1, is_exact=True)
    return Photograph(read_rgb(file), read_mask_annotation(mask_file(file)).astype(np.uint8), {1: thing})


def _default_kind(file: Path, otherwise: int) -> int:
    return Kind.ANIMAL if is_animal_class(file.name) else otherwise


def read_street(labels: Path) -> Photograph:
    """A person with all clothes, and the bags. The data set has no labels of the people in the background."""
    parts = loadmat(labels)["groundtruth"]
    ids = cv2.medianBlur(np.ascontiguousarray(np.where(np.isin(parts, _BAGS), 2, parts > 0), np.uint8), 5)
    ids[distance_to(ids > 0) > 20] = UNLABELLED
    things = {1: Instance(Kind.PERSON, prominent=1), 2: Instance(Kind.OTHER, owner=1, prominent=1)}
    return Photograph(read_rgb(labels.parents[2] / "photos" / f"{labels.stem}.jpg"), ids, things)
