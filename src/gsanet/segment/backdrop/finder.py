"""Finds the plain backdrop of a shot, and corrects the masks of the networks with it.

The first frame that shows anything decides what its shot has: see :func:`_decide`.
"""

from dataclasses import replace
from enum import Enum, auto
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.segment.backdrop.bars import area_between_bars, scaled_place, without_bars
from gsanet.segment.backdrop.surface import (
    TOLERANCE,
    Backdrop,
    difference,
    fit_stripes,
    fit_surface,
    is_key_color,
    is_key_for,
    is_shade,
    with_shading,
)
from gsanet.segment.backdrop.things import FAINT, Separation, border_of, separate
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.utils.colors import parse_color
from gsanet.utils.masks import THRESHOLD, bounding_box, dilated, object_mask, overlapping_components
from gsanet.utils.timing import timed
from gsanet.utils.types import Color, ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.images.io import Mask
from gsanet.video.resize import Array, limited_size, resize

_VIDEO_SIDE, _PHOTO_SIDE = 640, 1280
"""Long side of the masks. The cut-out has the resolution of the frame."""

_THUMBNAIL = 128
"""Long side of the image that shows whether there is a backdrop."""

_SMALLEST = 8
"""Shortest side of a thumbnail that has a border and an inside."""

_NAMED_COLOR = 100
"""Largest difference of a backdrop from the color that the user names."""

_WHITE: Color = (255, 255, 255)


class KeyedFrame(NamedTuple):
    """A frame after :meth:`BackdropFinder.key`."""

    probability: ProbMap
    backdrop: Backdrop | None = None
    by_color: float = 0
    """The share of the mask that its colors prove."""

    def corrected_iou(self, predicted: float | None) -> float | None:
        """The IoU that the tracker has *predicted*, without its doubt about this share."""
        return None if predicted is None else predicted + (1 - predicted) * self.by_color


class _Keep(Enum):
    """What the masks of a shot keep."""

    UNCHANGED = auto()
    """The shot has no backdrop."""
    SUBJECT = auto()
    """What the networks have chosen, as before a green screen with stands."""
    INSIDE = auto()
    """Also all other things, except those that have reached the border of the frame ever since they appeared."""
    ALL = auto()


class _Fit(NamedTuple):
    """A surface, and how well it describes a thumbnail outside the subject."""

    color: Color
    surface: ImageArray
    at_border: float
    """Share of the border of the frame that shows the surface."""
    at_subject: float
    """The same for the surroundings of the subject, or for the whole frame without one."""
    is_key: bool
    is_drawn: bool
    """Both as in :class:`Backdrop`."""
    is_empty: bool
    """Whether the frame shows nothing else."""


class BackdropFinder:
    """Keys the consecutive frames of a clip.

    Args:
        choice: the option ``backdrop``.
        is_photo: whether the clip has one frame, which may take longer.
        adds_things: whether things that the networks have left out join the masks.
    """

    def __init__(
        self, choice: str = AUTO, threshold: float = THRESHOLD, *, is_photo: bool = False, adds_things: bool = True
    ) -> None:
        self._side = _PHOTO_SIDE if is_photo else _VIDEO_SIDE
        self._choice, self._threshold, self._adds_things = choice, threshold, adds_things
        self._color = None if choice in (AUTO, NO_BACKDROP) else parse_color(choice)
        self.start_shot()

    def start_shot(self) -> None:
        """Lets the next frame decide anew."""
        self._keep = _Keep.UNCHANGED if self._choice == NO_BACKDROP else None
        self._last: Mask | None = None

    def key(self, pixels: Pixels, probability: ProbMap, alpha: ImageArray | None = None) -> KeyedFrame:
        """The map of the next frame (H,W,3). It is 0 in black bars, and where the source is transparent.

        Args:
            probability: of the networks, (h,w).
            alpha: of the source, (H,W).
        """
        area = area_between_bars(pixels)
        if alpha is not None:
            probability = probability * (resize(alpha, (probability.shape[0], probability.shape[1])) > 0)
        probability = without_bars(probability, area, pixels.shape)
        keyed = None if self._keep is _Keep.UNCHANGED else self._key(pixels, area, probability, alpha)
        return keyed or KeyedFrame(probability)

    @timed("smooth")
    def _key(self, pixels: Pixels, area: Place, probability: ProbMap, alpha: ImageArray | None) -> KeyedFrame | None:
        thumbnail = _View(pixels, area, probability, self._threshold, _THUMBNAIL)
        if min(thumbnail.size) < _SMALLEST:
            return None
        is_cutout = alpha is not None and _share(thumbnail.crop(alpha) < 128, _surroundings(thumbnail.mask)) > 0.4
        transparent = _Fit(_WHITE, thumbnail.image, 1, 1, is_key=False, is_drawn=True, is_empty=False)
        fit = transparent if is_cutout else self._fit(thumbnail)
        if fit is None or not self._is_plain(fit):
            self._keep = _Keep.UNCHANGED
            return None
        if fit.is_empty and self._keep is None:  # a clip may fade in
            return None
        view = _View(pixels, area, probability, self._threshold, self._side)
        if is_cutout:
            assert alpha is not None
            backdrop = Backdrop(_WHITE, np.full_like(view.image, 255), alpha=view.crop(alpha))
        else:
            visible = ~dilated(view.mask, 2)
            surface = fit_stripes(view.image, visible)
            surface = resize(fit.surface, view.size) if surface is None else surface
            backdrop = with_shading(view.image, surface, visible, fit.color)
            backdrop = replace(backdrop, is_drawn=fit.is_drawn, is_key=fit.is_key)
        things = separate(view.image, backdrop, view.mask)
        # Lettering that slides in looks like clutter until it has left the border.
        if self._keep is None or (self._keep is _Keep.SUBJECT and fit.is_drawn):
            self._keep = _decide(fit, things, is_named=self._color is not None)
        if self._keep in (None, _Keep.UNCHANGED):
            return None
        self._last = mask = things.subject | self._kept_of(things.others)
        by_color = 1 if is_cutout else _share(difference(view.image, backdrop.plate) >= FAINT, mask)
        plate = cv2.copyTo(view.image, (dilated(things.shadows, 2) & ~mask).view(np.uint8), backdrop.plate.copy())
        whole = replace(backdrop, plate=view.pad(plate), alpha=alpha if is_cutout else None)
        return KeyedFrame(view.pad(mask.astype(np.float32)), whole, by_color)

    def _fit(self, view: "_View") -> _Fit | None:
        """None if the color that the user names is missing, or if the subject fills the frame."""
        image, visible = view.image, ~dilated(view.mask, 1)
        border, around = border_of(view.size) & visible, _surroundings(view.mask)
        samples = border
        if self._color is not None:
            samples = visible & (difference(image, np.full_like(image, self._color)) <= _NAMED_COLOR)
            samples &= _share(samples, visible) > 0.1
        elif around.any() and is_key_color(_median_color(image[around])):  # a screen need not fill the frame
            samples = around
        if np.count_nonzero(samples) < min(view.size):
            return None
        color = _median_color(image[samples])
        stripes = fit_stripes(image, visible)
        surface = fit_surface(image, visible, color) if stripes is None else stripes
        distance = difference(image, surface)
        is_rough = cv2.morphologyEx(image, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).max(2) > TOLERANCE
        shows = (distance <= TOLERANCE // 2) | (~is_rough & ((distance <= TOLERANCE) | is_shade(image, surface)))
        is_flat = stripes is not None or np.ptp(surface, axis=(0, 1)).max() <= TOLERANCE // 2
        is_pure = is_key_color(color) or min(color) >= 255 - TOLERANCE or max(color) <= TOLERANCE // 2
        at_border, at_subject = _share(shows, border), _share(shows, around if around.any() else visible)
        is_key = is_key_for(image, view.mask, color)
        return _Fit(color, surface, at_border, at_subject, is_key, bool(is_flat and is_pure), distance.max() < FAINT)

    def _is_plain(self, fit: _Fit) -> bool:
        """Whether a frame may have a backdrop. Things may cover much of one that is known."""
        if self._keep is not None or self._color is not None:
            return max(fit.at_border, fit.at_subject) > 0.4
        is_screen = fit.is_key and fit.at_subject > 0.75
        return is_screen or (fit.at_border > (0.7 if fit.is_drawn else 0.9) and fit.at_subject > 0.4)

    def _kept_of(self, others: Mask) -> Mask:
        if self._keep is _Keep.SUBJECT or not self._adds_things:
            return np.zeros_like(others)
        if self._keep is _Keep.ALL:
            return others
        at_border = overlapping_components(others, border_of(others.shape))
        if self._last is not None and self._last.shape == others.shape:
            at_border &= ~overlapping_components(at_border, self._last)
        return others & ~at_border


def _decide(fit: _Fit, things: Separation, *, is_named: bool) -> _Keep | None:
    """What the masks of a shot keep, by its first frame with a plain surface. None leaves it to the next frame.

    A room shows itself at the border of the frame: there is clutter, or the frame cuts off the subject. Its walls have
    pale colors and uneven light.
    """
    if not is_named and _is_framed(things):
        return _Keep.UNCHANGED
    if fit.is_drawn and not things.has_clutter:
        return _Keep.ALL
    is_cut_off = (things.subject & border_of(things.subject.shape)).any()
    if is_named or not (things.has_clutter or is_cut_off):
        return _Keep.INSIDE
    if fit.is_key:
        return _Keep.SUBJECT
    return None if fit.is_drawn else _Keep.UNCHANGED


def _is_framed(things: Separation) -> bool:
    """Whether the other things are a scene around the subject, as in a photograph with a white margin."""
    rest = things.others | things.shadows
    inner, outer = bounding_box(things.subject), bounding_box(rest)
    if inner is None or outer is None or rest.mean() < 0.2:
        return False
    return all(around.start < own.start and own.stop < around.stop for own, around in zip(inner, outer, strict=True))


class _View:
    """The part of a frame between its black bars, with the mask of the networks. The frame has the long *side*."""

    def __init__(self, pixels: Pixels, area: Place, probability: ProbMap, threshold: float, side: int) -> None:
        self._whole = limited_size(pixels.shape[:2], side)
        self._area = scaled_place(area, pixels.shape, self._whole)
        self.image = np.ascontiguousarray(resized_rgb(pixels, self._whole)[self._area])
        self.mask = np.ascontiguousarray(object_mask(resize(probability, self._whole), threshold)[self._area])
        self.size = (self.image.shape[0], self.image.shape[1])

    def crop(self, alpha: ImageArray) -> ImageArray:
        """The same part of a plane (H,W)."""
        return np.ascontiguousarray(resize(alpha, self._whole)[self._area])

    def pad(self, values: Array) -> Array:
        """*values* (h,w) or (h,w,3) of this part, with black bars."""
        whole = np.zeros((*self._whole, *values.shape[2:]), values.dtype)
        whole[self._area] = values
        return whole


def _surroundings(mask: Mask) -> Mask:
    """A ring around a *mask* (h,w), beyond its hair."""
    return dilated(mask, 5) & ~dilated(mask, 2)


def _share(mask: Mask, where: Mask) -> float:
    """The share of the pixels *where* that are in a *mask*; 1 without such pixels."""
    return float(mask[where].mean()) if where.any() else 1.0


def _median_color(colors: ImageArray) -> Color:
    red, green, blue = np.median(colors, axis=0).astype(int).tolist()
    return red, green, blue
