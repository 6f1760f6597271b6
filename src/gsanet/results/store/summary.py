"""The ``summary.json`` of a result folder: its format, its reader and its writer (docs/result-folders.md)."""

import json
from pathlib import Path
from typing import Any, NotRequired, Self, TypedDict

from pydantic import BaseModel, ConfigDict

from gsanet.migrations.summary import FORMAT, EarlierRelease, migrate_summary
from gsanet.results.doubtful_frames import Run
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.text_files import FileFormatError, check_schema, parse_json
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.fingerprint import same_source, source_fingerprint


class ShotSummary(TypedDict):
    """The names and times of the first and the last frame of a shot."""

    first_frame: str
    last_frame: str
    start: float
    end: float
    backdrop: NotRequired[str]
    """Color of its plain backdrop."""


class ObjectSummary(TypedDict):
    """A tracked object, with its first and last frame."""

    id: int
    picked: bool
    """Whether it is in the masks."""
    frames: int
    first_frame: str
    first_time: float
    last_frame: str
    last_time: float
    area: float
    """Fraction of the frame, averaged over the frames with the object."""
    box: NotRequired[list[int]]
    """x, y, width and height where the object is largest."""
    box_frame: NotRequired[str]
    box_time: NotRequired[float]


class MaskStatistics(BaseModel):
    """What the masks of a clip show."""

    frames: int
    mean_mask_area: float
    shots: list[ShotSummary]
    backdrop: str | None = None
    """Color of the first plain backdrop."""
    ids: list[ObjectSummary] | None = None
    """None without tracking."""
    mean_predicted_iou: float | None = None
    unsure: list[Run] | None = None
    """Both are None without the tracker."""
    empty: list[Run]
    frame_patterns: list[str] | None = None
    """The names of the frames with 0 for each number, if they differ in that form."""
    mask_hashes: str | None = None
    """One word for each frame. A list would have a line for each."""


class MaskSettings(BaseModel):
    """What decides the masks of a clip. Each hash is of the files that an option names."""

    model: str
    weights: str | None = None
    """Hash of GSA-Net."""
    options: dict[str, Any]
    """:meth:`gsanet.Options.to_dict`."""
    precision: str
    runtime: str
    flow_hash: str | None = None
    refine_hash: str | None = None
    masks_hash: str | None = None
    part: dict[str, Any]
    """:meth:`gsanet.video.trim.TimeRange.to_dict`."""


class ResultSettings(MaskSettings):
    """What decides the outputs of a clip. A setting that none of them needs is unset."""

    given: dict[str, Any]
    """:attr:`gsanet.Options.given`."""
    background: str | None = None
    background_hash: str | None = None
    behind_hash: str | None = None
    matting: str | None = None
    """Name of a packaged network, ``none``, or the hash of a file."""
    edits: dict[str, Any] | None = None
    truth_hash: str | None = None


class Summary(MaskStatistics, ResultSettings):
    """The content of ``summary.json``. Keys of earlier releases and of other programs stay in it."""

    model_config = ConfigDict(extra="allow")

    format: int = FORMAT
    clip: str
    source: str
    source_facts: dict[str, Any] | None = None
    """:func:`source_fingerprint`."""
    width: int
    height: int
    fps: float
    clip_options: dict[str, Any] | None = None
    """The fields of the :class:`ClipSpec` for reading the clip."""
    given_masks: str | None = None
    """Indices of the frames whose masks the user gave."""
    free_weights: bool = False
    """Whether the networks beside GSA-Net allow commercial use. Corrections and cut-outs keep such networks."""
    matting_file: str | None = None
    """Path of a matting network of the user."""
    device: str
    refine_device: str | None
    plan: dict[str, Any] | None = None
    saved: list[str]
    crop_box: list[Any] | None = None
    """x, y, width and height; or these for each frame."""
    corrected: list[str] = []
    """Names of the frames whose masks the user has corrected."""
    clicked: list[str] = []
    """Those of them that only clicks have changed. Unlike painted masks, they follow later corrections."""
    mends: dict[str, dict[str, Any]] = {}
    """Index of such a frame -> the changed pixels, as RLE."""
    undo: str | None = None
    """Name of the file with the masks before the last correction (:mod:`gsanet.results.correct.undo`)."""
    of_other_clip: list[str] = []
    """The folders with masks of another clip, which ``render`` has left beside its outputs."""
    seconds: float
    frames_per_second: float
    warnings: list[str]
    notes: list[str]
    versions: dict[str, str | None]

    @property
    def earlier_release(self) -> EarlierRelease:
        """What the release that made the masks did not record."""
        return check_schema(self.model_extra, SUMMARY, EarlierRelease)

    def replace(self, **changes: Any) -> Self:
        """A copy with other values."""
        if unknown := changes.keys() - type(self).model_fields.keys():
            raise TypeError(f"a summary has no field {min(unknown)}")
        return self.model_copy(update=changes)


def clip_fields(source: ClipSpec, clip: Clip) -> dict[str, Any]:
    """The fields of a :class:`Summary` that describe the *clip* of a *source*."""
    options = {"fps": source.fps and str(source.fps), "levels": source.levels, "keep_location": source.keep_location}
    sizes = {"width": clip.width, "height": clip.height, "fps": round(float(clip.fps), 3)}
    return {"clip": clip.name, "source": source.display_name, **sizes, "clip_options": options}


def read_summary(folder: Path) -> Summary | None:
    """The summary of the results in *folder*; None if it was not made by gsanet.

    Raises:
        GsanetError: the file is damaged, or a newer gsanet has written it.
    """
    file = folder / SUMMARY
    try:
        return parse_summary(file.read_bytes(), str(file)) if file.is_file() else None
    except FileFormatError as error:
        raise GsanetError(f"{error}: repair it, or move its folder away") from None


def parse_summary(text: bytes, name: str) -> Summary | None:
    """The summary in the file with this *name*, of any release; None if it was not made by gsanet.

    Raises:
        FileFormatError: it is not JSON, or a value is missing or has another type.
        GsanetError: a newer gsanet has written it.
    """
    values = parse_json(text, name)
    if not (isinstance(values, dict) and "versions" in values):
        return None
    if isinstance(number := values.get("format"), int) and number > FORMAT:
        raise GsanetError(f"{name} was written by a newer gsanet: update gsanet to open these results")
    try:
        values = migrate_summary(values)
    except (AttributeError, KeyError, TypeError) as error:
        raise FileFormatError(f"{name} has a value of another type ({error})") from None
    return check_schema(values, name, Summary)


def write_summary(folder: Path, summary: Summary) -> None:
    """Writes the summary of the results in *folder*. It omits the optional values that have their defaults."""
    first = {"format": FORMAT, "clip": summary.clip, "source": summary.source}
    write_text(folder / SUMMARY, json.dumps(first | summary.model_dump(exclude_defaults=True), indent=2) + "\n")


def source_mismatch(clip: ClipSpec, folder: str, summary: Summary) -> str | None:
    """Error message if existing results do not belong to this clip, otherwise None."""
    if clip.is_stream and clip.kind != "address":
        return (
            f"cannot resume {clip.display_name}: it can be read only once. Choose another --out, or use --overwrite to "
            f"replace {folder}"
        )
    stored, current = summary.source_facts, source_fingerprint(clip)
    if stored:
        is_same = same_source(stored, current)
    else:  # the path alone changes if the clip or the working directory moves
        path, stored_path = clip.path or Path(), Path(summary.source)
        has_moved = stored_path.name == path.name and not stored_path.exists()
        is_same = has_moved or stored_path.resolve() == path.resolve()
    if is_same:
        return None
    if stored and stored.get("path") == current.get("path"):
        return f"{clip.display_name} has changed since it was segmented into {folder}: --overwrite segments it again"
    return (
        f"{folder} holds the results of another clip, {summary.source}, not of {clip.display_name}: choose "
        "another --out, or --overwrite"
    )
