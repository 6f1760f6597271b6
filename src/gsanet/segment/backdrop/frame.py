"""Measurements of one frame, for the decision on the backdrop and for the key. Each is made when it is first needed."""

from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

import numpy as np

from gsanet.segment.backdrop.drawn import FAINT, Separation, separate
from gsanet.segment.backdrop.pictures import round_picture_with_title
from gsanet.segment.backdrop.screen import has_hue_of, is_like, screen_color
from gsanet.segment.backdrop.surface import (
    CHROMA_ROUNDING,
    MIN_FLAT_SHARE,
    TOLERANCE,
    Backdrop,
    border_of,
    difference,
    fit_stripes,
    fit_surface,
    is_key_color,
    is_near,
    median_color,
    with_shading,
)
from gsanet.segment.backdrop.view import FrameView, share
from gsanet.utils.masks import dilated
from gsanet.utils.types import Color, ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

MIN_SURROUND = 0.4
"""Lowest share of the ring around a subject that shows its backdrop."""

_NAMED_COLOR = 100
"""Largest difference of a backdrop from the color that the user names."""

_EXACT = 1
"""Largest difference of most pixels of a drawn backdrop from its surface. Real light is less regular."""


class BackdropChoice(NamedTuple):
    """What the user and the source allow."""

    color: Color | None
    """Named by the user."""
    is_live: bool
    adds_things: bool

    @property
    def names_screen(self) -> bool:
        """Whether the named color is saturated."""
        return self.color is not None and is_key_color(self.color)

    @property
    def keeps_effects(self) -> bool:
        """Whether things may stay that reach the border. The room beside the screen of a camera must never show."""
        return self.adds_things and not self.is_live


class _Surface(NamedTuple):
    """The flat color, the gradient or the stripes that fit a thumbnail best."""

    color: Color
    plate: ImageArray
    distance: ImageArray
    """Of each pixel from the plate, (h,w)."""
    is_flat: bool


@dataclass
class BackdropFrame:
    """A frame at two sizes. The *thumbnail* shows whether there is a backdrop, and the *view* is keyed."""

    choice: BackdropChoice
    thumbnail: FrameView
    view: FrameView
    light: float
    alpha: ImageArray | None
    """Of the source, (H,W)."""

    @cached_property
    def is_cutout(self) -> bool:
        """Whether the source is transparent around its subject."""
        view = self.thumbnail
        return self.alpha is not None and share(view.crop(self.alpha) < 128, view.ring) > MIN_SURROUND

    @property
    def is_blank(self) -> bool:
        """Whether the frame shows nothing but a surface."""
        return not self.is_cutout and self._surface is not None and bool(self._surface.distance.max() < FAINT)

    @property
    def shows_surface(self) -> bool:
        """Whether a drawn backdrop is still there. Things may cover much of it."""
        if self.is_cutout or self._surface is None:
            return self.is_cutout
        shows = self._surface.distance <= TOLERANCE
        return max(share(shows, self._border), share(shows, self.thumbnail.ring)) > MIN_SURROUND

    @property
    def has_plain_surface(self) -> bool:
        """Whether the surface is exact enough to be drawn, or the user has named it."""
        if self.is_cutout or self._surface is None:
            return self.is_cutout
        view, (color, _, distance, is_flat) = self.thumbnail, self._surface
        if self.choice.color is not None and not is_key_color(color):  # a saturated color can be a screen
            return self.shows_surface
        if is_flat and is_key_color(color):  # things may cover its border
            exact = distance <= CHROMA_ROUNDING
            is_exact = max(share(exact, self._border), share(exact, self._visible)) > MIN_FLAT_SHARE
        else:
            is_exact = share(distance <= _EXACT, self._border) > (MIN_FLAT_SHARE if is_flat else 0.95)
        if not is_exact or not (is_flat or screen_color(view.image, view.mask, view.ring) is None):
            return False
        is_logo = self.choice.adds_things and round_picture_with_title(distance) is not None
        return is_logo or share(distance <= TOLERANCE, view.ring) > MIN_SURROUND

    @cached_property
    def drawn_backdrop(self) -> Backdrop:
        """The surface at the size of the view, with its soft shadows. The frame must show one."""
        view = self.view
        if self.alpha is not None and self.is_cutout:
            return Backdrop((255, 255, 255), np.full_like(view.image, 255), is_drawn=True, alpha=view.crop(self.alpha))
        assert self._surface is not None
        color, visible = self._surface.color, ~dilated(view.mask, 2)
        stripes = fit_stripes(view.image, visible)
        plate = resize(self._surface.plate, view.size) if stripes is None else stripes
        shaded, is_key = with_shading(view.image, plate, visible, color), _is_key_for(self.thumbnail, color)
        return replace(shaded, is_drawn=True, is_key=is_key, is_forced=self.choice.color is not None)

    @cached_property
    def things(self) -> Separation:
        """All that differs from the drawn backdrop."""
        view, backdrop = self.view, self.drawn_backdrop
        things = separate(view.image, backdrop, view.mask, view.sure)
        disk = round_picture_with_title(difference(view.image, backdrop.plate)) if self.choice.adds_things else None
        return things if disk is None else things._replace(subject=things.subject | disk)

    @cached_property
    def _visible(self) -> Mask:
        return ~dilated(self.thumbnail.mask, 1)

    @cached_property
    def _border(self) -> Mask:
        return border_of(self.thumbnail.size) & self._visible

    @cached_property
    def _surface(self) -> _Surface | None:
        """None if the subject hides the border, or the named color is missing."""
        image, named = self.thumbnail.image, self.choice.color
        samples = self._border if named is None else self._visible & is_near(image, named, _NAMED_COLOR)
        if np.count_nonzero(samples) < min(self.thumbnail.size):
            return None
        color, stripes = median_color(image[samples]), fit_stripes(image, self._visible)
        plate = fit_surface(image, self._visible, color) if stripes is None else stripes
        is_flat = stripes is not None or bool(np.ptp(plate, axis=(0, 1)).max() <= TOLERANCE // 2)
        return _Surface(color, plate, difference(image, plate), is_flat)


def _is_key_for(view: FrameView, color: Color) -> bool:
    """Whether a *color* is saturated, and most of the subject has another hue."""
    plate = np.full_like(view.image, color)
    subject = view.mask & (difference(view.image, plate) > 2 * TOLERANCE)
    return is_key_color(color) and share(~(has_hue_of(view.image, plate) & is_like(view.image, color)), subject) > 0.5
