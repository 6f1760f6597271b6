"""Corrects finished results: the masks that a user has painted over stay, and the frames around them follow."""

import logging
import os
from collections.abc import Callable, Collection, Generator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from functools import partial
from itertools import pairwise
from pathlib import Path, PureWindowsPath
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.results.background import DEFAULT_BACKGROUND, background_hash, check_background
from gsanet.results.clip_folder import write_results, write_summary
from gsanet.results.edits import Edits
from gsanet.results.folders import atomic_folder, copy_tree, lock_folders
from gsanet.results.ground_truth import PANELS
from gsanet.results.jobs import input_files, read_summary
from gsanet.results.stored_masks import FROM_OBJECTS, find_masks, read_results, read_stored_mask
from gsanet.results.summary import hash_mask
from gsanet.results.two_passes import find_crop
from gsanet.results.writer import CUTOUTS, ClipWriter
from gsanet.segment.matting.network import PACKAGED, matting_name
from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.options import AUTO, Options
from gsanet.segment.prompts.follow import follow_objects, link_frames, with_removed
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.segment.result import FrameResult
from gsanet.utils.config import parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.file_kinds import folders_in
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import TimeRange, TrimmedClip, parse_time
from gsanet.weights.packaged import FREE, REFINER, find_sam2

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
    out = find_results(Path(folder))
    summary, files = read_summary(out), find_masks(out)
    if summary is None or not files:
        raise GsanetError(f"{out} has no masks of gsanet segment: save them with `--save masks`")
    spec = find_clip(summary, out, clip)
    time_range = TimeRange(**summary.get("part", {}))
    fps = Fraction(summary["fps"] * time_range.every).limit_denominator(1001)  # for images, which have none
    opened = open_clip(spec, fps=fps, **time_range.to_dict())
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
    saved = frozenset(summary["saved"])
    has_ids = (out / "ids").is_dir() or sum(item["picked"] for item in summary.get("ids", ())) < 2
    unchanged = saved & (PANELS if has_ids else PANELS | FROM_OBJECTS)
    if unchanged:
        opened.add_warning(f"{', '.join(sorted(unchanged))} cannot be corrected: still with the masks of the first run")
    outputs = sorted(saved - unchanged - {"flow", "slots"})  # neither flow nor slot maps depend on the masks
    edges = matting_fields(summary, matting)
    is_packaged = CUTOUTS & {*outputs} and matting_name(edges["matting"], edges["free_weights"]) == PACKAGED
    if is_packaged and summary.get("matting", PACKAGED) != PACKAGED:
        raise GsanetError(f"the cut-outs of {out} were made with another --matting: give it again")
    if background is not None:
        if "composite" not in outputs:
            raise GsanetError(f"{out} has no composite: `gsanet segment --resume --save composite` adds it")
        summary |= background_hash(check_background(background))
    background = find_background(summary, out, spec) if "composite" in outputs else DEFAULT_BACKGROUND

    with protect_inputs(input_files([spec], background)), lock_folders([out]), atomic_folder(out) as new:
        edits = parse_config(Edits, summary.get("edits") or {})
        followed = _follow_shots(opened, out, summary, edited, corrected, device, edges)
        with (
            find_crop(followed, opened, edits, progress) as (results, box, progress),
            ClipWriter(new, opened, outputs, background=background, fps=spec.fps, edits=edits, box=box) as writer,
        ):
            write_results(results, opened, writer.add, progress)
            for name in corrected:  # the file of the user stays
                (new / files[name].relative_to(out)).unlink(missing_ok=True)
            copy_tree(out, new)
        changes = writer.summary.to_dict() | ({"crop_box": list(box)} if box else {})
        if "ids" in changes:  # the masks do not show the objects that were not chosen
            others = [item for item in summary.get("ids", ()) if not item["picked"]]
            changes["ids"] = sorted((*others, *changes["ids"]), key=lambda item: item["id"])
        warnings = list(dict.fromkeys((*summary.get("warnings", ()), *opened.warnings)))
        write_summary(new, {**summary, **changes, "corrected": corrected, "warnings": warnings})
    return edited


def find_results(folder: Path) -> Path:
    """The folder of the results in, around or below *folder*, which may also be a mask."""
    out = folder.parent if folder.is_file() else folder
    if out.name in ("", ".."):
        out = out.resolve()  # "." has no name
    if not out.is_dir():
        raise GsanetError(f"no such folder: {out}. Masks to correct are written by `gsanet segment CLIP -o FOLDER`")
    if read_summary(out) is not None:
        return out
    found = [near for near in (out.parent, *folders_in(out)) if read_summary(near)]
    if len(found) > 1:
        raise GsanetError(f"{out} has the results of {len(found)} clips: correct one of them, such as {found[0]}")
    return found[0] if found else out


def find_clip(summary: Mapping[str, Any], out: Path, moved: str | os.PathLike[str] | None) -> ClipSpec:
    """The clip of the results in *out*, with the settings of the first run."""
    stored = summary.get("source_facts") or {}
    names: list[Any] = [moved] if moved is not None else [summary["source"], stored.get("path", summary["source"])]
    if moved is None and "bytes" in stored:  # results and clip may have been copied together
        names += [folder / PureWindowsPath(names[1]).name for folder in out.absolute().parents]
    for name in names:
        with suppress(GsanetError):  # read as a pattern, such as "Trip [2024].mp4", if it is not here
            spec = parse_clip(name)
            is_same = stored.get("bytes") in (None, source_fingerprint(spec).get("bytes"))
            if is_same and not spec.is_stream and not spec.missing_message:
                chosen = summary.get("clip_options", {})
                fps = Fraction(chosen["fps"]) if chosen.get("fps") else None
                return replace(spec, **{**chosen, "fps": fps})
    if moved is not None:
        raise GsanetError(parse_clip(moved).missing_message or f"{moved} is not the clip of {out}, or has changed")
    raise GsanetError(f"{names[0]}, the clip of {out}, is not there or has changed: --clip says where it is now")


def find_background(summary: Mapping[str, Any], out: Path, clip: ClipSpec) -> str:
    """The background of the last run. A relative path may begin in any folder around the clip or the results.

    Raises:
        GsanetError: it is not there or has changed.
    """
    text, stored_hash = str(summary.get("background", DEFAULT_BACKGROUND)), summary.get("background_hash")
    if not stored_hash:  # only files have a hash
        return text
    for folder in (Path(), *out.absolute().parents, *(clip.path or out).absolute().parents):
        if background_hash(str(folder / text))["background_hash"] == stored_hash:
            return str(folder / text)
    raise GsanetError(
        f"{text}, the background of {out}, is not there or has changed: --background says where it is now, or names "
        "another one"
    )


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


def _follow_shots(
    clip: Clip,
    out: Path,
    summary: Mapping[str, Any],
    edited: Collection[str],
    corrected: Collection[str],
    device: str,
    edges: Mapping[str, Any],
) -> Generator[FrameResult, None, None]:
    """New results of the shots with *edited* masks, and the stored ones of all others.

    Args:
        corrected: frames whose masks hold exactly: those in *edited*, and those of earlier corrections.
        edges: from :func:`matting_fields`.
    """
    stored = summary.get("options") or {}
    options = Options(**{name: stored[name] for name in _FOLLOWING if name in stored}, matting=edges["matting"])
    threshold = options.threshold
    refine = stored.get("refine") or REFINER
    if refine != REFINER and not (find_sam2(refine) or Path(refine).is_file()):
        clip.add_warning(f"{refine}, the second network of the first run, is not there: the packaged one replaces it")
        refine = REFINER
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
            network = load_mask_network(refine, device, options.refine_size)
            link = partial(link_frames, options=options, known=last_mask)
            results = follow_objects(shot, masks, network, options, link=link)
        else:
            results = read_results(shot, out, threshold)
            if masks:
                clip.add_warning(
                    "an empty mask changes only its own frame: paint the right object into a mask, or run "
                    "`gsanet segment` with --hint or --exclude"
                )
        for result in results:
            yield result.copy_with(index=first + result.index, shot=number, **without_ids, **edges)
        first += shot.length or 0


def matting_fields(summary: Mapping[str, Any], matting: str | os.PathLike[str] | None) -> dict[str, Any]:
    """The fields of a :class:`FrameResult` that give its cut-out the edges of stored results, or of *matting*."""
    options = summary.get("options") or {}
    return {
        "matting": None if matting is None else os.fspath(matting),
        "free_weights": options.get("refine") == FREE,
        "backdrop_choice": options.get("backdrop", AUTO),
    }


def _main_object(summary: Mapping[str, Any], start: float, end: float | None) -> int:
    """ID of the largest chosen object between two times; a new ID if there is none."""
    objects, end = summary.get("ids", ()), end or float("inf")
    inside = [item for item in objects if item["picked"] and start <= item["last_time"] and item["first_time"] < end]
    largest = max(inside, key=lambda item: item["area"] * item["frames"], default=None)
    return int(largest["id"] if largest else 1 + max((item["id"] for item in objects), default=0))
