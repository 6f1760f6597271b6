"""Corrects finished results: the masks that a user has painted over stay, and the frames around them follow."""

import logging
import os
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.results.edits import Edits
from gsanet.results.folders import lock_folders
from gsanet.results.ground_truth import PANELS
from gsanet.results.stored_masks import FROM_OBJECTS, find_masks, read_results, read_stored_mask
from gsanet.results.stored_results import StoredResults
from gsanet.results.summary import hash_mask
from gsanet.results.two_passes import Results
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import follow_objects, link_frames, with_removed
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.utils.config import parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.trim import TimeRange, TrimmedClip, parse_time
from gsanet.weights.packaged import REFINER, find_sam2

log = logging.getLogger("gsanet")

_FOLLOWING = ("threshold", "clean", "keyframes", "keyframe_interval", "keyframe_overlap", "flow_size", "refine_size")
"""Options of the first run that hold for a correction, too."""


def correct_results(
    folder: str | os.PathLike[str],
    *,
    clip: str | os.PathLike[str] | None = None,
    frames: Sequence[str] = (),
    background: str | os.PathLike[str] | None = None,
    device: str = "auto",
    matting: str | os.PathLike[str] | None = None,
    progress: Callable[[int, int | None], None] | None = None,
) -> list[str]:
    """Follows the object from the edited masks in the results *folder*, and writes all results again.

    Only shots with an edited mask change. Edited masks stay exactly as they are, also in later corrections. If the run
    fails or is stopped, the results stay as they were.

    Args:
        clip: where the clip is now; None if it has not moved.
        frames: names of the frames whose masks were edited; None to find them.
        background: where the background of a ``composite`` is now, or another one; None if it has not moved. Another
            one needs no edited mask.
        device: as for :class:`gsanet.Segmenter`.
        matting: likewise. Cut-outs of another network than the packaged one need it again.
        progress: called with the number of finished frames and the number of all frames.

    Returns:
        The names of the frames whose masks were edited since the last run.

    Raises:
        GsanetError: the folder has no results with masks, no mask was edited, or the clip or the background is missing.
    """
    stored = StoredResults.open(Path(folder), clip, matting, device)
    out, summary, opened, files = stored.folder, stored.summary, stored.clip, find_masks(stored.folder)
    by_index = {opened.index_of(name): name for name in sorted(files, key=len)}  # frame 00005, not 5
    indices = {name: index for index, name in by_index.items() if index is not None}
    masks = next(iter(files.values())).parent
    if unknown := [file.name for name, file in files.items() if name not in indices]:
        log.warning("not used, because no frame has this name: %s in %s", shorten_list(unknown, 3), masks)
    edited = _named_masks(opened, out, frames, indices) or _edited_masks(summary, out, files, indices)
    if not edited and background is None:
        raise GsanetError(f"no mask in {masks} was edited: paint over one. Changed IDs need --frames 42,57")
    given = _given_frames(opened, summary)
    corrected = sorted({*edited, *summary.get("corrected", ()), *(n for n, index in indices.items() if index in given)})
    outputs = _correctable_outputs(stored)
    if background is not None and "composite" not in outputs:
        raise GsanetError(f"{out} has no composite: `gsanet segment --resume --save composite` adds it")
    text, edits = None if background is None else str(background), parse_config(Edits, summary.get("edits") or {})
    results, protected = _follow_shots(stored, edited, corrected), [files[name] for name in corrected]
    with (
        lock_folders([out]),
        stored.rewrite(results, outputs, text, edits, progress, protected=protected) as (new, written),
    ):
        if "ids" in written:  # the masks do not show the objects that were not chosen
            others = [item for item in summary.get("ids", ()) if not item["picked"]]
            written["ids"] = sorted((*others, *written["ids"]), key=lambda item: item["id"])
        warnings = list(dict.fromkeys((*summary.get("warnings", ()), *opened.warnings)))
        new.update(written, corrected=corrected, warnings=warnings)
    return edited


def _correctable_outputs(stored: StoredResults) -> list[str]:
    """The outputs that can be made from new masks. The clip gets a warning about those that keep the old ones."""
    has_ids = (stored.folder / "ids").is_dir() or sum(item["picked"] for item in stored.summary.get("ids", ())) < 2
    if unchanged := stored.saved & (PANELS if has_ids else PANELS | FROM_OBJECTS):
        names = ", ".join(sorted(unchanged))
        stored.clip.add_warning(f"{names} cannot be corrected: still with the masks of the first run")
    return sorted(stored.saved - unchanged - {"flow", "slots"})  # neither flow nor slot maps depend on the masks


def _given_frames(clip: Clip, summary: Mapping[str, Any]) -> set[int]:
    """Indices of the frames whose masks the user gave for the first run. Their files may be gone."""
    if "given_masks" in summary:
        return {int(index) for index in summary["given_masks"].split()}
    indices = set()
    for text in (summary.get("options") or {}).get("masks", ()):
        file, _, time = text.rpartition("@")
        index = clip.index_of(Path(text).stem)
        indices.add(frame_index(clip, parse_time(time)) if index is None and file else index or 0)
    return indices


def _named_masks(clip: Clip, out: Path, frames: Sequence[str], indices: Mapping[str, int]) -> list[str]:
    """Names of the masks of these *frames*, as the user wrote them."""
    named = {frame: clip.index_of(frame) for frame in frames}
    if unknown := [frame for frame, index in named.items() if index not in indices.values()]:
        raise GsanetError(f"{out} has no frame {unknown[0]}")
    return sorted(name for name, index in indices.items() if index in named.values())


def _edited_masks(
    summary: Mapping[str, Any], out: Path, files: Mapping[str, Path], indices: Mapping[str, int]
) -> list[str]:
    """Names of the masks that differ from those that gsanet wrote."""
    if "mask_hashes" not in summary:
        raise GsanetError(
            f"{out} was made by an earlier gsanet, which did not store what its masks were: name the frames that you "
            "edited, as in --frames 42,57"
        )
    hashes = dict(enumerate(summary["mask_hashes"].split()))
    return [name for name, index in indices.items() if hash_mask(read_stored_mask(files[name])) != hashes.get(index)]


def _follow_shots(stored: StoredResults, edited: Collection[str], corrected: Collection[str]) -> Results:
    """New results of the shots with *edited* masks, and the stored ones of all others.

    Args:
        corrected: frames whose masks hold exactly: those in *edited*, and those of earlier corrections.
    """
    clip, out, summary = stored.clip, stored.folder, stored.summary
    following = {name: value for name, value in stored.options.items() if name in _FOLLOWING}
    options = Options(**following, matting=stored.matting)
    threshold = options.threshold
    refine = stored.options.get("refine") or REFINER
    if refine != REFINER and not (find_sam2(refine) or Path(refine).is_file()):
        clip.add_warning(f"{refine}, the tracker of the first run, is not there: the packaged one replaces it")
        refine = REFINER
    networks = Networks(options.change({"refine": refine}), stored.device)
    starts = [shot["start"] for shot in summary.get("shots", ())][1:]
    without_ids = {} if (out / "ids").is_dir() else {"ids": None, "objects": ()}
    files = find_masks(out)

    def last_mask(info: FrameInfo) -> ProbMap | None:
        return read_stored_mask(files[info.name]).astype(np.float32) if info.name in files else None

    first = 0
    for number, (start, end) in enumerate(pairwise([0.0, *starts, None])):
        shot = TrimmedClip(clip, TimeRange(start, end)) if starts else clip
        indices = {name: index for name in files if (index := shot.index_of(name)) is not None}
        masks: dict[int, NDArray[np.uint16]] = {}
        if not indices.keys().isdisjoint(edited):
            given = read_results(
                shot.frames_at([indices[name] for name in corrected if name in indices]), out, threshold
            )
            main_id = _main_object(summary, start, end)
            masks = {item.index: np.uint16(main_id) * item.mask if item.ids is None else item.ids for item in given}
            unchanged = indices.keys() - {*corrected}
            for name in indices.keys() & {*edited} if unchanged else ():
                index = indices[name]
                nearest = min(unchanged, key=lambda other: abs(indices[other] - index))
                masks[index] = with_removed(masks[index], read_stored_mask(files[nearest]))
        if any(mask.any() for mask in masks.values()):
            link = partial(link_frames, options=options, known=last_mask)
            followed = follow_objects(shot, masks, networks, options, link=link)
            results = (own.copy_with(index=first + own.index, **stored.cutout_fields) for own in followed)
        else:
            results = stored.read(frame.with_index(first + frame.index) for frame in shot)
            if masks:
                clip.add_warning(
                    "an empty mask changes only its own frame: paint the right object into a mask, or run "
                    "`gsanet segment` with --hint or --exclude"
                )
        for result in results:
            yield result.copy_with(shot=number, **without_ids)
        first += shot.length or 0


def _main_object(summary: Mapping[str, Any], start: float, end: float | None) -> int:
    """ID of the largest chosen object between two times; a new ID if there is none."""
    objects, end = summary.get("ids", ()), end or float("inf")
    inside = [item for item in objects if item["picked"] and start <= item["last_time"] and item["first_time"] < end]
    largest = max(inside, key=lambda item: item["area"] * item["frames"], default=None)
    return int(largest["id"] if largest else 1 + max((item["id"] for item in objects), default=0))
