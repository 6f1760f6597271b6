"""Converts the jobs that servers and apps of earlier releases have stored."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.migrations.options import migrate_options

FORMAT = 2
"""Format 1 has no number in the file. It has the fields of all kinds of job side by side."""

_OF_JOB = ("id", "origin", "source", "free_weights", "model", "state", "ended", "error", "warnings", "notes", "results")
_OF_PREVIEW = ("things", "corrections", "applied", "unfinished", "masks_start", "parts", "outside")

_BOXES, _AREAS = 4, 7
"""Positions in the list that describes a frame."""


def migrate_job(values: Mapping[str, Any]) -> dict[str, Any]:
    """The *values* of ``job.json`` in the current format."""
    if "format" in values:
        return dict(values)
    job = _picked(values, *_OF_JOB) | {
        "format": FORMAT,
        "request": _request(values),
        "upload": _picked(values, "name", "media", "damage"),
        "options": _options(values),
        "progress": _picked(values, "frames", "total"),
    }
    if values["watch"]:
        frames = {name: _frames(values.get(name, ())) for name in ("views", "drafts")}
        job["preview"] = _picked(values, *_OF_PREVIEW) | frames | {"playback": values["clip_info"]}
    return job


def is_unmarked_job(values: Any, folder_name: str) -> bool:
    """Whether the *values* of a ``job.json`` prove that a server made its folder.

    Up to ec5dfeec, folders had no marker. A later server may have stored such a job again, in its own format.
    """
    if not isinstance(values, dict) or values.get("id") != folder_name:
        return False
    return {"kind", "media", "views", "first_frames"} <= values.keys() or {"format", "request"} <= values.keys()


def migrate_corrected_masks(arrays: Sequence[NDArray[Any]]) -> list[NDArray[Any]]:
    """The *arrays* of ``masks.npz``: the indices of frames, their masks, and their mends. 0.5 stored no mends."""
    indices, *masks = arrays
    mends = [np.zeros(mask.shape, bool) for mask in masks] if len(masks) == len(indices) else []
    return [*arrays, *mends]


def _request(values: Mapping[str, Any]) -> dict[str, Any]:
    if values["kind"] == "correction":
        repeats = bool(values.get("repeats") or values.get("replaced_views"))  # those were the frames of its source
        return {"task": "correct", "repeats": repeats} | _picked(values, "keep_earlier", "runs_again", "kept_masks")
    if values["kind"] == "segmentation":
        return {"task": "segment", "preview": values["watch"]} | _picked(values, "background", "behind")
    if not values["export"]:
        return {"task": "render"} | _picked(values, "background", "behind")
    export = {"task": "export", "options": values["export"], "views": _frames(values["views"])}
    return export | _picked(values, "background", "corrections", "marked_shots")


def _options(values: Mapping[str, Any]) -> dict[str, Any]:
    """Frames without areas are older than backdrops, so their cut-outs must not find one."""
    options = migrate_options(values["options"])
    is_before_backdrops = any(frame[_BOXES] and not _areas(frame) for frame in values["views"])
    return options | ({"backdrop": "none"} if is_before_backdrops else {})


def _frames(frames: Sequence[list[Any]]) -> list[list[Any]]:
    """Each frame gets a shot and the areas of its objects. An unknown area is 0."""
    with_shots: Iterator[list[Any]] = ([*frame, *[False, 0][len(frame) - _BOXES - 1 :]] for frame in frames)
    return [[*frame[:_AREAS], _areas(frame) or [0] * len(frame[_BOXES]), *frame[_AREAS + 1 :]] for frame in with_shots]


def _areas(frame: Sequence[Any]) -> list[int]:
    return list(frame[_AREAS]) if len(frame) > _AREAS else []


def _picked(values: Mapping[str, Any], *names: str) -> dict[str, Any]:
    return {name: values[name] for name in names if name in values}
