"""Parses the options ``object``, ``hint`` and ``exclude``, which choose the objects to keep."""

import re
from dataclasses import dataclass
from numbers import Real
from typing import Any

from gsanet.utils.errors import GsanetError

ALL, LARGEST = "all", "largest"

KINDS = ("people", "animals")
"""Choices of all things of a kind, in the order of :class:`gsanet.segment.networks.detector.Kind`."""

_FORM = "x,y or x,y,width,height in pixels, and @time if it is not for the first frame: 320,180@1.5"


@dataclass(frozen=True)
class PointOrBox:
    """A point or a box on the chosen object, in pixels of the displayed frame."""

    x: float
    y: float
    width: float = 0.0
    """0 for a point."""
    height: float = 0.0
    time: float | None = None
    """Seconds of the clip; None for the first segmented frame."""

    def __str__(self) -> str:
        numbers = (self.x, self.y, self.width, self.height) if self.width else (self.x, self.y)
        text = ",".join(f"{number:g}" for number in numbers)
        return text if self.time is None else f"{text}@{self.time:g}"

    def outside(self, width: int, height: int) -> str | None:
        """An error message if it begins outside a frame of this size, whose pixels count from 0."""
        is_inside = self.x < width and self.y < height
        return None if is_inside else f"{self} is outside the frame, which has {width}x{height} pixels"


@dataclass(frozen=True)
class ObjectChoice:
    """The parsed options ``object`` and ``hint``."""

    object: str | None = None
    """:data:`ALL`, :data:`LARGEST`, or None if IDs or hints choose the objects."""
    ids: frozenset[int] = frozenset()
    hints: tuple[PointOrBox, ...] = ()
    kind: int | None = None
    """Index in :data:`KINDS`."""

    @property
    def is_largest(self) -> bool:
        """Whether it is the largest object."""
        return self.object == LARGEST

    @property
    def is_all(self) -> bool:
        """Whether it is all objects, of any kind."""
        return self.object == ALL and self.kind is None


def prompt_text(value: Any) -> Any:
    """Numbers of Python programs as on the command line: ``(320, 180)`` is ``320,180``. Spaces separate points."""
    if isinstance(value, str) or not hasattr(value, "__len__"):
        return str(value) if isinstance(value, Real) else value
    return ("," if all(isinstance(item, Real) for item in value) else " ").join(str(prompt_text(v)) for v in value)


def parse_object_choice(object: str | None, hint: str | None) -> ObjectChoice | None:
    """Parses the options; None if neither is given.

    Args:
        object: ``largest``, ``all``, ``people``, ``animals``, or object IDs separated by commas: ``1,3``.
        hint: a point ``x,y`` or a box ``x,y,width,height``, with or without ``@time``. Several hints, for several
            objects, are separated by spaces.

    Raises:
        GsanetError: an option is invalid, or both are given.
    """
    if object is not None and hint is not None:
        raise GsanetError("object and hint exclude each other: choose one of them")
    if hint is not None:
        return ObjectChoice(hints=parse_points(hint))
    if object is None:
        return None
    choice = object.strip().lower()
    if choice in (ALL, LARGEST):
        return ObjectChoice(choice)
    if choice in KINDS:
        return ObjectChoice(ALL, kind=KINDS.index(choice))
    ids = [id.strip() for id in choice.split(",")]
    if not all(id.isascii() and id.isdigit() and int(id) for id in ids):
        raise GsanetError(f"object is largest, all, people, animals, or numbers of objects such as 1,3; got {object!r}")
    return ObjectChoice(ids=frozenset(map(int, ids)))


def parse_points(text: str) -> tuple[PointOrBox, ...]:
    """Parses points and boxes that are separated by spaces.

    Raises:
        GsanetError: one is invalid, or there are none.
    """
    points = tuple(_read_point(point) for point in re.sub(r"\s*([,@])\s*", r"\1", text).split())
    if not points:
        raise GsanetError(f"a hint is {_FORM}; got nothing")
    return points


def _read_point(text: str) -> PointOrBox:
    from gsanet.video.trim import parse_time  # imported here for the help of the command line

    coordinates, at, time = text.partition("@")
    try:
        numbers = [float(number) for number in coordinates.split(",")]
    except ValueError:
        numbers = []
    if len(numbers) not in (2, 4) or not all(0 <= number < float("inf") for number in numbers):
        raise GsanetError(f"a hint is {_FORM}; got {text!r}")
    if 0 in numbers[2:]:
        raise GsanetError(f"the box of the hint {text!r} has no area: width and height must be above 0")
    x, y, width, height = (*numbers, 0.0, 0.0)[:4]
    return PointOrBox(x, y, width, height, parse_time(time) if at else None)
