"""Options of the requests that correct the masks of a preview."""

from typing import Annotated

from pydantic import Field

from gsanet.segment.options import Quality
from gsanet.serve.preview_options import ObjectIds
from gsanet.utils.config import NonNegativeFloat, config_dataclass

Point = tuple[NonNegativeFloat, NonNegativeFloat]
Points = Annotated[tuple[Point, ...], Field(max_length=100)]

_MAX_STROKE_POINTS = 5000
"""Maximum number of points in all strokes of one correction."""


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
class Correction:
    """Options of ``POST /v1/jobs/{id}/masks``: a correction of one frame."""

    time: NonNegativeFloat = 0.0
    """Time of the frame, in seconds."""
    hint: Points = ()
    """Points `[x, y]` that belong to the object, in pixels of the frame."""
    exclude: Points = ()
    """Points that do not belong to it."""
    objects: ObjectIds | None = None
    """IDs of the objects to keep; all if missing."""
    replace: bool = False
    """Whether `hint` shows another object, which replaces the objects and their corrections."""
    whole: bool = False
    """Whether each point adds or removes the whole thing at it (`POST /v1/jobs/{id}/things`)."""
    object: Annotated[int, Field(ge=0, lt=65_535)] | None = None
    """ID of the object that gains what `hint` and `strokes` add. With 0, a separate region is a new object. If
    missing, such a region gets a new ID, and stays wherever `objects` keeps the nearest object."""
    strokes: tuple[Stroke, ...] = ()
    """Lines of a brush, such as `{"points": [[10, 20], [40, 20]], "width": 8, "keep": false}`, with at most 5000 points
    in all. They hold exactly in this frame. A later one covers an earlier one."""

    def __post_init__(self) -> None:
        if sum(len(stroke.points) for stroke in self.strokes) > _MAX_STROKE_POINTS:
            raise ValueError(f"strokes must hold at most {_MAX_STROKE_POINTS} points: apply some of them first")

    @property
    def points(self) -> tuple[tuple[float, float], ...]:
        """All places that the user has marked. They must be in the frame."""
        return (*self.hint, *self.exclude, *(point for stroke in self.strokes for point in stroke.points))


@config_dataclass
class Corrections(Correction):
    """Options of ``POST /v1/jobs/{id}/corrections``."""

    more: Annotated[tuple[Correction, ...], Field(max_length=100)] = ()
    """Points in other frames, which are applied after these. Their `objects` and `replace` have no effect."""
    quality: Quality | None = None
    """Preset of the new job; that of the corrected job if missing."""
    keep_earlier: bool = False
    """Whether the points hold only from their frame on. Earlier frames then keep their masks."""
