"""Declares the edits of a cut-out: its edge, light, outline, shadow, crop, size and place, and what lies behind it.

The options of the commands and the fields of the REST service are made from :class:`Edits`. ``--help`` imports this
module, so it does without NumPy.
"""

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from difflib import get_close_matches
from fractions import Fraction
from math import ceil, isclose, isqrt
from typing import Annotated, Any, TypedDict, cast

from pydantic import BeforeValidator, Field
from pydantic.json_schema import SkipJsonSchema

from gsanet.segment.object_choice import prompt_text
from gsanet.segment.options import OptionChanges
from gsanet.utils.colors import parse_color
from gsanet.utils.config import Name, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_IMAGE_PIXELS

Box = tuple[int | float, int | float, int, int]
"""x, y, width and height in pixels of the frame. A crop that moves slowly lies between pixels."""

Shift = Annotated[float, Field(ge=-2, le=2)]

BLUR, DEFAULT_BLUR = "blur", 10
"""Name of the blurred background, and its usual strength."""

HIDING_BLUR = 40
"""Usual strength of the blur with ``invert``. It hides a face that fills the frame."""

ORIGINAL, THE_CLIP = "original", "<clip>"
"""Names of the background that is the clip itself. Users type the first, and a file or folder of that name wins over
it. The default of ``behind`` and summaries have the second, which is never a path."""

_OUTLINE = 1 / 300
"""Default width of the outline, relative to the long side. The page uses the same value."""

_MAX_RATIO = 10
"""Largest ratio of the long to the short side in ``aspect`` and ``resolution``."""

_SIDES = 16, isqrt(MAX_IMAGE_PIXELS)
"""Smallest and largest side of ``resolution``."""

_MAX_MARGIN, _MAX_HOLE = 0.4, 0.99

_OF_SEGMENTER = frozenset({"model", "quality", "device", "precision", "runtime", "batch"})
"""Options of the command line that only :meth:`gsanet.Segmenter.from_pretrained` takes."""

_SHADOW_MARGIN = 0.06
"""Margin of a steady crop that has a shadow and no ``margin``. The shadow fades out within it."""


def _parse_percent(value: object) -> object:
    """The fraction for a text such as ``10%`` or ``0.1``. Other values stay, and are validated as numbers."""
    if isinstance(value, str):
        with suppress(ValueError):
            return float(value.removesuffix("%")) / (100 if value.endswith("%") else 1)
    return value


def _check_percent(name: str, value: float, highest: float, example: float) -> None:
    if not 0 <= value <= highest:
        given = f"{value:g}: did you mean {value:g}%?" if 1 <= value <= 100 * highest else f"{100 * value:g}%"
        raise ValueError(f"{name} must be like {example:.0%} or {example}, from 0% to {highest:.0%}, got {given}")


@config_dataclass
class Edits:
    """Edits of a cut-out, and of the background of a composite. Masks and annotations stay as they are."""

    fill_holes: Annotated[float, BeforeValidator(_parse_percent)] = 0
    """Close the holes of a subject up to this share of its area, such as 1% or 0.01.

    A hole counts with its largest size in the shot, so it does not flicker."""
    harden: bool = False
    """Narrow the soft parts of the edge. Sharp parts stay as they are."""
    grow: Annotated[int, Field(ge=-200, le=200)] = 0
    """Move the edge of the subject outward by this many pixels. A negative number shrinks it."""
    feather: Annotated[float, Field(ge=0, le=200)] = 0
    """Soften the edge: it fades over about this many pixels on each side."""
    invert: bool = False
    """Keep the background, and drop the subject."""
    crop: bool = False
    """Crop the result to one steady box around the subject, for the whole clip."""
    aspect: str | None = None
    """Shape of the result, such as 1:1 or 9:16. Without `crop`, the largest such box follows the subject.

    It reaches beyond the frame if the subject needs that."""
    resolution: str | None = None
    """Width and height of the result in pixels, such as 1080x1080. It also sets the shape, as `aspect` does."""
    margin: Annotated[float | None, BeforeValidator(_parse_percent)] = None
    """Center the subject, with this much space on each side: 10% or 0.1 of the result, up to 40%. Without `crop`, the
    result follows the subject."""
    shadow: bool = False
    """Put a soft shadow under the subject."""
    match_light: bool = False
    """Move the exposure, contrast and white balance of the subject toward those of the new background, and let its
    light spill onto the rim."""
    outline: str | None = None
    """Draw a line in this color around the subject, such as white or #ffcc00."""
    outline_width: Annotated[float | None, Field(gt=0, le=200)] = None
    """Width of this line in pixels of the clip.

    The default is 1/300 of the long side of the frame."""
    blur: Annotated[int | None, Field(ge=1, le=100)] = None
    """Choose the blurred background, with this strength. It looks the same at every resolution.

    The default strength is 10, and 40 with `invert`."""
    scale: Annotated[float, Field(ge=0.1, le=4)] = 1
    """Size of the subject, as a factor. It is scaled around the middle of the lower border of the result."""
    move: tuple[Shift, Shift] = (0, 0)
    """Move the subject right and down, by fractions of the width and height of the result: 0.25 is a quarter."""
    behind: SkipJsonSchema[Name | None] = None
    """An image or video with transparency, such as a title, between the subject and its background. The default
    background is then the clip itself.

    The REST service takes it only as an upload."""

    def __post_init__(self) -> None:
        if self.aspect is not None and not _is_shape(_parse_ratio(self.aspect)):
            raise ValueError(f"aspect must be like 1:1 or 9:16, from 1:10 to 10:1, got {self.aspect[:80]!r}")
        if self.resolution is not None:
            self._check_resolution(self.resolution)
        _check_percent("fill_holes", self.fill_holes, _MAX_HOLE, 0.01)
        _check_percent("margin", self.margin or 0, _MAX_MARGIN, 0.1)
        if self.outline is not None:
            try:
                parse_color(self.outline)
            except ValueError:
                raise ValueError(f"outline must be a color such as #00ff00, got {self.outline[:80]!r}") from None
        elif self.outline_width is not None:
            raise ValueError("outline_width needs the color of the outline, such as --outline white")

    def _check_resolution(self, text: str) -> None:
        size, ratio = self.result_size, _parse_ratio(text)
        if size is None or not _SIDES[0] <= min(size) <= max(size) <= _SIDES[1]:
            sides = f"with sides of {_SIDES[0]} to {_SIDES[1]} pixels"
            raise ValueError(f"resolution must be like 1080x1080, {sides}, got {text[:80]!r}")
        if not _is_shape(ratio):
            raise ValueError(f"resolution must have a shape from 1:10 to 10:1, got {text}")
        if self.aspect is not None and not isclose(ratio, _parse_ratio(self.aspect), rel_tol=0.01):
            raise ValueError(f"resolution {text} has another shape than the aspect {self.aspect}: leave out one")

    @classmethod
    def from_python(cls, **edits: Any) -> Edits:
        """Edits from the arguments of a function, which may have (red, green, blue) and (width, height)."""
        if isinstance(size := edits.get("resolution"), list | tuple):
            edits["resolution"] = "x".join(map(str, size))
        return parse_config(Edits, edits | {"outline": prompt_text(edits.get("outline"))})

    def given(self) -> dict[str, Any]:
        """The edits that differ from their defaults, by name, as JSON types."""
        changed = {own.name: value for own in fields(Edits) if (value := getattr(self, own.name)) != own.default}
        return {name: list(value) if isinstance(value, tuple) else value for name, value in changed.items()}

    @property
    def changes_place(self) -> bool:
        """Whether the subject is scaled or moved."""
        return self.scale != 1 or any(self.move)

    @property
    def changes_alpha(self) -> bool:
        """Whether the matte is grown, feathered or inverted."""
        return bool(self.grow or self.feather or self.invert)

    @property
    def surrounds_subject(self) -> bool:
        """Whether an outline or a shadow adds opacity around the subject."""
        return self.outline is not None or self.shadow

    @property
    def feather_radius(self) -> int:
        """Three standard deviations of the blur of :attr:`feather`, in pixels."""
        return ceil(1.5 * self.feather)

    @property
    def reach(self) -> int:
        """Pixels by which the edge may move outward. The default outline fits into the margin of any crop."""
        return max(0, self.grow) + self.feather_radius + ceil(self.outline_width or 0)

    @property
    def reframes(self) -> bool:
        """Whether the result shows a box around the subject instead of the frame."""
        return self.crop or self.margin is not None or self.ratio is not None

    @property
    def needs_analysis(self) -> bool:
        """Whether the first frame of the result depends on later masks."""
        return self.reframes or self.fill_holes > 0 or self.match_light

    @property
    def of_composite(self) -> str | None:
        """The name of a given edit that changes only a composite."""
        return min(self.given().keys() & {"blur", "behind", "match_light"}, default=None)

    @property
    def centering_margin(self) -> float | None:
        """The margin of a crop that centers the subject; None for one that prefers to stay in the frame."""
        return _SHADOW_MARGIN if self.margin is None and self.shadow and self.crop else self.margin

    @property
    def ratio(self) -> float | None:
        """Width to height of the result as it is shown; None if the clip or its crop decides."""
        shape = self.resolution or self.aspect
        return None if shape is None else _parse_ratio(shape)

    @property
    def result_size(self) -> tuple[int, int] | None:
        """:attr:`resolution` as (h,w)."""
        sides = re.fullmatch(r"(\d{1,9})[xX](\d{1,9})", self.resolution or "")
        return (int(sides[2]), int(sides[1])) if sides else None

    def pixel_aspect(self, of_clip: Fraction) -> Fraction:
        """Pixel aspect ratio of the result. A :attr:`resolution` has square pixels, so players show that size."""
        return of_clip if self.resolution is None else Fraction(1)

    def line_width(self, shape: Sequence[int]) -> float:
        """Width of the outline in pixels, in frames of this *shape*."""
        return self.outline_width or max(shape[:2]) * _OUTLINE

    def choose_background(self, background: str | None) -> str | None:
        """The chosen *background*. A strength of the blur chooses that one. :attr:`behind` makes the clip the default.

        Raises:
            GsanetError: there is a strength, and another background.
        """
        if self.blur is not None and background not in (None, BLUR):
            raise GsanetError(f"blur is the strength of the background {BLUR}: leave it out, or the other background")
        if self.blur is not None:
            return BLUR
        return THE_CLIP if background is None and self.behind is not None else background

    def require_cutout(self, has_cutout: bool, advice: str) -> None:
        """Raises a GsanetError with this *advice* if there are edits, and no output shows them."""
        if (names := [*self.given()]) and not has_cutout:
            raise GsanetError(f"{names[0]} changes only cut-outs, mattes and composites: {advice}")


def _parse_ratio(text: str) -> float:
    """Width to height of a text such as ``9:16`` or ``1080x1920``; 0 for other texts."""
    with suppress(ValueError, ZeroDivisionError):
        width, height = map(float, re.split("[:xX/]", text))
        return width / height
    return 0


def _is_shape(ratio: float) -> bool:
    return 1 / _MAX_RATIO <= ratio <= _MAX_RATIO


NO_EDITS = Edits()


class EditChanges(TypedDict, total=False):
    """Fields of :class:`Edits` as optional keyword arguments, so that editors can complete them."""

    fill_holes: str | float
    harden: bool
    grow: int
    feather: float
    invert: bool
    crop: bool
    aspect: str | None
    resolution: str | Sequence[int] | None
    margin: str | float | None
    shadow: bool
    match_light: bool
    outline: str | Sequence[int] | None
    outline_width: float | None
    blur: int | None
    scale: float
    move: Sequence[float]
    behind: str | os.PathLike[str] | None


class Changes(EditChanges, OptionChanges, total=False):
    """Edits and options as optional keyword arguments."""


def split_changes(changes: Mapping[str, Any]) -> tuple[Edits, OptionChanges]:
    """The edits and the options among the keyword arguments of a function.

    Raises:
        GsanetError: a name is neither of them, or an edit has a wrong value.
    """
    if name := min(changes.keys() & _OF_SEGMENTER, default=None):
        argument = f"{changes[name]!r}" if name == "model" else f"{name}={changes[name]!r}"
        raise GsanetError(f"{name} belongs to the segmenter: pass segmenter=Segmenter.from_pretrained({argument})")
    if unknown := sorted(changes.keys() - Changes.__optional_keys__):
        similar = get_close_matches(unknown[0], Changes.__optional_keys__, 1)
        advice = f"did you mean {similar[0]}?" if similar else "leave it out"
        raise GsanetError(f"{unknown[0]} is not an edit or an option: {advice}")
    options = dict(changes)
    edits = {name: options.pop(name) for name in EditChanges.__optional_keys__ & changes.keys()}
    return Edits.from_python(**edits), cast("OptionChanges", options)
