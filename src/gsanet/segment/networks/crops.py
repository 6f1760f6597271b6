"""Crops around the object, in which the tracker sees it at a higher resolution."""

import math
from collections.abc import Iterable
from itertools import compress

import numpy as np

from gsanet.model.input_size import SMALLEST
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import bounding_box, large_components, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

MIN_CROP = 0.3
"""Smallest crop, as a fraction of the frame's sides. The surroundings tell the network what an object is."""

_GRID = 32
"""Steps of :func:`on_grid` along each side of the frame."""

_EDGE_CONTACT = 0.02
"""An object continues outside the crop if it covers this fraction of an edge."""


def crop_input_size(box: CropBox, frame_size: tuple[int, int], side: int, multiple: int) -> tuple[int, int]:
    """Size (h,w) of the network's input for a crop, with its aspect ratio.

    Args:
        frame_size: (H,W) of the frame.
        side: of a square with as many pixels as the input.
        multiple: of the sides.
    """
    height, width = (box.bottom - box.top) * frame_size[0], (box.right - box.left) * frame_size[1]
    scale = side / (height * width) ** 0.5
    shortest = math.ceil(SMALLEST / multiple)
    input_height, input_width = (
        multiple * max(shortest, round(scale * length / multiple)) for length in (height, width)
    )
    return input_height, input_width


def object_box(probability: ProbMap) -> CropBox | None:
    """Bounding box of the object in the map (h,w) of a full frame. None if there is no object."""
    components = large_components(object_mask(probability), SETTINGS.min_component)
    if not components or (box := bounding_box(np.any(components, axis=0))) is None:
        return None
    (rows, columns), (height, width) = box, probability.shape
    return CropBox(rows.start / height, rows.stop / height, columns.start / width, columns.stop / width)


def crop_around(objects: Iterable[CropBox | None], margin: float) -> CropBox | None:
    """The crop that covers the bounding boxes of objects. None without any box, and if it would be the whole frame.

    Args:
        margin: sides of the crop relative to those of the objects.
    """
    boxes = [box for box in objects if box is not None]
    if not boxes:
        return None
    top, left = min(box.top for box in boxes), min(box.left for box in boxes)
    bottom, right = max(box.bottom for box in boxes), max(box.right for box in boxes)
    height, width = (min(max(margin * side, MIN_CROP), 1.0) for side in (bottom - top, right - left))
    if height * width >= 1:
        return None
    # Move the crop back into the frame where it would reach outside.
    top = min(max((top + bottom - height) / 2, 0.0), 1 - height)
    left = min(max((left + right - width) / 2, 0.0), 1 - width)
    return CropBox(top, top + height, left, left + width)


def covers(crop: CropBox, box: CropBox, margin: float) -> bool:
    """Whether a *crop* has all of a *box* but a part of its *margin*. At the frame's border, it may have no margin."""
    slack = (1 - 1 / margin) / 3
    rows, columns = slack * (box.bottom - box.top), slack * (box.right - box.left)
    missing = (crop.top - box.top, box.bottom - crop.bottom, crop.left - box.left, box.right - crop.right)
    allowed = (rows * (box.top > 0), rows * (box.bottom < 1), columns * (box.left > 0), columns * (box.right < 1))
    return bool(np.less_equal(missing, allowed).all())


def on_grid(box: CropBox) -> CropBox:
    """The nearest crop on a grid. Masks that differ by a few pixels then give the same crop, and the same features."""
    return CropBox(*(round(_GRID * side) / _GRID for side in box))


def touches_crop_edge(crop_prob: ProbMap, box: CropBox) -> bool:
    """Whether the object in a crop (h,w) seems to continue outside it."""
    mask = object_mask(crop_prob)
    is_inside, edges = (box.top > 0, box.bottom < 1, box.left > 0, box.right < 1), (*mask[[0, -1]], *mask.T[[0, -1]])
    return any(edge.mean() > _EDGE_CONTACT for edge in compress(edges, is_inside))


def paste_crop(full_frame: ProbMap, crop_prob: ProbMap, box: CropBox) -> None:
    """Writes the map of a crop (h',w') into the map of the full frame (h,w), in place."""
    rows, columns = box.pixels((full_frame.shape[0], full_frame.shape[1]))
    full_frame[rows, columns] = resize(crop_prob, (rows.stop - rows.start, columns.stop - columns.start))
