"""Converts the jobs that servers and apps of earlier releases have stored."""

import re
from collections.abc import Iterator, Mapping, Sequence
from math import inf
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.migrations.options import migrate_options

FORMAT = 3
"""Format 1 has no number in the file. It has the fields of all kinds of job side by side.

Format 2 has the marks of corrected shots. It has masks only for shots from which the user has removed objects.
"""

_OF_JOB = ("id", "origin", "source", "free_weights", "model", "state", "ended", "error", "warnings", "notes", "results")
_OF_PREVIEW = ("things", "corrections", "applied", "unfinished", "masks_start", "parts", "outside")

_BOXES, _AREAS = 4, 7
"""Positions in the list that describes a frame."""


def migrate_job(values: Mapping[str, Any]) -> dict[str, Any]:
    """The *values* of ``job.json`` in the current format."""
    job = dict(values) if "format" in values else _to_format_2(values)
    return _to_format_3(job) if job["format"] == 2 else job


def _to_format_2(values: Mapping[str, Any]) -> dict[str, Any]:
    job = _picked(values, *_OF_JOB) | {
        "format": 2,
        "request": _request(values),
        "upload": _picked(values, "name", "media", "damage"),
        "options": _options(values),
        "progress": _picked(values, "frames", "total"),
    }
    if values["watch"]:
        frames = {name: _frames(values.get(name, ())) for name in ("views", "drafts")}
        job["preview"] = _picked(values, *_OF_PREVIEW) | frames | {"playback": values["clip_info"]}
    return job


def _to_format_3(job: Mapping[str, Any]) -> dict[str, Any]:
    """Marks that no stored mask shows wait for the next run, which applies them like new ones."""
    request, preview = dict(job["request"]), dict(job.get("preview", {}))
    kept = request.pop("kept_masks", [])
    if request.get("repeats") and job["state"] != "done":
        steps = preview["corrections"]
        shown = _shown_steps([step for _, step in steps], kept)
        applied = [own for own, is_shown in zip(steps, shown, strict=True) if is_shown]
        waiting = [own for own, is_shown in zip(steps, shown, strict=True) if not is_shown]
        unfinished = {"waiting": [_waiting_step(step) for _, step in waiting]}
        preview |= {"corrections": applied + waiting, "applied": len(applied), "unfinished": unfinished}
        request["masks"] = [_chosen_mask(own, 1) for own in kept]
    preview["outside"] = [_marked_shot(shot, id) for id, shot in enumerate(preview.get("outside", ()), 1)]
    return {**job, "format": FORMAT, "request": request, "preview": preview}


def _marked_shot(shot: Mapping[str, Any], id: int) -> dict[str, Any]:
    steps = [*zip(shot["steps"], _shown_steps(shot["steps"], shot["kept"]), strict=True)]
    return _picked(shot, "first", "last") | {
        "masks": [_chosen_mask(own, id) for own in shot["kept"]],
        "applied": [step for step, is_shown in steps if is_shown],
        "waiting": [_waiting_step(step) for step, is_shown in steps if not is_shown],
    }


def _shown_steps(steps: Sequence[Mapping[str, Any]], kept: Sequence[Mapping[str, Any]]) -> list[bool]:
    """For each of the *steps*, whether the *kept* masks show its effect.

    A step without marks removes objects. It follows the finished marks of its shot, whose first frame has a mask.
    """
    removals = [not any(map(step.get, ("hint", "exclude", "strokes", "marks"))) for step in steps]
    start = min((own["time"] for own in kept), default=inf)
    return [
        removals[number] or (any(removals[number:]) and step.get("time", 0) >= start)
        for number, step in enumerate(steps)
    ]


def _waiting_step(step: Mapping[str, Any]) -> list[Any]:
    """A new run has other IDs."""
    return [{**step, "objects": None, "removed": [], "object": 0 if step.get("object") == 0 else None}, False]


def _chosen_mask(kept: Mapping[str, Any], id: int) -> dict[str, Any]:
    """Format 2 has one mask for all objects of a frame. None of these masks is known to show all, so each one holds."""
    is_empty = re.fullmatch("[P-o]*[0-O]", kept["mask"]["counts"])  # a single run
    no_mend = {"size": [1, 1], "counts": [1]}
    return {"time": kept["time"], "objects": {} if is_empty else {str(id): kept["mask"]}, "mend": no_mend}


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
