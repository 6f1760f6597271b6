"""Finds the plain backdrop of a shot, and corrects the masks of the networks with it.

A drawn backdrop keeps all that differs from it. A filmed screen keys what the networks have chosen. Before anything
else, such as a wall or the sky, the networks decide alone.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.segment.backdrop.bars import area_between_bars, scaled_place, without_bars
from gsanet.segment.backdrop.drawn import FAINT, Separation, separate
from gsanet.segment.backdrop.screen import ScreenMattes, find_screen, has_hue_of, is_smooth, purity, screen_color
from gsanet.segment.backdrop.surface import (
    TOLERANCE,
    Backdrop,
    band_width,
    border_of,
    difference,
    fit_stripes,
    fit_surface,
    is_key_color,
    median_color,
    with_shading,
)
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.utils.colors import parse_color
from gsanet.utils.masks import THRESHOLD, bounding_box, dilated, eroded, fill_holes, object_mask, overlapping_components
from gsanet.utils.timing import timed
from gsanet.utils.types import Color, ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, mean_level, resized_rgb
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

_MIN_SURROUND = 0.4
"""Lowest share of the ring around a subject that shows its backdrop."""

_EXACT = 1
"""Largest difference of most pixels of a drawn backdrop from its surface. Real light is less regular."""

_LIGHT_CHANGE = 0.1
"""Relative change of the brightness after which a screen is judged again."""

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
        self._is_drawn: bool | None = None
        self._screen: Color | None = None
        self._judged_light: float | None = None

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
        keyed = None if self._choice == NO_BACKDROP else self._key(pixels, area, probability, alpha)
        return keyed or KeyedFrame(probability)

    @timed("smooth")
    def _key(self, pixels: Pixels, area: Place, probability: ProbMap, alpha: ImageArray | None) -> KeyedFrame | None:
        thumbnail = _View(pixels, area, probability, self._threshold, _THUMBNAIL)
        if min(thumbnail.size) < _SMALLEST:
            return None
        view = cache(partial(_View, pixels, area, probability, self._threshold, self._side))
        if self._is_drawn is not False and (keyed := self._key_drawn(thumbnail, view, alpha)):
            return keyed
        self._judge_screen(thumbnail, mean_level(pixels))
        return None if self._screen is None else self._key_screen(view(), self._screen)

    def _key_drawn(
        self, thumbnail: "_View", open_view: Callable[[], "_View"], alpha: ImageArray | None
    ) -> KeyedFrame | None:
        """The first frame that shows anything decides whether a shot is drawn. A clip may fade in."""
        if alpha is not None and _share(thumbnail.crop(alpha) < 128, thumbnail.ring) > _MIN_SURROUND:
            view = open_view()
            backdrop = Backdrop(_WHITE, np.full_like(view.image, 255), is_drawn=True, alpha=view.crop(alpha))
        elif (surface := self._drawn_surface(thumbnail)) is None:
            self._is_drawn = False
            return None
        elif self._is_drawn is None and difference(thumbnail.image, surface.plate).max() < FAINT:
            return None
        else:
            view = open_view()
            backdrop = replace(_with_detail(surface, view), is_forced=self._color is not None)
        things = separate(view.image, backdrop, view.mask)
        if self._is_drawn is None:
            self._is_drawn = self._decide(backdrop, things)
        if not self._is_drawn:
            return None
        mask = things.subject | (things.others & self._adds_things)
        plate = cv2.copyTo(view.image, (dilated(things.shadows, 2) & ~mask).view(np.uint8), backdrop.plate.copy())
        return view.keyed(mask, replace(backdrop, plate=plate, alpha=None if backdrop.alpha is None else alpha))

    def _drawn_surface(self, view: "_View") -> Backdrop | None:
        """The flat color, the gradient or the stripes of a thumbnail, if it has such a backdrop."""
        image, visible = view.image, ~dilated(view.mask, 1)
        border = border_of(view.size) & visible
        samples = border if self._color is None else visible & _is_near(image, self._color)
        if np.count_nonzero(samples) < min(view.size):
            return None
        color, stripes = median_color(image[samples]), fit_stripes(image, visible)
        is_forced = self._color is not None and not is_key_color(color)  # a saturated color can be a screen
        surface = fit_surface(image, visible, color) if stripes is None else stripes
        distance = difference(image, surface)
        if self._is_drawn or is_forced:  # things may cover much of it
            is_plain = max(_share(distance <= TOLERANCE, own) for own in (border, view.ring)) > _MIN_SURROUND
        else:
            is_flat = stripes is not None or np.ptp(surface, axis=(0, 1)).max() <= TOLERANCE // 2
            rounding = is_flat and is_key_color(color)  # one step of chroma is two steps of RGB
            is_plain = _share(distance <= _EXACT + rounding, border) > (0.7 if is_flat else 0.95)
            is_plain &= _share(distance <= TOLERANCE, view.ring) > _MIN_SURROUND
            is_plain &= is_flat or screen_color(image, view.mask, view.ring) is None
        return Backdrop(color, surface, is_drawn=True, is_key=_is_key_for(view, color)) if is_plain else None

    def _decide(self, backdrop: Backdrop, things: Separation) -> bool | None:
        """Whether a shot with a plain surface is drawn. None leaves it to the next frame."""
        color = backdrop.color
        if backdrop.is_forced and not backdrop.is_key:
            return True
        if _is_picture(things):
            return False
        if not (is_key_color(color) or min(color) >= 255 - TOLERANCE or max(color) <= TOLERANCE):
            # A wall has such a pale color. Its room shows at the border of the frame, or this cuts off the subject.
            return not (things.has_clutter or (things.subject & border_of(things.subject.shape)).any())
        if things.has_clutter:  # or lettering that slides in
            self._screen = color if backdrop.is_key else None
            return None
        return True

    def _judge_screen(self, view: "_View", light: float) -> None:
        """Looks for a screen when a subject appears, and again when the *light* changes."""
        last = self._judged_light
        is_due = last is None or abs(light - last) > _LIGHT_CHANGE * last
        if self._color is not None:
            if is_key_color(self._color) and (is_due or self._screen is None):
                self._screen, self._judged_light = _named_screen(view, self._color), light
        elif is_due and view.mask.any():
            still_shows = self._screen and _share(_is_like(view.image, self._screen), view.ring) > _MIN_SURROUND
            self._screen = screen_color(view.image, view.mask, view.ring) or (self._screen if still_shows else None)
            self._judged_light = light

    def _key_screen(self, view: "_View", color: Color) -> KeyedFrame | None:
        if (screen := find_screen(view.image, view.mask, color)) is None:
            return None
        return view.keyed(ScreenMattes(view.image, screen, view.mask).keyed_mask(self._adds_things), screen)


def _with_detail(surface: Backdrop, view: "_View") -> Backdrop:
    """The drawn *surface* of a thumbnail at the size of a *view*, with its soft shadows."""
    visible = ~dilated(view.mask, 2)
    stripes = fit_stripes(view.image, visible)
    plate = resize(surface.plate, view.size) if stripes is None else stripes
    return replace(with_shading(view.image, plate, visible, surface.color), is_drawn=True, is_key=surface.is_key)


def _is_near(image: ImageArray, color: Color) -> Mask:
    return difference(image, np.full_like(image, color)) <= _NAMED_COLOR


def _is_like(image: ImageArray, key: Color) -> Mask:
    """The pixels (h,w) that have a third of the purity of a *key* color, or more."""
    return purity(image, key) >= purity(np.array([[key]], np.uint8), key) / 3


def _named_screen(view: "_View", named: Color) -> Color | None:
    """The color in a thumbnail that the user means. It may lie inside the subject, as a display does."""
    shows = eroded(_is_like(view.image, named) & is_smooth(view.image), 1)
    return median_color(view.image[shows]) if shows.any() else None


def _is_key_for(view: "_View", color: Color) -> bool:
    """Whether a *color* is saturated, and most of the subject has another hue."""
    plate = np.full_like(view.image, color)
    subject = view.mask & (difference(view.image, plate) > 2 * TOLERANCE)
    return is_key_color(color) and _share(~(has_hue_of(view.image, plate) & _is_like(view.image, color)), subject) > 0.5


def _is_picture(things: Separation) -> bool:
    """Whether the other things are a scene around the subject, as in a round or square photograph with a margin."""
    rest = things.others | things.shadows
    whole = fill_holes(overlapping_components(rest | things.subject, things.subject))
    inner, outer = bounding_box(things.subject, band_width(rest.shape)), bounding_box(whole)
    if inner is None or outer is None or (rest & whole).mean() < 0.1:
        return False
    sides = sum((out.start < own.start) + (own.stop < out.stop) for own, out in zip(inner, outer, strict=True))
    y, x = np.meshgrid(*(np.linspace(-1, 1, side) for side in whole[outer].shape), indexing="ij")
    is_regular = any(np.mean(whole[outer] == shape) > 0.95 for shape in (True, np.hypot(x, y) <= 1))
    return sides >= (2 if is_regular else 4)


class _View:
    """The part of a frame between its black bars, with the mask of the networks. The frame has the long *side*."""

    def __init__(self, pixels: Pixels, area: Place, probability: ProbMap, threshold: float, side: int) -> None:
        self._whole = limited_size(pixels.shape[:2], side)
        self._area = scaled_place(area, pixels.shape, self._whole)
        self._pixels, self._probability, self._threshold = pixels, probability, threshold
        rows, columns = self._area
        self.size = (rows.stop - rows.start, columns.stop - columns.start)

    @cached_property
    def image(self) -> ImageArray:
        """RGB (h,w,3). Most frames of a shot without a backdrop never need it."""
        return np.ascontiguousarray(resized_rgb(self._pixels, self._whole)[self._area])

    @cached_property
    def mask(self) -> Mask:
        """Of the networks, (h,w)."""
        return np.ascontiguousarray(object_mask(resize(self._probability, self._whole), self._threshold)[self._area])

    @cached_property
    def ring(self) -> Mask:
        """Around the subject of a thumbnail, beyond its hair. Without one, it is all that is not in the mask."""
        ring = dilated(self.mask, 5) & ~dilated(self.mask, 2)
        return ring if ring.any() else ~self.mask

    def keyed(self, mask: Mask, backdrop: Backdrop) -> KeyedFrame:
        """The whole frame, from the *mask* and the *backdrop* of this part."""
        by_color = _share(difference(self.image, backdrop.plate) >= FAINT, mask) if backdrop.alpha is None else 1
        noise = None if backdrop.noise is None else self.pad(backdrop.noise)
        whole = replace(backdrop, plate=self.pad(backdrop.plate), noise=noise)
        return KeyedFrame(self.pad(mask.astype(np.float32)), whole, by_color)

    def crop(self, alpha: ImageArray) -> ImageArray:
        """The same part of a plane (H,W)."""
        return np.ascontiguousarray(resize(alpha, self._whole)[self._area])

    def pad(self, values: Array) -> Array:
        """*values* (h,w) or (h,w,3) of this part, with black bars."""
        whole = np.zeros((*self._whole, *values.shape[2:]), values.dtype)
        whole[self._area] = values
        return whole


def _share(mask: Mask, where: Mask) -> float:
    """The share of the pixels *where* that are in a *mask*; 1 without such pixels."""
    return float(mask[where].mean()) if where.any() else 1.0
