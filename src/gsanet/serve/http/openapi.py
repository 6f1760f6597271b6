"""OpenAPI description of the REST service: answers, errors, and forms, which FastAPI cannot derive from streams."""

from collections.abc import Mapping
from typing import Any, Literal

from pydantic import BaseModel, Field, TypeAdapter

from gsanet.preview.frames import PreviewPosition
from gsanet.results.correct.options import Correction
from gsanet.results.render.edits import Box
from gsanet.serve.jobs.job import State
from gsanet.serve.jobs.settings import schema

FILE = {"type": "string", "contentMediaType": "application/octet-stream", "format": "binary"}


class ErrorAnswer(BaseModel):
    """Every 4xx answer."""

    detail: str = Field(description="One line: what is wrong, and what to do.")


ERRORS: dict[int | str, dict[str, Any]] = {
    "4XX": {"description": "`detail` says what is wrong. With 429, `Retry-After` is in seconds.", "model": ErrorAnswer}
}


class Health(BaseModel):
    """Number of jobs in each state."""

    status: Literal["ok"]
    version: str
    waiting: int
    running: int
    kept: int


class JobProgress(BaseModel):
    """Progress of a job."""

    frames: int
    total: int | None
    frames_per_second: float | None
    seconds_left: float | None


class ResultFile(BaseModel):
    """One file of a finished job."""

    name: str
    bytes: int
    url: str


class JobStatus(BaseModel):
    """State of a job."""

    id: str
    name: str = Field(description="Name of the uploaded file.")
    state: State
    waiting_before: int | None = Field(description="Jobs that run before this one.")
    starts_in: int | None = Field(description="Estimated seconds until a waiting job starts.")
    progress: JobProgress
    options: dict[str, Any] = Field(description="All options with their values.")
    model: str | None = Field(description="The model that has segmented the clip, if it is known.")
    commercial_use: bool = Field(description="Whether the license of that model allows paid work.")
    damage: list[str] = Field(description="The warnings that say that the upload is cut off or damaged.")
    warnings: list[str] = Field(description="Problems, such as that no object was found.")
    notes: list[str] = Field(description="Facts that need no action, such as a conversion of the frames.")
    error: str | None
    unreadable: bool = Field(description="Whether the job is `failed` because its stored state cannot be read.")
    width: int
    height: int
    results: list[ResultFile]
    expires_in: int | None = Field(description="Seconds until the job and its files are deleted.")
    media: Literal["image", "animation", "video"] = Field(description="Kind of the upload.")
    part: tuple[float, float | None] = Field(description="The options `start` and `end`, in seconds.")
    applies_corrections: bool = Field(description="Whether the job changes the masks of an earlier one.")
    can_stop: bool = Field(description="Whether `stop` would end the job with its finished frames.")
    removing: list[int] = Field(
        description="IDs of the objects that a running or stopped correction has yet to remove."
    )
    corrections: list[Correction] = Field(description="All corrections that the masks follow, the oldest first.")
    uncorrected: list[tuple[int, int]] = Field(
        description="First and last number of each run of frames that a running or stopped correction has not finished."
    )
    not_repeated: list[str] = Field(description="Sentences that name the corrections that a new run could not keep.")


class SourceTimes(BaseModel):
    """The frames of a whole clip."""

    times: list[float] = Field(description="Time of each frame, in seconds.")
    end: float | None = Field(description="The option `end` that includes the last of them.")
    first: int = Field(description="Number of the first of them, as in warnings and in the names of masks.")
    step: int = Field(description="Difference between the numbers of two of them: the option `every`.")


class PreviewIndex(BaseModel):
    """Positions of frames in the preview file."""

    url: str = Field(description="The file. It grows while the job runs; fetch parts of it with `Range`.")
    fps: float
    pixel_aspect: float = Field(description="Width of a pixel divided by its height.")
    sound: str | None = Field(description="The sound of the clip from its first frame on; null without sound.")
    draft: PreviewPosition | None = Field(
        description="The first frame, segmented as a photo. It is ready seconds before `frames`."
    )
    frames: list[PreviewPosition] = Field(
        description="For each frame: time in seconds, position, bytes of its JPEG image, bytes of the PNG mask that "
        "follows, and the IDs of its objects. In a mask, red is the probability. Green and blue are the low and the "
        "high byte of the ID of the nearest object. Its chunk `maTE` is a gray PNG image with the opacity. "
        "Before a plain backdrop, its chunk `coLR` is a JPEG image with the colors of the cut-out. "
        "If the mask has more detail than 960 pixels hold, its chunk `fuLL` is the mask at its own size."
    )
    boxes: list[list[Box]] = Field(description="For each of `frames`: x, y, width and height of each of its objects.")
    areas: list[list[int]] = Field(description="For each of `frames`: the pixels of each of its objects; 0 if unknown.")
    shots: list[int] = Field(description="For each of `frames`: the number of its shot.")
    drafts: list[PreviewPosition] = Field(
        description="All frames while a correction runs, in the file `preview/drafts`. Those near the points change "
        "first. Otherwise it is empty."
    )
    unsure: list[int] = Field(description="Numbers of all frames so far whose masks have a low predicted IoU.")
    changed: list[int] = Field(description="Numbers of the frames whose masks clicks or strokes have changed visibly.")


def job_form(option_help: Mapping[str, str]) -> dict[str, Any]:
    """Request body of ``POST /v1/jobs``."""
    preview = {"type": "boolean", "default": False, "description": "Write a preview instead of result files."}
    job = {"type": "string", "description": "ID of a job whose clip is segmented again, instead of `file`."}
    return _form([], file=FILE, job=job, options=schema(option_help), background=FILE, behind=FILE, preview=preview)


def options_form(kind: type, example: dict[str, Any], **parts: dict[str, Any]) -> dict[str, Any]:
    """Request body with the options of a config class, and other parts."""
    options = TypeAdapter(kind).json_schema(ref_template="#/components/schemas/{model}")
    return _form(["options"], options={**options, "example": example}, **parts)


def _form(required: list[str], **parts: dict[str, Any]) -> dict[str, Any]:
    body = {"type": "object", "required": required, "properties": parts}
    encoding = {"options": {"contentType": "application/json"}}
    content = {"multipart/form-data": {"schema": body, "encoding": encoding}}
    return {"requestBody": {"required": True, "content": content}}
