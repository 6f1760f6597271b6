"""The form in which two frames and their labels wait on the device. All frames share one canvas and 32 IDs."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize, resize_mask
from train_networks.clips.layers import Size
from train_networks.labels.photographs import UNKNOWN, Ids, Instance, Photograph
from train_networks.ring import Rendered
from train_networks.tracker.targets import Target, measure_areas

CANVAS = (480, 704)
"""An upright frame lies on it transposed."""

DETECTED = range(1, 13)
"""IDs of the things that the detector learns: the largest ones of a known kind."""

THINGS, SEGMENTS = range(1, 26), range(26, 30)
"""IDs of all things, and of segments of the background."""

LIGHT, NO_LABEL = 30, 31
"""IDs of shadows, reflections and captions beside the things, and of possible things without a label."""

_MIN_DETECTED = 300
"""Pixels of a thing that the detector learns."""


class PairLabels(NamedTuple):
    """The labels of two frames."""

    size: Size
    things: dict[int, Instance]
    targets: Sequence[Target]
    has_kinds: bool
    """Whether the subject is a thing of a known kind. Otherwise, the detector has little to learn."""


def fit_canvas(photograph: Photograph) -> Photograph:
    """Reduces a photograph that is larger than the canvas."""
    sides = photograph.ids.shape
    scale = min(CANVAS[0] / min(sides), CANVAS[1] / max(sides), 1)
    size = (int(scale * sides[0]), int(scale * sides[1]))
    return Photograph(resize(photograph.rgb, size), resize_mask(photograph.ids, size), photograph.things)


def renumber(ids: Sequence[Ids], things: dict[int, Instance], focus: int) -> tuple[list[Ids], dict[int, Instance], int]:
    """Gives the visible *things* and the *focus* IDs in :data:`THINGS`. The smallest of too many lose their labels."""
    areas = np.stack([measure_areas(own) for own in ids])
    visible = [id for id in things if areas[:, id].any() or id == focus]
    visible.sort(key=lambda id: (id != focus, -areas[:, id].sum()))
    known = [id for id in visible if things[id].kind != UNKNOWN and areas[:, id].max() >= _MIN_DETECTED]
    new_ids = dict(zip(known, DETECTED, strict=False))
    new_ids |= zip([id for id in visible if id not in new_ids], THINGS[len(DETECTED) :], strict=False)
    table = np.full(256, NO_LABEL, np.uint8)
    table[[0, *new_ids]] = [0, *new_ids.values()]
    renumbered = {new: things[old]._replace(owner=new_ids.get(things[old].owner, 0)) for old, new in new_ids.items()}
    return [np.asarray(cv2.LUT(own, table)) for own in ids], renumbered, new_ids[focus]


def on_canvas(images: Sequence[ImageArray], ids: Sequence[Ids], labels: PairLabels) -> Rendered[PairLabels]:
    """Two frames as the tensors ``rgb`` (2,H,W,3) and ``ids`` (2,H,W)."""
    return Rendered.of(labels, rgb=np.stack([*map(_padded, images)]), ids=np.stack([*map(_padded, ids)]))


def _padded(values: NDArray[Any]) -> NDArray[Any]:
    if values.shape[0] > values.shape[1]:
        values = cv2.transpose(values)
    return cv2.copyMakeBorder(
        values, 0, CANVAS[0] - values.shape[0], 0, CANVAS[1] - values.shape[1], cv2.BORDER_REFLECT
    )
