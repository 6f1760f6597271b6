"""Finds the plain backdrop of a shot, and corrects the masks of the networks with it.

A drawn backdrop or screen keeps all that differs from it. A filmed screen keys what the networks have chosen.
Before anything else, such as a wall or the sky, the networks decide alone.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial

import cv2
import numpy as np

from gsanet.segment.backdrop.bars import area_between_bars, without_bars
from gsanet.segment.backdrop.drawn import FAINT, Separation, separate
from gsanet.segment.backdrop.pictures import is_scene, round_picture_with_title
from gsanet.segment.backdrop.screen import (
    ScreenMattes,
    drawn_screen_color,
    find_screen,
    has_hue_of,
    is_smooth,
    purity,
    screen_color,
)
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
    median_color,
    with_shading,
)
from gsanet.segment.backdrop.view import FrameView, KeyedFrame, share
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.utils.colors import parse_color
from gsanet.utils.masks import THRESHOLD, dilated, eroded
from gsanet.utils.timing import timed
from gsanet.utils.types import Color, ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, mean_level
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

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

_MIN_SCREEN = 0.2
"""Lowest share of a drawn screen in all that is not the subject. A banner has less."""

_EXACT = 1
"""Largest difference of most pixels of a drawn backdrop from its surface. Real light is less regular."""

_LIGHT_CHANGE = 0.1
"""Relative change of the brightness after which a screen is judged again."""

_WHITE: Color = (255, 255, 255)


class BackdropFinder:
    """Keys the consecutive frames of a clip.

    Args:
        choice: the option ``backdrop``.
        is_photo: whether the clip has one frame, which may take longer.
        is_live: whether it is from a camera. The room beside its screen must never show.
        adds_things: whether things that the networks have left out join the masks.
    """

    def __init__(
        self,
        choice: str = AUTO,
        threshold: float = THRESHOLD,
        *,
        is_photo: bool = False,
        is_live: bool = False,
        adds_things: bool = True,
    ) -> None:
        self._side = _PHOTO_SIDE if is_photo else _VIDEO_SIDE
        self._choice, self._threshold, self._adds_things = choice, threshold, adds_things
        self._color = None if choice in (AUTO, NO_BACKDROP) else parse_color(choice)
        self._names_screen = self._color is not None and is_key_color(self._color)
        self._is_live, self._keeps_effects = is_live, adds_things and not is_live
        self.start_shot()

    def start_shot(self) -> None:
        """Lets the next frame decide anew."""
        self._is_drawn: bool | None = None
        self._screen: Color | None = None
        self._drawn_screen: Color | None = None
        self._judged_light: float | None = None
        self._has_subject = False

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
        thumbnail = FrameView(pixels, area, probability, self._threshold, _THUMBNAIL)
        if min(thumbnail.size) < _SMALLEST:
            return None
        view = cache(partial(FrameView, pixels, area, probability, self._threshold, self._side))
        light, last = mean_level(pixels), self._judged_light
        is_due = last is None or abs(light - last) > _LIGHT_CHANGE * last
        self._has_subject = self._has_subject or bool(thumbnail.mask.any())
        if alpha is None and not self._is_live and (is_due or self._drawn_screen):
            self._drawn_screen = self._find_drawn_screen(thumbnail)
        if color := self._drawn_screen:
            screen = Backdrop(color, np.full_like(view().image, color), is_drawn=True, is_key=True)
            return self._key_screen(view(), screen, keeps_all=self._keeps_effects)
        if self._is_drawn is not False and (keyed := self._key_drawn(thumbnail, view, alpha)):
            return keyed
        self._judge_screen(thumbnail, light, is_due)
        keeps_all = self._keeps_effects and self._names_screen and not self._has_subject
        if self._screen and (filmed := find_screen(view().image, view().mask, self._screen)):
            return self._key_screen(view(), filmed, keeps_all=keeps_all)
        # Something may cover all of the named screen, as a closed curtain does.
        return KeyedFrame(view().pad(np.ones(view().size, np.float32))) if keeps_all else None

    def _find_drawn_screen(self, view: FrameView) -> Color | None:
        """The color of a drawn screen in a thumbnail. Its things may reach the border, and later cover all of it."""
        if (color := self._drawn_screen or drawn_screen_color(view.image)) is None:
            return None
        if self._color and not (self._names_screen and _is_like(np.array([[color]], np.uint8), self._color)):
            return None
        shows = _is_near(view.image, color, TOLERANCE)
        is_large = share(shows, ~view.mask) > _MIN_SCREEN
        is_most = shows.mean() > 0.5  # the networks may take a framed screen for the subject
        is_behind = not view.mask.any() or share(_is_like(view.image, color), view.ring) > _MIN_SURROUND
        if self._drawn_screen or self._color:
            return color if is_most or is_large or is_behind else None
        is_found = is_most or (is_large and is_behind)
        return color if is_found and fit_stripes(view.image, ~view.mask) is None else None

    def _key_drawn(
        self, thumbnail: FrameView, open_view: Callable[[], FrameView], alpha: ImageArray | None
    ) -> KeyedFrame | None:
        """The first frame that shows anything decides whether a shot is drawn. A clip may fade in."""
        if alpha is not None and share(thumbnail.crop(alpha) < 128, thumbnail.ring) > _MIN_SURROUND:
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
        if self._adds_things and (disk := round_picture_with_title(difference(view.image, backdrop.plate))) is not None:
            things = things._replace(subject=things.subject | disk)
        if self._is_drawn is None:
            self._is_drawn = self._decide(backdrop, things)
        if not self._is_drawn:
            return None
        mask = things.subject | (things.others & self._adds_things)
        plate = cv2.copyTo(view.image, (dilated(things.shadows, 2) & ~mask).view(np.uint8), backdrop.plate.copy())
        return view.keyed(mask, replace(backdrop, plate=plate, alpha=None if backdrop.alpha is None else alpha))

    def _drawn_surface(self, view: FrameView) -> Backdrop | None:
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
            is_plain = max(share(distance <= TOLERANCE, own) for own in (border, view.ring)) > _MIN_SURROUND
        else:
            is_flat = stripes is not None or np.ptp(surface, axis=(0, 1)).max() <= TOLERANCE // 2
            if is_flat and is_key_color(color):  # things may cover its border
                is_plain = max(share(distance <= CHROMA_ROUNDING, own) for own in (border, visible)) > MIN_FLAT_SHARE
            else:
                is_plain = share(distance <= _EXACT, border) > (MIN_FLAT_SHARE if is_flat else 0.95)
            is_logo = is_plain and self._adds_things and round_picture_with_title(distance) is not None
            is_plain &= is_logo or share(distance <= TOLERANCE, view.ring) > _MIN_SURROUND
            is_plain &= is_flat or screen_color(image, view.mask, view.ring) is None
        return Backdrop(color, surface, is_drawn=True, is_key=_is_key_for(view, color)) if is_plain else None

    def _decide(self, backdrop: Backdrop, things: Separation) -> bool | None:
        """Whether a shot with a plain surface is drawn. None leaves it to the next frame."""
        color = backdrop.color
        if backdrop.is_forced and not backdrop.is_key:
            return True
        if is_scene(things):
            return False
        if not (is_key_color(color) or min(color) >= 255 - TOLERANCE or max(color) <= TOLERANCE):
            # A wall has such a pale color. Its room shows at the border of the frame, or this cuts off the subject.
            return not (things.has_clutter or (things.subject & border_of(things.subject.shape)).any())
        is_effect = self._keeps_effects and backdrop.is_key and not things.subject.any()
        if things.has_clutter and not is_effect:  # or lettering that slides in
            self._screen = color if backdrop.is_key else None
            return None
        return True

    def _judge_screen(self, view: FrameView, light: float, is_due: bool) -> None:
        """Looks for a screen when a subject appears, and again when the *light* changes."""
        if self._color is not None:
            if self._names_screen and (is_due or self._screen is None):
                self._screen, self._judged_light = _named_screen(view, self._color), light
        elif is_due and view.mask.any():
            still_shows = self._screen and share(_is_like(view.image, self._screen), view.ring) > _MIN_SURROUND
            self._screen = screen_color(view.image, view.mask, view.ring) or (self._screen if still_shows else None)
            self._judged_light = light

    def _key_screen(self, view: FrameView, screen: Backdrop, *, keeps_all: bool) -> KeyedFrame:
        mattes = ScreenMattes(view.image, screen, view.mask)
        return view.keyed(mattes.all_things() if keeps_all else mattes.keyed_mask(self._adds_things), screen)


def _with_detail(surface: Backdrop, view: FrameView) -> Backdrop:
    """The drawn *surface* of a thumbnail at the size of a *view*, with its soft shadows."""
    visible = ~dilated(view.mask, 2)
    stripes = fit_stripes(view.image, visible)
    plate = resize(surface.plate, view.size) if stripes is None else stripes
    return replace(with_shading(view.image, plate, visible, surface.color), is_drawn=True, is_key=surface.is_key)


def _is_near(image: ImageArray, color: Color, limit: int = _NAMED_COLOR) -> Mask:
    return difference(image, np.full_like(image, color)) <= limit


def _is_like(image: ImageArray, key: Color) -> Mask:
    """The pixels (h,w) that have a third of the purity of a *key* color, or more."""
    return purity(image, key) >= purity(np.array([[key]], np.uint8), key) / 3


def _named_screen(view: FrameView, named: Color) -> Color | None:
    """The color in a thumbnail that the user means. It may lie inside the subject, as a display does."""
    shows = eroded(_is_like(view.image, named) & is_smooth(view.image), 1)
    return median_color(view.image[shows]) if shows.any() else None


def _is_key_for(view: FrameView, color: Color) -> bool:
    """Whether a *color* is saturated, and most of the subject has another hue."""
    plate = np.full_like(view.image, color)
    subject = view.mask & (difference(view.image, plate) > 2 * TOLERANCE)
    return is_key_color(color) and share(~(has_hue_of(view.image, plate) & _is_like(view.image, color)), subject) > 0.5
