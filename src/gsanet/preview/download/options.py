"""Options of the exports of a preview."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Annotated, Any, Literal

from pydantic import Field

from gsanet.results.correct.options import ObjectIds
from gsanet.results.render.edits import BLUR, ORIGINAL, Edits
from gsanet.results.store.file_writer import WHITE
from gsanet.utils.colors import parse_color
from gsanet.utils.config import NonNegativeFloat, PositiveFloat, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError

Format = Literal["png", "jpg", "gif", "webp", "webm", "prores", "mp4", "masks", "coco", "maps", "analysis"]

ONE_FRAME = ("png", "jpg", "maps")
"""Formats that show only one frame: that at the start, or at ``at``."""

NO_CUTOUT = ("masks", "coco", "maps")
"""Formats that show no cut-out."""

_OPAQUE = ("jpg", "mp4")
"""Formats without transparency."""


@config_dataclass
class _Format:
    """The required option of an export. Fields with defaults must follow it."""

    format: Format
    """`masks` is a ZIP file of PNG masks. `maps` is the optical flow and the slot maps of the frame at `start`.
    `analysis` is a JSON file with the polygons of `fill_holes` and the color curves of `match_light`."""


@config_dataclass
class ExportOptions(Edits, _Format):
    """Options of ``POST /v1/jobs/{id}/exports``."""

    background: str = "transparent"
    """`transparent`, `original`, `blur`, `grayscale` or a color. An uploaded `background` replaces it.
    The default is white in `mp4` and `jpg`, and `original` with an uploaded `behind`."""
    threshold: Annotated[float, Field(gt=0, lt=1)] = 0.5
    """A pixel belongs to the object if its probability is higher."""
    objects: ObjectIds | None = None
    """IDs of the objects to keep; all if missing."""
    tint: str | None = None
    """Color of the object."""
    social: bool = False
    """Keep an `mp4` within the limits of Instagram and TikTok: 23 to 60 fps, sides of 360 to 1920, stereo AAC, at least
    3 s, at most 25 Mbit/s and 300 MB, no edit lists."""
    size: Annotated[int, Field(ge=16)] | None = None
    """Maximum long side, in pixels. With `social`, the short side keeps its 360 pixels."""
    max_megabytes: PositiveFloat | None = None
    """Maximum size of the file. The image gets smaller until it fits. With `social`, the bit rate gets lower first.
    A warning says if the file is still too large."""
    start: NonNegativeFloat = 0.0
    """First time of the clip to include, in seconds."""
    end: PositiveFloat | None = None
    """Time at which the export ends, in seconds."""
    at: NonNegativeFloat | None = None
    """Time of the frame that a `png` or `jpg` shows, in seconds. It has the crop, the light and the background of the
    video from `start` to `end`."""
    per_object: bool = False
    """Write one file for each object, into `objects.zip`."""

    @property
    def suffix(self) -> str:
        """Of the file of a cut-out."""
        return ".mov" if self.format == "prores" else f".{self.format}"


def export_options(
    values: Mapping[str, Any], *, background_file: bool = False, behind: str | None = None
) -> ExportOptions:
    """Check the options of a request. *behind* as for :func:`with_behind`.

    Raises:
        GsanetError: an option is unknown or has a wrong value.
    """
    values = with_behind(values, behind)
    implied = {"background": WHITE} if values.get("format") in _OPAQUE else {}
    if behind:
        implied = {"background": ORIGINAL}
    if values.get("blur") is not None:
        implied = {"background": BLUR}
    options = parse_config(ExportOptions, {**implied, **values, **({"background": "file"} if background_file else {})})
    options.choose_background(options.background)
    if not background_file:
        check_color("background", options.background, "transparent", ORIGINAL, "blur", "grayscale")
    check_color("tint", options.tint)
    advice = f"choose another format than {options.format}"
    if options.format in NO_CUTOUT and (options.per_object or options.changes_place):
        raise GsanetError(f"per_object, scale and move need a cut-out: {advice}")
    # Clients send the look of their cut-out with every format.
    replace(options, aspect=None, outline=None, outline_width=None).require_cutout(
        options.format not in NO_CUTOUT, advice
    )
    if options.match_light and options.background == "transparent":
        raise GsanetError("match_light changes only a composite: give a background")
    if options.at is not None and options.format not in ("png", "jpg"):
        raise GsanetError(f"at needs the format png or jpg, got {options.format}")
    if options.social and options.format != "mp4":
        raise GsanetError(f"social needs the format mp4, got {options.format}")
    if options.format in _OPAQUE and options.background == "transparent":
        others = "png" if options.format == "jpg" else "webm or prores"
        raise GsanetError(f"{options.format} cannot be transparent: choose {others}, or another background")
    return options


def with_behind(values: Mapping[str, Any], upload: str | None) -> dict[str, Any]:
    """The options of a request with the edit ``behind``: the name of that *upload* in the folder of the job, if any.

    Raises:
        GsanetError: the request has this option. It could name a file of the server.
    """
    if values.get("behind") is not None:
        raise GsanetError("behind must be an uploaded image or video: send it as a part, such as -F behind=@title.png")
    return {**values, "behind": upload}


def check_color(name: str, text: str | None, *others: str) -> str | None:
    """Accept only colors and the values *others*, so that a request cannot name a file of the server.

    Returns:
        The value. Colors are written as ``rgb(red,green,blue)``.
    """
    if text is None or text in others:
        return text
    try:
        return f"rgb({','.join(map(str, parse_color(text)))})"
    except ValueError:
        allowed = ", ".join((*others, "a color such as #00ff00"))
        upload = ", or an uploaded image or video" if others else ""
        raise GsanetError(f"{name} must be {allowed}{upload}, got {text[:80]!r}") from None
