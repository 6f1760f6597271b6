"""Options of the request that corrects the masks of a preview."""

from typing import Annotated

from pydantic import Field

from gsanet.results.correct.options import Correction, check_count
from gsanet.segment.options import Quality
from gsanet.utils.config import NonNegativeFloat, PositiveFloat, config_dataclass


@config_dataclass
class Corrections(Correction):
    """Options of ``POST /v1/jobs/{id}/corrections``."""

    more: Annotated[tuple[Correction, ...], Field(max_length=100)] = ()
    """Points in other frames, which are applied after these. `objects`, `removed` and `replace` of the request hold
    for them, and their own have no effect."""
    quality: Quality | None = None
    """Preset of the new job; that of the corrected job if missing."""
    keep_earlier: bool = False
    """Whether the points hold only from their frame on. Earlier frames then keep their masks."""
    commercial: bool = False
    """Whether to cut out the clip again with the model `free`, starting from the masks of the chosen objects. The
    request may choose `objects`, and has no points."""
    backdrop: str | None = None
    """Another value of this option of the job. As with `commercial`, the clip is cut out again."""
    part: tuple[NonNegativeFloat, PositiveFloat | None] | None = None
    """`start` and `end` for a clip that is cut out afresh; those of the job if missing."""

    def __post_init__(self) -> None:
        marks = [mark for frame in (self, *self.more) for mark in frame.all_marks]
        check_count([mark for mark in marks if mark.width], [mark for mark in marks if not mark.width])
