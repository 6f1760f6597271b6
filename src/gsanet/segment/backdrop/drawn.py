"""Separates things from a drawn or generated backdrop by their colors. The networks decide where colors cannot."""

from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.backdrop.parts import MaskParts
from gsanet.segment.backdrop.screen import color_difference
from gsanet.segment.backdrop.surface import (
    Backdrop,
    band_width,
    border_of,
    difference,
    is_even,
    is_shade,
    largest_channel,
)
from gsanet.utils.masks import dilated, eroded, overlapping_components
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

FAINT, STRONG = 32, 64
"""Differences from the backdrop. Fainter things count only if the networks see them. Weaker ones are pale."""


class Separation(NamedTuple):
    """The things of a frame. All masks are (h,w)."""

    subject: Mask
    """The mask of the networks, with the outline and the gaps that the colors show."""
    others: Mask
    """Things and parts that the networks have left out, without shadows and reflections."""
    shadows: Mask
    """Shadows and reflections of the subject."""
    has_clutter: bool
    """Whether something else than the subject reaches the border of the frame, such as a floor, a wire or a stand."""


def separate(image: ImageArray, backdrop: Backdrop, mask: Mask, sure: Mask) -> Separation:
    """Splits all that differs from the *backdrop* in an *image* (h,w,3) by the *mask* (h,w) of the networks.

    Args:
        sure: the part of the mask that stays on white, gray or black, also where it has the color of the backdrop.
    """
    if backdrop.alpha is not None:
        opaque = backdrop.alpha > 127
        return Separation(opaque & dilated(mask, 2), opaque & ~dilated(mask, 2), np.zeros_like(mask), False)
    band, distance = band_width(mask.shape), difference(image, backdrop.plate)
    near = dilated(mask, band)
    differs = _differs(distance, backdrop.tolerance)
    if backdrop.is_key:
        subject = mask & ~_colored_gaps(image, backdrop, differs, mask)
    elif backdrop.is_forced:
        subject = mask & differs
    else:
        gaps = overlapping_components(~differs & ~sure, ~mask)
        subject = mask & ~gaps & ~_around_one_color(image, distance, differs, mask)

    parts = MaskParts(differs & ~mask)
    is_attached = parts.share(dilated(subject, 2)) > 0
    is_visible = (parts.share(distance >= FAINT) > 0.25) & (parts.areas > 2)
    is_shadow = is_attached & _is_shadow_or_reflection(parts, image, backdrop, distance, differs, subject)
    is_rim = parts.share(dilated(mask, 2)) == 1  # the mask of the networks is inexact
    is_solid = is_visible & ~is_shadow
    is_outline = is_attached & is_solid & (parts.share(near) == 1)
    is_other = np.where(is_attached, is_solid & ~is_outline, is_visible)
    clutter = border_of(mask.shape) & ~near & (distance > 2 * backdrop.tolerance)
    outline = parts.mask(is_outline) & (distance >= cv2.dilate(distance, np.ones((band | 1,) * 2, np.uint8)) // 2)
    return Separation(subject | outline, parts.mask(is_other), parts.mask(is_shadow & ~is_rim), int(clutter.sum()) > 2)


def _differs(distance: ImageArray, tolerance: int) -> Mask:
    """Pixels that show more of a thing than of the backdrop, by their *distance* (h,w) from its color."""
    ringing = cv2.dilate(distance, np.ones((9, 9), np.uint8)) // 8
    is_clear = (distance <= tolerance) | (distance < ringing)
    is_mixed = distance < cv2.dilate(distance, np.ones((3, 3), np.uint8)) // 2
    return np.asarray(~is_clear & ~(is_mixed & dilated(is_clear, 2)))


def _is_shadow_or_reflection(
    parts: MaskParts, image: ImageArray, backdrop: Backdrop, distance: ImageArray, differs: Mask, subject: Mask
) -> NDArray[np.bool_]:
    """A shadow is an even shade of the backdrop, or it has a soft outline. A reflection is fainter than the subject."""
    if not subject.any():
        return np.zeros(len(parts.areas), bool)
    shade = is_shade(image, backdrop.plate)
    is_even_shade = parts.share(shade & dilated(eroded(shade & differs & is_even(image), 1), 4)) > 0.75
    outline = dilated(~differs & ~subject, 1)
    step = largest_channel(cv2.morphologyEx(image, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)))
    is_soft = parts.share(outline & (step >= 1.5 * FAINT)) < 0.85 * parts.share(outline)
    is_soft &= not backdrop.is_key  # there, such parts are hair and motion blur
    is_faint = parts.share(distance >= max(STRONG, int(0.6 * np.median(distance[subject])))) < 0.25
    is_below = parts.rows > np.average(np.arange(len(subject)), weights=np.count_nonzero(subject, axis=1))
    is_hole = parts.share(outline) == 0
    return np.asarray(~is_hole & (is_even_shade | (is_below & (is_faint | is_soft))))


def _colored_gaps(image: ImageArray, backdrop: Backdrop, differs: Mask, mask: Mask) -> Mask:
    """The pixels of a *mask* that show a key color. In narrow gaps, encoders have weakened it."""
    distance = cv2.subtract(color_difference(backdrop.plate, backdrop.color), color_difference(image, backdrop.color))
    around = cv2.morphologyEx(distance, cv2.MORPH_CLOSE, np.ones((band_width(mask.shape) | 1,) * 2, np.uint8))
    return ~differs | _chained(mask & (distance < 0.6 * around), ~differs | ~mask)


def _around_one_color(image: ImageArray, distance: ImageArray, differs: Mask, mask: Mask) -> Mask:
    """The backdrop's color in and beside letters and other shapes of one color, unless these are mere outlines."""
    differs = overlapping_components(differs, (distance >= STRONG) | eroded(differs, 2))  # without ringing
    clear = mask & ~differs
    if not (clear.any() and differs.any()):
        return clear
    _, nearest = cv2.distanceTransformWithLabels((~differs).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_3)
    count = int(nearest.max()) + 1
    inner = np.flatnonzero(eroded(differs, 1))[:: 1 + np.count_nonzero(differs) // 20000]
    shapes, colors = nearest.take(inner), image.reshape(-1, 3).take(inner, 0).astype(np.float64)
    areas = np.bincount(shapes, minlength=count).clip(1)
    means = np.stack([np.bincount(shapes, channel, count) / areas for channel in colors.T], axis=1)
    spread = np.bincount(shapes, np.abs(colors - means[shapes]).max(1), count) / areas
    inlets = overlapping_components(~differs, ~mask) & dilated(~mask, 2 * band_width(mask.shape))
    ink, fill = (np.bincount(nearest[where], minlength=count) for where in (differs, clear & ~inlets))
    is_pale = np.bincount(shapes, distance.take(inner) < FAINT, count) > areas / 2
    has_one_color = ((spread < FAINT / 2) & ~is_pale).take(nearest)
    objects = MaskParts(mask)
    lettering = has_one_color & objects.mask(objects.share(has_one_color) > 0.5)  # the laces of a shoe are none
    return np.asarray(clear & lettering & (inlets | (2 * ink > fill).take(nearest)))


def _chained(places: Mask, start: Mask) -> Mask:
    """The *places* that short steps from one to the next reach from the pixels *start*."""
    return places & overlapping_components(dilated(places | start, band_width(places.shape) // 2), start)
