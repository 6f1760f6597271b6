"""Corrects finished results: the masks that a user has painted over stay, and the frames around them follow."""

import logging
import os
from collections.abc import Callable, Mapping, Sequence, Set
from itertools import pairwise, starmap
from pathlib import Path
from typing import Any

import numpy as np

from gsanet.results.corrector import Corrector
from gsanet.results.folders import lock_folders
from gsanet.results.ground_truth import PANELS
from gsanet.results.stored_masks import FROM_OBJECTS, find_masks, read_stored_mask
from gsanet.results.stored_results import StoredResults
from gsanet.results.summary import hash_mask
from gsanet.results.two_passes import Results
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.segment.prompts.user_prompts import Masks, with_removed
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.trim import parse_time
from gsanet.weights.packaged import FREE, REFINER, is_tracker_file

log = logging.getLogger("gsanet")

_FOLLOWING = (
    "threshold",
    "clean",
    "keyframes",
    "keyframe_interval",
    "keyframe_overlap",
    "flow_size",
    "refine_size",
    "size",
    "scales",
)
"""Options of the first run that hold for a correction, too."""


def correct_results(
    folder: str | os.PathLike[str],
    *,
    clip: str | os.PathLike[str] | None = None,
    frames: Sequence[str] = (),
    background: str | os.PathLike[str] | None = None,
    behind: str | os.PathLike[str] | None = None,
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
        behind: the same for its layer behind the subject.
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
    indices = {name: index for index, (name, _) in stored.mask_files.items()}
    masks = next(iter(files.values())).parent
    if unknown := [file.name for name, file in files.items() if name not in indices]:
        log.warning("not used, because no frame has this name: %s in %s", shorten_list(unknown, 3), masks)
    edited = _named_masks(opened, out, frames, indices) or _edited_masks(summary, out, files, indices)
    changes_composite = background is not None or behind is not None
    if not edited and not changes_composite:
        raise GsanetError(f"no mask in {masks} was edited: paint over one. Changed IDs need --frames 42,57")
    given = _given_frames(opened, summary)
    corrected = sorted({*edited, *summary.get("corrected", ()), *(n for n, index in indices.items() if index in given)})
    if missing := {*corrected} - indices.keys():
        raise GsanetError(f"{out} has no mask {min(missing)}.png, which was corrected before: restore it")
    outputs = _correctable_outputs(stored)
    if changes_composite and "composite" not in outputs:
        raise GsanetError(f"{out} has no composite: `gsanet segment --resume --save composite` adds it")
    text, edits = None if background is None else str(background), stored.find_edits(behind)
    results = _follow_shots(stored, {indices[name] for name in edited}, {indices[name] for name in corrected})
    protected = [files[name] for name in corrected]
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


def _follow_shots(stored: StoredResults, edited: Set[int], corrected: Set[int]) -> Results:
    """New results of the shots with *edited* masks, and the stored ones of all others.

    Args:
        corrected: frames whose masks hold exactly: those in *edited*, and those of earlier corrections.
    """
    clip, corrector = stored.clip, Corrector(stored.clip, _networks(stored), stored)
    fields = stored.cutout_fields | ({} if (stored.folder / "ids").is_dir() else {"ids": None, "objects": ()})
    for number, shot in enumerate(starmap(range, pairwise([0, *stored.cuts, clip.length or 0]))):
        masks = {} if edited.isdisjoint(shot) else _given_masks(stored, shot, edited, corrected)
        if any(mask.any() for mask in masks.values()):
            results = corrector.follow(shot, masks)
        else:
            results = stored.read(clip.frames_at(shot))
            if masks:
                clip.add_warning(
                    "an empty mask changes only its own frame: paint the right object into a mask, or run "
                    "`gsanet segment` with --hint or --exclude"
                )
        yield from (result.copy_with(shot=number, **fields) for result in results)


def _networks(stored: StoredResults) -> Networks:
    """Those of the first run."""
    packaged = FREE if stored.free_weights else REFINER
    refine = stored.options.get("refine") or packaged
    if is_tracker_file(refine) and not Path(refine).is_file():
        terms = "" if stored.free_weights else ", and its license allows only non-commercial use"
        stored.clip.add_warning(
            f"{refine}, the tracker of the first run, is not there: the packaged one replaces it{terms}"
        )
        refine = packaged
    following = {name: value for name, value in stored.options.items() if name in _FOLLOWING}
    options = Options(**following, refine=refine, matting=stored.matting)
    return Networks(options, stored.device, free_weights=stored.free_weights)


def _given_masks(stored: StoredResults, shot: range, edited: Set[int], corrected: Set[int]) -> Masks:
    """Object IDs of the *corrected* frames in a *shot*, with what the user has just removed."""
    times = [round(frame.time, 3) for frame in stored.clip.frames_at([shot[0], shot[-1]])]
    main_id = np.uint16(_main_object(stored.summary, times[0], times[-1]))
    given = stored.read(stored.clip.frames_at(corrected & {*shot}))
    masks = {item.index: main_id * item.mask if item.ids is None else item.ids for item in given}
    unchanged = sorted((stored.mask_files.keys() & shot) - corrected)
    for index in masks.keys() & edited if unchanged else ():
        _, nearest = stored.mask_files[min(unchanged, key=lambda other: abs(other - index))]
        masks[index] = with_removed(masks[index], read_stored_mask(nearest))
    return masks


def _main_object(summary: Mapping[str, Any], start: float, end: float) -> int:
    """ID of the largest chosen object between two times; a new ID if there is none."""
    objects = summary.get("ids", ())
    inside = [item for item in objects if item["picked"] and start <= item["last_time"] and item["first_time"] <= end]
    largest = max(inside, key=lambda item: item["area"] * item["frames"], default=None)
    return int(largest["id"] if largest else 1 + max((item["id"] for item in objects), default=0))
