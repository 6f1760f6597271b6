"""Paints the strokes of a brush into the mask of a frame."""

from collections.abc import Iterable

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.correct.options import Correction, Mark
from gsanet.segment.label_images import most_common_id
from gsanet.segment.networks.tracker import Click
from gsanet.utils.masks import convex_hull, dilated, fill_holes, large_components, overlapping_components
from gsanet.video.images.io import Mask

_SHIFT = 4
"""Fractional bits of the coordinates that OpenCV draws."""


def paint(mask: Mask, stroke: Mark) -> Mask:
    """A *mask* (H,W) after a *stroke*."""
    covered = _covered(stroke, mask.shape)
    if stroke.fill:
        area = mask != stroke.keep
        bridges = _bridges(stroke, area)
        enclosed = _enclosed(area, covered | bridges)
        covered = fill_holes(covered) | enclosed | (bridges & dilated(enclosed, 1))
    return np.where(covered, stroke.keep, mask)


def painted_pixels(marks: Iterable[Mark], size: tuple[int, int]) -> Mask:
    """The pixels under the strokes and in their own loops, from the *marks* of one frame with this *size* (H,W).

    A later click on a painted region releases this region, if the click has the opposite sign.
    """
    kept, removed = np.zeros(size, bool), np.zeros(size, bool)
    for mark in marks:
        if mark.width:
            covered = fill_holes(_covered(mark, size)) if mark.fill else _covered(mark, size)
            kept[covered], removed[covered] = mark.keep, not mark.keep
        elif mark.keep:
            removed = _without_clicked(removed, mark.points)
        else:
            kept = _without_clicked(kept, mark.points)
    return kept | removed


def marks_in_frame(corrections: Iterable[tuple[int, Correction]], index: int) -> tuple[Mark, ...]:
    """The marks of a frame, from the *corrections* of its job."""
    return tuple(mark for own, step in corrections if own == index for mark in step.all_marks)


def painted_in_frame(corrections: Iterable[tuple[int, Correction]], index: int, size: tuple[int, int]) -> Mask | None:
    """The :func:`painted_pixels` of a frame. None if it has no strokes."""
    marks = marks_in_frame(corrections, index)
    return painted_pixels(marks, size) if any(mark.width for mark in marks) else None


def _bridges(stroke: Mark, area: Mask) -> Mask:
    """Thin lines (H,W) from the ends of a *stroke* to the outline of an *area*, if it is at most a brush width away.

    A hand stops a few pixels short, and the fill would leak through that gap.
    """
    bridges, outside = np.zeros(area.shape, np.uint8), np.argwhere(~area & dilated(area, 1))[:, ::-1]
    for point in (stroke.points[0], stroke.points[-1]) if len(outside) else ():
        end = Click(*point).pixel(area.shape)[::-1]
        distances = np.linalg.norm(outside - end, axis=1)
        if distances.min() <= 1.5 * stroke.width:
            cv2.line(bridges, end, outside[distances.argmin()].tolist(), 1)
    return bridges > 0


def _enclosed(area: Mask, line: Mask) -> Mask:
    """The pieces of an *area* (H,W) that a *line* (H,W) encloses together with the area's outline.

    A line around a held object also cuts off the table below it. So only its inner side counts: the pieces around which
    it curves, and the one along which it runs longest.
    """
    hull = convex_hull(line)
    pieces = _cut_off(area, line, hull)
    in_hull = np.bincount(pieces.ravel(), hull.ravel())
    is_inside = 2 * in_hull > np.bincount(pieces.ravel())
    if np.array_equal(fill_holes(line), line):  # otherwise, its own loop is the inner side
        is_inside[most_common_id(pieces[dilated(line, 1)])] = True
    return is_inside[pieces] & (pieces > 0)


def _cut_off(area: Mask, line: Mask, hull: Mask) -> NDArray[np.int32]:
    """Labels (H,W) of the pieces into which a *line* divides the regions of an *area*.

    One piece of each region gets 0: the one with the most pixels outside the convex *hull* of the line. A region that
    lies wholly in this hull, such as a hole of the mask, has no such piece.
    """
    _, pieces = cv2.connectedComponents((area & ~line).view(np.uint8), connectivity=4)
    touched = overlapping_components(area, hull)
    outer = [most_common_id(pieces[region & ~hull]) for region in large_components(touched, 0)]
    return np.where(touched & ~np.isin(pieces, outer), pieces, 0)


def _without_clicked(mask: Mask, points: Iterable[tuple[float, float]]) -> Mask:
    """A *mask* (H,W) without its connected components at these *points*."""
    clicked = np.zeros_like(mask)
    for point in points:
        clicked[Click(*point).pixel(mask.shape)] = True
    return mask & ~overlapping_components(mask, clicked) if mask[clicked].any() else mask


def _covered(stroke: Mark, size: tuple[int, ...]) -> Mask:
    """The pixels (H,W) under a stroke."""
    points = np.array([stroke.points[0], *stroke.points])  # a dot needs two points
    line = np.rint((points - 0.5) * 2**_SHIFT).astype(np.int32)  # OpenCV has the center of the first pixel at 0
    thickness = max(1, round(stroke.width) - 1)  # OpenCV also draws the pixels on the outline
    return cv2.polylines(np.zeros(size, np.uint8), [line], False, 1, thickness, shift=_SHIFT) > 0
