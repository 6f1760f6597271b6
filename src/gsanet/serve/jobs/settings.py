"""Options of a job, with the same names as on the command line and in Python.

Requests may set neither files of the server nor its hardware, and no sizes that take too much memory.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Annotated, Any, Literal, get_type_hints

from pydantic import Field, TypeAdapter

from gsanet.flow.methods import METHODS
from gsanet.preview.download.options import check_color, with_behind
from gsanet.results.correct.options import ObjectIds
from gsanet.results.render.background import BLUR, GRAYSCALE, TRANSPARENT
from gsanet.results.render.edits import ORIGINAL, THE_CLIP, Edits
from gsanet.results.store.folder_writer import DEFAULT, KINDS, parse_outputs
from gsanet.segment.options import Options, Quality
from gsanet.segment.presets import DEFAULT_QUALITY, preset
from gsanet.utils.config import NonNegativeFloat, PositiveFloat, config_dataclass, parse_config
from gsanet.video.trim import TimeRange

OF_THE_SERVER = ("flow_weights", "refine", "masks", "mask_start", "matting")
"""Options of the segmenter that only the operator of the server may set, because they concern its files."""

_Side = Annotated[int, Field(ge=64, le=2048)]
"""Long side of network inputs, in pixels. Memory use grows with its square."""

_RESTRICTED_TYPES: dict[str, Any] = {
    "flow": Literal[(*(name for name, method in METHODS.items() if "weights" not in method.settings), "none")],
    "size": _Side | None,
    "flow_size": _Side,
    "scales": Annotated[tuple[Annotated[PositiveFloat, Field(le=2)], ...], Field(min_length=1, max_length=4)],
}
"""Types that are stricter than in the library. They exclude server files, downloads and excessive memory use."""

_FIRST_LINES = {
    "commercial": "Use the model free, whose weights allow commercial use. Corrections and downloads keep it.",
    "move": "Move the subject right and down, by fractions of the width and height of the result: [0.3, 0].",
    "save": 'Results to write, as a list: ["overlay", "masks"].',
    "scales": "Run the network at several sizes and average the results: a list of multiples of `size`.",
}
"""First lines of the descriptions that differ from those of the command line."""


@config_dataclass
class RenderOptions(Edits):
    """Options of the result files of a job."""

    save: list[Literal[KINDS]] = field(default_factory=lambda: list(DEFAULT))  # type: ignore[valid-type]
    background: str | None = None


@config_dataclass
class ClipOptions(RenderOptions):
    """Options of a job beside those of the segmenter."""

    quality: Quality | None = DEFAULT_QUALITY
    start: float | str = 0.0
    end: float | str | None = None
    every: int = 1
    commercial: bool = False


@config_dataclass
class PartOptions:
    """Options of ``POST /v1/jobs/{id}/part``."""

    start: NonNegativeFloat = 0.0
    """Time of the first frame, in seconds."""
    end: PositiveFloat | None = None
    """Time at which the part ends; the end of the clip if missing."""
    quality: Quality | None = None
    """Preset for the missing frames; that of the job if missing."""
    removed: ObjectIds = ()
    """IDs of the objects that the client leaves out. They keep their IDs if the new job has the finished frames.
    Otherwise, their removal becomes a correction."""


_ALLOWED = {option.name: option.default for option in fields(Options) if option.name not in OF_THE_SERVER}
_TYPES = get_type_hints(Options, include_extras=True) | _RESTRICTED_TYPES

JobOptions: Any = config_dataclass(
    type("JobOptions", (ClipOptions,), {"__annotations__": {name: _TYPES[name] for name in _ALLOWED}, **_ALLOWED})
)
"""All job options as one class, for validation and for the OpenAPI description."""


@dataclass(frozen=True)
class JobSettings:
    """Validated options of one request."""

    options: Options
    """Options of the segmenter."""
    span: TimeRange
    """Time range of the clip."""
    save: tuple[str, ...]
    """Kinds of results to write."""
    background: str | None
    """Background of the result ``composite``, if the request contains no file for it."""
    values: dict[str, Any]
    """All options with their values, as JSON types."""
    edits: Edits
    """Edits of the cut-outs."""


def validate_options(
    values: Mapping[str, Any], *, background_file: bool = False, behind: str | None = None
) -> JobSettings:
    """Validate the options of a request. *behind* is the name of that upload in the folder of the job.

    Raises:
        GsanetError: an option is unknown, has a wrong type or value, or contradicts another option.
    """
    checked = parse_config(JobOptions, with_behind(values, behind))
    background = check_color("background", checked.background, BLUR, GRAYSCALE, TRANSPARENT, ORIGINAL)
    save = parse_outputs(checked.save, "file" if background_file else background, checked)
    span = TimeRange.parse(checked.start, checked.end, checked.every)
    options = preset(checked.quality, {name: getattr(checked, name) for name in values if name in _ALLOWED})
    resolved = vars(checked) | {name: value for name, value in options.to_dict().items() if name in _ALLOWED}
    shown_background = (
        "file" if background_file else (checked.choose_background(background) or BLUR).replace(THE_CLIP, ORIGINAL)
    )
    resolved |= {"save": list(save), "background": shown_background, "behind": behind and "file"}
    return JobSettings(options, span, save, background, resolved, requested_edits(values, behind))


def requested_edits(values: Mapping[str, Any], behind: str | None) -> Edits:
    """The edits among the options of a request. Raises a GsanetError if one has a wrong value."""
    values = with_behind(values, behind)
    return parse_config(Edits, {edit.name: values[edit.name] for edit in fields(Edits) if edit.name in values})


def schema(option_help: Mapping[str, str]) -> dict[str, Any]:
    """JSON schema of the options, with the help text of each from the command line."""
    json_schema = TypeAdapter(JobOptions).json_schema()
    for name, option in json_schema["properties"].items():
        first_line, *other_lines = option_help.get(name, "").split("\n")
        option["description"] = "\n".join((_FIRST_LINES.get(name, first_line), *other_lines))
    json_schema["example"] = {"quality": "best", "save": ["overlay", "alpha"]}
    return json_schema
