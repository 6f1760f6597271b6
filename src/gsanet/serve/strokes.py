"""Paints the strokes of a brush into the mask of a frame."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.segment.label_images import Ids, nearest_label
from gsanet.segment.networks.tracker import Click
from gsanet.serve.correction_options import Correction, Stroke
from gsanet.utils.masks import overlapping_components
from gsanet.video.images.io import Mask

_SHIFT = 4
"""Fractional bits of the coordinates that OpenCV draws."""


class Painted(NamedTuple):
    """The pixels (H,W) of a frame that strokes have decided. No network may change them."""

    kept: Mask
    removed: Mask

    @property
    def covered(self) -> Mask:
        """The pixels of both signs."""
        return self.kept | self.removed


def paint(ids: Ids, strokes: Sequence[Stroke], id: int | None = None) -> Ids:
    """The object IDs (H,W) after *strokes*. A later stroke covers an earlier one.

    Args:
        id: of the added pixels. Without it, they join the object that they touch. The others form one new object.
    """
    mask = ids > 0
    for stroke in strokes:
        _draw(mask, stroke, stroke.keep)
    kept, added = ids * mask, mask & (ids == 0)
    painted = np.where(added, np.uint16(id or ids.max() + 1), kept)
    if id or not (added.any() and kept.any()):
        return painted
    return np.where(overlapping_components(mask, kept > 0), nearest_label(kept), painted)


def painted_pixels(corrections: Iterable[Correction], size: tuple[int, int]) -> Painted:
    """The pixels under the strokes in the *corrections* of one frame with this *size* (H,W).

    A later click on a painted region releases this region, if the click has the opposite sign.
    """
    kept, removed = np.zeros(size, bool), np.zeros(size, bool)
    for correction in corrections:
        kept, removed = _without_clicked(kept, correction.exclude), _without_clicked(removed, correction.hint)
        for stroke in correction.strokes:
            _draw(kept, stroke, stroke.keep)
            _draw(removed, stroke, not stroke.keep)
    return Painted(kept, removed)


def painted_in_frame(corrections: Iterable[tuple[int, Correction]], index: int, size: tuple[int, int]) -> Mask | None:
    """The covered :func:`painted_pixels` of a frame, from the *corrections* of its job. None if it has no strokes."""
    steps = [step for own, step in corrections if own == index]
    return painted_pixels(steps, size).covered if any(step.strokes for step in steps) else None


def _without_clicked(mask: Mask, points: Iterable[tuple[float, float]]) -> Mask:
    """A *mask* (H,W) without its connected components at these *points*."""
    clicked = np.zeros_like(mask)
    for point in points:
        clicked[Click(*point).pixel(mask.shape)] = True
    return mask & ~overlapping_components(mask, clicked) if mask[clicked].any() else mask


def _draw(mask: Mask, stroke: Stroke, value: bool) -> None:
    """Sets the pixels of a *mask* (H,W) under a stroke."""
    points = np.array([stroke.points[0], *stroke.points])  # a dot needs two points
    line = np.rint((points - 0.5) * 2**_SHIFT).astype(np.int32)  # OpenCV has the center of the first pixel at 0
    thickness = max(1, round(stroke.width) - 1)  # OpenCV also draws the pixels on the outline
    cv2.polylines(mask.view(np.uint8), [line], False, int(value), thickness, shift=_SHIFT)
