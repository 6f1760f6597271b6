"""Options that several commands share, and functions that convert those of ``gsanet segment``.

Options that affect masks come from :class:`gsanet.segment.options.Options`: names, types, limits, defaults and help.
Edits come from :class:`gsanet.results.render.edits.Edits` in the same way.
"""

import inspect
import re
from collections.abc import Callable
from pathlib import Path
from typing import Annotated, Any, Literal, get_args, get_origin

import typer

from gsanet.cli import choices
from gsanet.cli.app import add_options, parameters_of
from gsanet.cli.help import CUTOUT, MACHINE, MOTION, QUALITY, RESULTS
from gsanet.results.render.edits import Edits
from gsanet.segment.options import Options
from gsanet.segment.presets import DEFAULT_QUALITY
from gsanet.segment.presets import QUALITY as PRESETS
from gsanet.utils.errors import GsanetError

_WEIGHTS = "Weights: lite or base (inside the package), a file"
_MODEL = (
    f"{_WEIGHTS}, free (for commercial use), a folder with a model.json, owner/name on the Hugging Face hub, or what "
    "`gsanet export` wrote."
)

Model = Annotated[str, typer.Option(help=_MODEL, metavar="MODEL", rich_help_panel=QUALITY)]
ModelArgument = Annotated[str, typer.Argument(help=_MODEL, metavar="MODEL")]
TrainedModel = Annotated[
    str, typer.Argument(help=f"{_WEIGHTS}, or owner/name on the Hugging Face hub.", metavar="MODEL")
]


def _safetensors(output: Path) -> Path:
    if output.suffix != ".safetensors":
        raise GsanetError(f"{output} must be a safetensors file: give it a name that ends in .safetensors")
    return output


WeightsFile = Annotated[
    Path,
    typer.Option("--out", "-o", help="The file to write, .safetensors.", metavar="FILE", callback=_safetensors),
]


def time_range(
    start: Annotated[str, typer.Option(metavar="TIME", show_default="the first frame")] = "0",
    end: Annotated[str | None, typer.Option(metavar="TIME", show_default="the last frame")] = None,
    duration: Annotated[str | None, typer.Option(metavar="TIME", show_default="to the end")] = None,
    every: Annotated[int, typer.Option(metavar="N")] = 1,
) -> Any:
    """The frames to segment, as a :class:`~gsanet.video.trim.TimeRange`.

    Args:
        start: Start at this time of the clip: 12.5 (seconds), 1:02.5 or 0:01:02.
        end: Stop before this time of the clip.
        duration: Length of the part to segment, for example of a camera, which has no end.
        every: Take every N-th frame only; masks keep the frame numbers.
    """
    from gsanet.video.trim import TimeRange, parse_time

    if end is not None and duration is not None:
        raise GsanetError("--end and --duration exclude each other")
    start_time = parse_time(start)
    end_time = None if end is None else parse_time(end)
    if duration is not None:
        end_time = start_time + parse_time(duration)
    return TimeRange(start_time, end_time, every)


def image_settings(
    fps: Annotated[float | None, typer.Option(metavar="N", show_default="24")] = None,
    levels: Annotated[str | None, typer.Option(metavar="LOW,HIGH", show_default="by the values of the clip")] = None,
) -> dict[str, Any]:
    """Fields of a :class:`~gsanet.video.inputs.clip_spec.ClipSpec` for reading its images.

    Args:
        fps: Frames per second of images and raw streams (.h264), and constant rate of written videos; else these keep
            their times.
        levels: Values that become black and white, for images of more than 8 bits.
    """
    from gsanet.video.clip import check_fps
    from gsanet.video.color.bit_depth import user_levels

    fields: dict[str, Any] = {}
    if fps is not None:
        fields["fps"] = check_fps(fps).limit_denominator(1001)
    if levels is not None:
        try:
            low, high = map(float, levels.split(","))
        except ValueError:
            raise GsanetError(f"--levels must be two numbers, such as 28000,31000, not {levels!r}") from None
        user_levels(low, high)
        fields["levels"] = (low, high)
    return fields


_ZERO_IS_DEFAULT = ("size", "flow_size", "batch")
"""Options for which 0 means the default."""

_LISTS = ("hint", "exclude", "masks")
"""Options that may be given several times."""


def _runtime_options(
    quality: Annotated[
        str | None, choices.choice("--quality", choices.QUALITIES, default=DEFAULT_QUALITY, panel=QUALITY)
    ] = None,
    device: Annotated[str, typer.Option(metavar=choices.DEVICE, rich_help_panel=MACHINE)] = "auto",
    precision: Annotated[str, choices.choice("--precision", choices.PRECISIONS, panel=MACHINE)] = "auto",
    runtime: Annotated[str, choices.choice("--runtime", choices.RUNTIMES, panel=MACHINE)] = "auto",
    batch: Annotated[
        int | None, typer.Option(min=0, metavar="N", show_default="16 on an NVIDIA GPU", rich_help_panel=MACHINE)
    ] = None,
) -> None:
    """Signature with the other arguments of :meth:`gsanet.Segmenter.from_pretrained`.

    Args:
        quality: Preset: accuracy against speed.
        device: Where to compute; auto takes a GPU where it is faster.
        precision: Number format of the network.
        runtime: What runs the network.
        batch: Frames per batch of GSA-Net alone, on a GPU. A CPU takes one at a time on each core. 0 is the default.
    """


_LIMITS = {"ge": "at least", "gt": "above", "le": "at most", "lt": "below"}
_CHOICES = {
    "flow": {**choices.FLOWS, "none": "ignore motion", "FOLDER": "flow that `gsanet flow` has written there"},
    "flow_directions": choices.FLOW_DIRECTIONS,
}
_METAVARS = {
    "backdrop": "auto|none|COLOR",
    "exclude": "X,Y[@TIME]", "flow": "NAME|FOLDER", "flow_weights": "FILE", "hint": "X,Y[@TIME]",
    "keyframe_overlap": "0..1", "masks": "FILE[@TIME]", "matting": "lite|none|FILE",
    "object": "largest|all|people|animals|ID,...", "refine": "lite|sam2|none|FILE",
    "scales": "X,X,...", "threshold": "0..1",
}  # fmt: skip
_NONE = {
    "flow_weights": "for RAFT: downloaded when needed", "mask_start": "0 for names of digits only",
    "matting": "the variable GSANET_MATTING, else that of the model; none with --quality fast",
    "object": "all objects, as one", "refine": "none",
    "refine_size": "as for GSA-Net", "size": "what the model was made for",
}  # fmt: skip
"""Meaning of the default None."""

_PANELS = {"matting": CUTOUT, **dict.fromkeys(("object", "mask_start", *_LISTS), RESULTS)}


def _base_type(field: Any) -> Any:
    """The type of a field without ``Annotated`` and None."""
    kind = field.annotation
    while get_args(kind) and get_origin(kind) not in (Literal, tuple):
        kind = get_args(kind)[0]
    return kind


def _flag(name: str) -> str:
    return "--mask" if name == "masks" else f"--{name.replace('_', '-')}"


def _help(name: str, field: Any) -> str:
    """The first paragraph of the docstring of a field, and its limits."""
    text = " ".join(field.description.partition("\n\n")[0].split())
    limits = [
        f"{word} {getattr(limit, key)}"
        for limit in field.metadata
        for key, word in _LIMITS.items()
        if hasattr(limit, key)
    ]
    if limits:
        text += f" {' and '.join(limits).capitalize()}{'; 0 is the default' if name in _ZERO_IS_DEFAULT else ''}."
    return text


def _parameter(name: str, kind: Any, option: Any) -> inspect.Parameter:
    """A parameter that is None unless it is given. Values of other types than numbers and flags arrive as text."""
    typed = list[str] if name in _LISTS else kind if kind in (int, float, bool) else str
    return inspect.Parameter(
        name, inspect.Parameter.POSITIONAL_OR_KEYWORD, default=None, annotation=Annotated[typed | None, option]
    )


def _mask_option(name: str, field: Any) -> inspect.Parameter:
    """The parameter for a field of :class:`Options`. None leaves the choice to the preset."""
    kind, flag = _base_type(field), _flag(name)
    if get_origin(kind) is Literal:
        option = choices.choice(flag, _CHOICES.get(name, dict.fromkeys(get_args(kind), "")))
    elif kind is bool:
        option = typer.Option(f"{flag}/--no-{flag[2:]}" if field.default else flag)
    else:
        option = typer.Option(flag, help=choices.meanings(_CHOICES.get(name, {})), metavar=_METAVARS.get(name, "N"))
    option.help = _help(name, field) + (option.help or "")
    option.show_default = name not in _LISTS and _default_text(name, field.default)
    option.rich_help_panel = _PANELS.get(name, MOTION if name.startswith("flow") else QUALITY)
    return _parameter(name, kind, option)


def _default_text(name: str, default: Any) -> str | bool:
    """Default value, and those of other presets: ``448; 320 with fast``. False for a flag."""

    def text(value: Any) -> str:
        if value is None:
            return _NONE[name]
        if isinstance(value, bool):
            return "on" if value else "off"
        return ",".join(f"{item:.3g}" for item in value) if isinstance(value, tuple) else str(value)

    presets = [(name, dict(preset.options)) for name, preset in PRESETS.items()]
    values = {quality: text(changes.get(name, default)) for quality, changes in presets}
    usual = values[DEFAULT_QUALITY]
    others = [
        f"{value} with {' and '.join(quality for quality in values if values[quality] == value)}"
        for value in dict.fromkeys(values.values())
        if value != usual
    ]
    return False if default is False and not others else "; ".join(filter(None, (usual, ", ".join(others))))


PARAMETERS = {parameter.name: parameter for parameter in parameters_of(_runtime_options)} | {
    name: _mask_option(name, field) for name, field in vars(Options)["__pydantic_fields__"].items()
}
"""All options by name."""


def segmenter_options(*names: str) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """Decorator that adds options of the Segmenter to a command.

    The command receives the given options in its argument ``arguments``, ready for
    :meth:`gsanet.Segmenter.from_pretrained`.

    Args:
        names: of the options. If empty, all but those that show an object of one clip.
    """
    names = names or tuple(name for name in PARAMETERS if name not in ("exclude", "masks", "mask_start"))
    return add_options("arguments", _to_arguments, [PARAMETERS[name] for name in names])


def _to_arguments(**options: Any) -> dict[str, Any]:
    """Converts options of the command line to arguments of the Segmenter. Omits options that were not given."""
    arguments = {
        name: value
        for name, value in options.items()
        if value not in (None, []) and not (value == 0 and name in _ZERO_IS_DEFAULT)
    }
    for name in {"hint", "exclude"}.intersection(arguments):
        arguments[name] = " ".join(arguments[name])
    if "scales" in arguments:
        try:
            arguments["scales"] = tuple(float(number) for number in arguments["scales"].split(","))
        except ValueError:
            raise GsanetError(
                f"--scales must be numbers separated by commas, such as 0.75,1,1.25; got {arguments['scales']!r}"
            ) from None
    return arguments


_EDIT_VALUES = {
    "fill_holes": ("SIZE", "0"),
    "grow": ("PIXELS", "0"),
    "feather": ("PIXELS", "0"),
    "aspect": ("W:H", "that of the clip or the crop"),
    "resolution": ("WxH", "that of the clip or the crop"),
    "margin": ("PERCENT", "none"),
    "outline": ("COLOR", "none"),
    "outline_width": ("PIXELS", "1/300 of the long side"),
    "blur": ("N", "10; with --invert 40"),
    "scale": ("X", "1"),
    "move": ("RIGHT,DOWN", "0,0"),
    "behind": ("FILE", "none"),
}
"""Edit that takes a value -> the placeholder and the default in its help."""


def _edit_option(name: str, field: Any) -> inspect.Parameter:
    """The parameter for a field of :class:`Edits`. Its help names other edits as options."""
    text = re.sub(r"`(\w+)`", lambda other: _flag(other[1]), _help(name, field))
    metavar, default = _EDIT_VALUES.get(name, (None, False))
    option = typer.Option(_flag(name), help=text, metavar=metavar, show_default=default, rich_help_panel=CUTOUT)
    return _parameter(name, str if name in ("fill_holes", "margin") else _base_type(field), option)


def _to_edits(**options: Any) -> Edits:
    given = {name: value for name, value in options.items() if value is not None}
    if move := given.get("move"):
        try:
            right, down = map(float, move.split(","))
        except ValueError:
            raise GsanetError(f"--move takes two fractions of the result, such as 0.25,-0.1, got {move!r}") from None
        given["move"] = (right, down)
    return Edits(**given)


edit_options = add_options(
    "edits", _to_edits, [_edit_option(name, field) for name, field in vars(Edits)["__pydantic_fields__"].items()]
)
"""Decorator that adds all edits to a command. The command receives them in its argument ``edits``."""
