"""Declares the edits of a cut-out: its edge, outline, crop and place, and what lies behind it.

The options of the commands and the fields of the REST service are made from :class:`Edits`. ``--help`` imports this
module, so it does without NumPy.
"""

import os
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from difflib import get_close_matches
from math import ceil
from typing import Annotated, Any, TypedDict, cast

from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from gsanet.segment.object_choice import prompt_text
from gsanet.segment.options import OptionChanges
from gsanet.utils.colors import parse_color
from gsanet.utils.config import Name, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError

Box = tuple[int, int, int, int]
"""x, y, width and height in pixels of the frame."""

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
"""Largest ratio of the long to the short side in ``aspect``."""


@config_dataclass
class Edits:
    """Edits of a cut-out, and of the background of a composite. Masks and annotations stay as they are."""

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
        if self.aspect is not None and not 1 / _MAX_RATIO <= (self.ratio or 0) <= _MAX_RATIO:
            raise ValueError(f"aspect must be like 1:1 or 9:16, from 1:10 to 10:1, got {self.aspect[:80]!r}")
        if self.outline is not None:
            try:
                parse_color(self.outline)
            except ValueError:
                raise ValueError(f"outline must be a color such as #00ff00, got {self.outline[:80]!r}") from None
        elif self.outline_width is not None:
            raise ValueError("outline_width needs the color of the outline, such as --outline white")

    @classmethod
    def from_python(cls, outline: str | Sequence[int] | None = None, **edits: Any) -> "Edits":
        """Edits from the arguments of a function, which may have a color as (red, green, blue)."""
        return parse_config(Edits, {"outline": prompt_text(outline), **edits})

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
        return self.crop or self.aspect is not None

    @property
    def ratio(self) -> float | None:
        """:attr:`aspect` as a number."""
        with suppress(ValueError, ZeroDivisionError):
            width, height = map(float, re.split("[:x/]", self.aspect or ""))
            return width / height
        return None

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


NO_EDITS = Edits()


class EditChanges(TypedDict, total=False):
    """Fields of :class:`Edits` as optional keyword arguments, so that editors can complete them."""

    grow: int
    feather: float
    invert: bool
    crop: bool
    aspect: str | None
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
    if unknown := sorted(changes.keys() - Changes.__optional_keys__):
        similar = get_close_matches(unknown[0], Changes.__optional_keys__, 1)
        advice = f"did you mean {similar[0]}?" if similar else "leave it out"
        raise GsanetError(f"{unknown[0]} is not an edit or an option: {advice}")
    options = dict(changes)
    edits = {name: options.pop(name) for name in EditChanges.__optional_keys__ & changes.keys()}
    return Edits.from_python(**edits), cast("OptionChanges", options)
