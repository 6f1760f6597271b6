"""Edits of a cut-out: its edge, outline, crop and place, and what lies behind it. Masks and annotations stay."""

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import fields
from math import ceil
from typing import Annotated, Any

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field
from pydantic.json_schema import SkipJsonSchema

from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.segment.object_choice import prompt_text
from gsanet.utils.colors import parse_color
from gsanet.utils.config import Name, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import Pixels, filled_like, planes_of, with_planes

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

_STEP = 6
"""Largest radius of one dilation. Several small ones give nearly a disk, in time that is linear in its radius."""

_MARGIN = 0.02
"""Space around the masks in a crop, relative to the long side of the frame. Hair may reach this far beyond a mask."""


@config_dataclass
class Edits:
    """Edits of a cut-out, and of the background of a composite."""

    grow: Annotated[int, Field(ge=-200, le=200)] = 0
    """Moves the edge of the subject outward by this many pixels. Negative values shrink it."""
    feather: Annotated[float, Field(ge=0, le=200)] = 0
    """Softens the edge: it fades over about this many pixels on each side."""
    invert: bool = False
    """Keeps the background and drops the subject."""
    crop: bool = False
    """Crops all frames to one steady box around the subject."""
    aspect: str | None = None
    """Width to height of the result, such as `1:1` or `9:16`. Without `crop`, the largest such box follows the subject.
    It reaches beyond the frame if the subject needs that."""
    outline: str | None = None
    """Color of a line around the subject."""
    outline_width: Annotated[float, Field(gt=0, le=200)] | None = None
    """Width of this line in pixels; 1/300 of the long side of the frame if missing."""
    blur: Annotated[int, Field(ge=1, le=100)] | None = None
    """Strength of the background `blur`; 10 if missing, and 40 with `invert`. It looks the same at every resolution."""
    scale: Annotated[float, Field(ge=0.1, le=4)] = 1
    """Size of the subject on its background. It is scaled around the middle of the lower border of the result."""
    move: tuple[Shift, Shift] = (0, 0)
    """Moves the subject to the right and down, as fractions of the width and the height of the result."""
    behind: SkipJsonSchema[Name | None] = None
    """Path of an image or video with alpha. A composite shows it between the subject and the background.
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
        """Whether :func:`edit_matte` changes anything."""
        return bool(self.grow or self.feather or self.invert)

    @property
    def reach(self) -> int:
        """Pixels by which the edge may move outward. The default outline fits into the margin of any crop."""
        return max(0, self.grow) + _blur_radius(self.feather) + ceil(self.outline_width or 0)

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


def edit_matte(matte: NDArray[Any], edits: Edits) -> NDArray[Any]:
    """Grows, feathers and inverts a *matte* (H,W) of 8 or 16 bits. The border of the frame is no edge."""
    if (edits.grow or edits.feather) and (place := bounding_box(matte > 0, edits.reach + 1)):
        part, matte = matte[place], matte.copy()
        part = _grow(part, edits.grow)
        if edits.feather:
            side = 2 * _blur_radius(edits.feather) + 1
            part = cv2.GaussianBlur(part, (side, side), edits.feather / 2, borderType=cv2.BORDER_REPLICATE)
        matte[place] = part
    return ~matte if edits.invert else matte


def with_alpha(cutout: Layer, image: Pixels, alpha: ImageArray) -> Layer:
    """A *cutout* of an *image* with another *alpha* (H,W). Added opacity shows the old background."""
    share = (cutout.alpha == 0).view(np.uint8) * np.uint8(255)
    soft = np.flatnonzero((cutout.alpha > 0) & (cutout.alpha < alpha))
    old, new = (values.take(soft) / np.float32(255) for values in (cutout.alpha, alpha))
    # The image is old * subject + (1 - old) * background. This share of it gives the background the weight new - old.
    share.put(soft, np.rint(255 * (new - old) / ((1 - old) * new)).astype(np.uint8))
    return Layer(Layer(image, share).over(cutout.colors), alpha)


def draw_outline(cutout: Layer, color: str, width: float) -> Layer:
    """A *cutout* on an outline of *width* pixels."""
    if not (place := bounding_box(cutout.alpha > 0, ceil(width) + 1)):
        return cutout
    own, alpha, share = cutout.alpha[place], cutout.alpha.copy(), np.zeros_like(cutout.alpha)
    # The width may be a fraction of pixels. The steeper ramp keeps faint hair from getting a faint line.
    inner, outer = (_grow(own, int(width) + more) for more in (0, 1))
    line = cv2.addWeighted(inner, 2 * (1 - width % 1), outer, 2 * (width % 1), -255 / 2)
    alpha[place] += cv2.multiply(~own, line, scale=1 / 255)
    share[place] = cv2.divide(own, alpha[place], scale=255)
    return Layer(Layer(cutout.colors, share).over(filled_like(cutout.colors, parse_color(color))), alpha)


def tinted(cutout: Layer, color: str) -> Layer:
    """A *cutout* with a share of a *color*."""
    planes = zip(planes_of(cutout.colors), planes_of(filled_like(cutout.colors, parse_color(color))), strict=True)
    mixed = (cv2.addWeighted(own, 1 - TINT_WEIGHT, tint, TINT_WEIGHT, 0) for own, tint in planes)
    return Layer(with_planes(cutout.colors, mixed), cutout.alpha)


def steady_box(boxes: Iterable[Box], size: tuple[int, int], edits: Edits) -> Box:
    """One crop of frames with the *size* (H,W) around the *boxes* of all masks; the whole frame without any.

    Its position and its sides are even where the frame allows it, because encoders share colors between two pixels.
    It reaches beyond the frame where an outline needs that.
    """
    found = np.array([*boxes]).reshape(-1, 4)
    if not len(found):
        return 0, 0, size[1], size[0]
    margin = ceil(_MARGIN * max(size)) + edits.reach
    beyond = 0 if edits.outline is None else ceil(edits.line_width(size)) + 1
    low = (found[:, :2].min(0) - margin).clip(-beyond) // 2 * 2
    high = ((found[:, :2] + found[:, 2:]).max(0) + margin + 1) // 2 * 2
    (left, top), (right, bottom) = low.tolist(), np.minimum(high, np.add(size[::-1], beyond + beyond % 2)).tolist()
    return left, top, right - left, bottom - top


def _grow(alpha: NDArray[Any], pixels: int) -> NDArray[Any]:
    for remaining in range(abs(pixels), 0, -_STEP):
        alpha = (cv2.dilate if pixels > 0 else cv2.erode)(alpha, _disk(min(remaining, _STEP)))
    return alpha


def _blur_radius(feather: float) -> int:
    """Three standard deviations of the blur."""
    return ceil(1.5 * feather)


def _disk(radius: int) -> NDArray[np.uint8]:
    distance = np.hypot(*np.mgrid[-radius : radius + 1, -radius : radius + 1])
    return np.asarray(distance < radius + 0.25, np.uint8)
