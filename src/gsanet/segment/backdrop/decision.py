"""Decides which backdrop a shot has (docs/backdrops.md).

The first frame that shows anything decides. Only a fade or a dissolve changes the decision.
"""

from typing import Literal, NamedTuple

import numpy as np

from gsanet.segment.backdrop.frame import MIN_SURROUND, BackdropFrame
from gsanet.segment.backdrop.pictures import is_scene
from gsanet.segment.backdrop.screen import drawn_screen_color, is_like, is_smooth, screen_color
from gsanet.segment.backdrop.surface import (
    TOLERANCE,
    border_of,
    is_key_color,
    is_near,
    median_color,
)
from gsanet.segment.backdrop.view import FrameView, share
from gsanet.utils.masks import eroded
from gsanet.utils.types import Color

_MIN_SCREEN = 0.2
"""Lowest share of a drawn screen in all that is not the subject. A banner has less."""

_LIGHT_CHANGE = 0.1
"""Relative change of the brightness after which a shot is searched for a screen again."""

Kind = Literal["undecided", "filmed", "drawn", "drawn_screen"]


class ShotBackdrop(NamedTuple):
    """The decision for a shot, up to some frame. A stopped run stores it, and continues with it."""

    kind: Kind = "undecided"
    screen: Color | None = None
    """Color of the drawn or filmed screen. A filmed shot without one has no backdrop."""
    light: float | None = None
    """Brightness of the last frame that was searched for a screen."""
    had_subject: bool = False
    is_covered: bool = False
    """Whether things hid most of the drawn screen when it was last visible."""


def decide(shot: ShotBackdrop, frame: BackdropFrame) -> ShotBackdrop:
    """The decision for a *shot* after its next *frame*."""
    shot = shot._replace(had_subject=shot.had_subject or bool(frame.thumbnail.mask.any()))
    if shot.kind == "drawn_screen":
        shot = _follow_drawn_screen(shot, frame.thumbnail)
    if shot.kind == "drawn_screen":
        return shot
    has_new_light = shot.light is None or abs(frame.light - shot.light) > _LIGHT_CHANGE * shot.light
    if has_new_light and (color := _find_drawn_screen(frame)):
        return _follow_drawn_screen(shot._replace(kind="drawn_screen", screen=color), frame.thumbnail)
    if shot.kind == "undecided":
        shot = _drawn_or_filmed(shot, frame)
    elif shot.kind == "drawn" and not frame.shows_surface:  # it has dissolved into a scene
        shot = shot._replace(kind="filmed")
    return shot if shot.kind == "drawn" else _find_filmed_screen(shot, frame, has_new_light)


def _find_drawn_screen(frame: BackdropFrame) -> Color | None:
    """The color of a drawn screen. Its things may reach the border."""
    view, choice = frame.thumbnail, frame.choice
    if frame.alpha is not None or choice.is_live or (color := drawn_screen_color(view.image)) is None:
        return None
    if choice.color:
        is_meant = choice.names_screen and is_like(np.array([[color]], np.uint8), choice.color)
        return color if is_meant and _shows_screen(view, color) else None
    shows = is_near(view.image, color, TOLERANCE)
    is_most = shows.mean() > 0.5  # the networks may take a framed screen for the subject
    return color if is_most or (share(shows, ~view.mask) > _MIN_SCREEN and _is_behind(view, color)) else None


def _follow_drawn_screen(shot: ShotBackdrop, view: FrameView) -> ShotBackdrop:
    """A drawn screen stays while things cover it, as a curtain does. It ends if it dissolves into a scene."""
    assert shot.screen is not None
    if is_near(view.image, shot.screen, TOLERANCE).any():
        return shot._replace(is_covered=bool(is_like(view.image, shot.screen).mean() < 0.5))
    if shot.is_covered or _is_behind(view, shot.screen):
        return shot
    return ShotBackdrop(had_subject=True)


def _shows_screen(view: FrameView, color: Color) -> bool:
    return bool(is_near(view.image, color, TOLERANCE).mean() > _MIN_SCREEN) or _is_behind(view, color)


def _is_behind(view: FrameView, color: Color) -> bool:
    """Whether a screen of this *color* surrounds the subject, or there is no subject."""
    return not view.mask.any() or share(is_like(view.image, color), view.ring) > MIN_SURROUND


def _drawn_or_filmed(shot: ShotBackdrop, frame: BackdropFrame) -> ShotBackdrop:
    """Decides a *shot* without a drawn screen, or leaves that to the next frame."""
    if not frame.has_plain_surface:
        return shot._replace(kind="filmed")
    if frame.is_blank:  # a clip may fade in
        return shot
    backdrop, things = frame.drawn_backdrop, frame.things
    color = backdrop.color
    if backdrop.is_forced and not backdrop.is_key:
        return shot._replace(kind="drawn")
    if is_scene(things):
        return shot._replace(kind="filmed")
    if not (is_key_color(color) or min(color) >= 255 - TOLERANCE or max(color) <= TOLERANCE):
        # A wall has such a pale color. Its room shows at the border of the frame, or this cuts off the subject.
        is_wall = things.has_clutter or (things.subject & border_of(things.subject.shape)).any()
        return shot._replace(kind="filmed" if is_wall else "drawn")
    is_effect = frame.choice.keeps_effects and backdrop.is_key and not things.subject.any()
    if things.has_clutter and not is_effect:  # or lettering that slides in
        return shot._replace(screen=color if backdrop.is_key else None)
    return shot._replace(kind="drawn")


def _find_filmed_screen(shot: ShotBackdrop, frame: BackdropFrame, has_new_light: bool) -> ShotBackdrop:
    """Searches for a screen when a subject appears, and again when the light changes."""
    view, named = frame.thumbnail, frame.choice.color
    if named is None and has_new_light and view.mask.any():
        earlier = shot.screen if shot.screen and _is_behind(view, shot.screen) else None
        return shot._replace(screen=screen_color(view.image, view.mask, view.ring) or earlier, light=frame.light)
    if named and frame.choice.names_screen and (has_new_light or shot.screen is None):
        shows = eroded(is_like(view.image, named) & is_smooth(view.image), 1)  # also a display inside the subject
        return shot._replace(screen=median_color(view.image[shows]) if shows.any() else None, light=frame.light)
    return shot
