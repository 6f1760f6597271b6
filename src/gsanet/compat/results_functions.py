"""Deprecated functions of :mod:`gsanet.segment`. :func:`gsanet.segment_to_folder` does the same in one call."""

import os
import warnings
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from typing_extensions import deprecated

from gsanet.results import clip_folder, jobs
from gsanet.results.jobs import ClipJob, Existing, skip_finished
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.deprecation import renamed_arguments
from gsanet.utils.types import ImageArray
from gsanet.video.inputs.clip_spec import ClipSpec, is_pattern, matches, parse_clip

segment_clip = renamed_arguments(plan="job", mine="already_locked")(clip_folder.segment_clip)
"""Also accepts the old names of its arguments."""


@deprecated("gsanet.segment.Plan is deprecated: use gsanet.segment_to_folder")
def Plan(source: str | os.PathLike[str], folder: Path, finished: bool = False) -> ClipJob:
    """Job for one clip."""
    return ClipJob(parse_clip(source), folder, finished)


@deprecated("gsanet.segment.clip_name is deprecated: use gsanet.open_clip(path).name")
def clip_name(path: Path) -> str:
    """Name of the result folder of a clip."""
    return parse_clip(path).name


@deprecated("gsanet.segment.find_clips is deprecated: use glob.glob")
def find_clips(patterns: Iterable[str]) -> list[Path]:
    """Paths, with patterns such as ``clips/*.mp4`` expanded in natural order.

    Raises:
        GsanetError: a pattern matches nothing.
    """
    all_paths: list[Path] = []
    for pattern in patterns:
        all_paths += matches(pattern) if is_pattern(pattern) else [Path(pattern)]
    return list(dict.fromkeys(all_paths))


@deprecated("gsanet.segment.render.overlay is deprecated: use FrameResult.overlay")
def overlay(result: FrameResult) -> ImageArray:
    """The frame with the object tinted, RGB (H,W,3)."""
    return result.overlay


def plan_clips(sources: Sequence[ClipSpec | Path], out: Path, *args: Any, **kwargs: Any) -> list[ClipJob]:
    """:func:`gsanet.results.jobs.plan_clips`, which also accepts *segmenter* and *save* of gsanet 0.1."""
    if "segmenter" not in kwargs and (not args or isinstance(args[0], str)):
        return jobs.plan_clips(sources, out, *args, **kwargs)
    message = "plan_clips(segmenter=..., save=...) is deprecated: pass them to gsanet.segment.skip_finished"
    warnings.warn(message, DeprecationWarning, stacklevel=2)
    return _plan_and_keep(sources, out, *args, **kwargs)


def _plan_and_keep(
    sources: Sequence[ClipSpec | Path],
    out: Path,
    segmenter: Segmenter,
    save: Sequence[str],
    existing: Existing = "error",
) -> list[ClipJob]:
    return skip_finished(jobs.plan_clips(sources, out, existing), segmenter, save)


def cutout(result: FrameResult) -> ImageArray:
    """:attr:`gsanet.segment.result.FrameResult.cutout`."""
    return result.cutout
