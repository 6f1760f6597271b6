"""The clicks and strokes that correct one frame."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import Field

from gsanet.utils.config import NonNegativeFloat, NonNegativeInt, config_dataclass

ObjectIds = Annotated[tuple[NonNegativeInt, ...], Field(max_length=65_536)]

Point = tuple[NonNegativeFloat, NonNegativeFloat]
Points = Annotated[tuple[Point, ...], Field(max_length=100)]

_MAX_CLICKS, _MAX_STROKE_POINTS = 200, 5000
"""Maximum numbers of clicks, and of points in all strokes, in one request."""


@config_dataclass
class Stroke:
    """A line of a round brush."""

    points: Annotated[tuple[Point, ...], Field(min_length=1)]
    """Its points `[x, y]`, in pixels of the frame. A single point is a dot."""
    width: Annotated[float, Field(ge=1, le=4000)]
    """Diameter of the brush in pixels."""
    keep: bool = True
    """Whether it adds its pixels to the mask. Otherwise, it removes them."""


@config_dataclass
class Mark:
    """A click, or a stroke of a round brush."""

    points: Annotated[tuple[Point, ...], Field(min_length=1)]
    """Its points `[x, y]`, in pixels of the frame. A click has one."""
    width: Annotated[float, Field(ge=0, le=4000)] = 0
    """Diameter of the brush in pixels; 0 for a click."""
    keep: bool = True
    """Whether it only adds pixels to the mask. Otherwise, it only removes some."""
    fill: bool = False
    """Whether a stroke also changes what it encloses: alone, with the mask's outline, or with the frame's border."""

    def __post_init__(self) -> None:
        if not self.width and (len(self.points) > 1 or self.fill):
            raise ValueError("width must be above 0 for a stroke: a click has one point, and fills nothing")


@config_dataclass
class BoxMark(Mark):
    """A box around a part, from ``gsanet correct``. Its point is its center."""

    size: tuple[NonNegativeFloat, NonNegativeFloat] = (0, 0)
    """Width and height."""


def check_count(strokes: Sequence[Mark], clicks: Sequence[Mark]) -> None:
    """Raises a ValueError if one request has too many marks."""
    if sum(len(stroke.points) for stroke in strokes) > _MAX_STROKE_POINTS:
        raise ValueError(f"strokes must hold at most {_MAX_STROKE_POINTS} points: apply some of them first")
    if len(clicks) > _MAX_CLICKS:
        raise ValueError(f"marks must hold at most {_MAX_CLICKS} clicks: apply some of them first")


@config_dataclass
class Correction:
    """A correction of one frame. These are the options of ``POST /v1/jobs/{id}/masks``."""

    time: NonNegativeFloat = 0.0
    """Time of the frame, in seconds."""
    hint: Points = ()
    """Points `[x, y]` that belong to the object, in pixels of the frame."""
    exclude: Points = ()
    """Points that do not belong to it."""
    objects: ObjectIds | None = None
    """IDs of the objects to keep; all if missing. Shots that have no other objects stay as they are."""
    removed: ObjectIds = ()
    """IDs of the objects to remove."""
    replace: bool = False
    """Whether `hint` or `marks` show another object, which replaces the objects and corrections of its shot."""
    whole: bool = False
    """Whether each point adds or removes the whole thing at it (`POST /v1/jobs/{id}/things`)."""
    object: Annotated[int, Field(ge=0, lt=65_535)] | None = None
    """ID of the object that gains what the correction adds. With 0, a separate region is a new object. If
    missing, such a region gets a new ID, and stays wherever `objects` keeps the nearest object."""
    strokes: tuple[Stroke, ...] = ()
    """Lines of a brush, such as `{"points": [[10, 20], [40, 20]], "width": 8, "keep": false}`, with at most 5000 points
    in all. They hold exactly in this frame. A later one covers an earlier one."""
    marks: tuple[Mark, ...] = ()
    """Clicks and strokes in the order in which they apply, such as `{"points": [[10, 20]], "keep": false}`. They come
    after `strokes`, `hint` and `exclude`."""

    def __post_init__(self) -> None:
        check_count([mark for mark in self.all_marks if mark.width], [mark for mark in self.marks if not mark.width])

    @property
    def all_marks(self) -> list[Mark]:
        """The clicks and strokes of all options. Where two disagree, the later one holds."""
        clicks = [Mark((point,)) for point in self.hint] + [Mark((point,), keep=False) for point in self.exclude]
        return [*clicks, *(Mark(stroke.points, stroke.width, stroke.keep) for stroke in self.strokes), *self.marks]

    @property
    def points(self) -> tuple[tuple[float, float], ...]:
        """All places that the user has marked. They must be in the frame."""
        return tuple(point for mark in self.all_marks for point in mark.points)

    @property
    def shows_other_object(self) -> bool:
        """Whether a click or a stroke chooses an object that replaces all others. Those of `strokes` never do."""
        return self.replace and (bool(self.hint) or any(mark.keep for mark in self.marks))


Steps = list[tuple[int, Correction]]
"""Corrections, each with the index of its frame."""
