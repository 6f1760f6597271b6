"""Corrects finished results: the masks that a user has painted over stay, and the frames around them follow."""

import json
import logging
import os
from collections.abc import Callable, Iterable, Mapping, Sequence, Set
from contextlib import closing
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import Any
from zlib import crc32

import numpy as np

from gsanet.data.rle import decode_rle
from gsanet.results.clip_warnings import is_about_masks, warn_of_doubts
from gsanet.results.correct.corrector import Corrector
from gsanet.results.correct.journal import CorrectionHeader, FinishedFrames, finished_frames
from gsanet.results.correct.mends import CorrectedFrame, CorrectedFrames
from gsanet.results.doubtful_frames import DoubtfulFrames, contains
from gsanet.results.render.ground_truth import PANELS
from gsanet.results.render.two_passes import Progress, Results
from gsanet.results.store.annotations import encode_rle
from gsanet.results.store.clip_summary import hash_mask
from gsanet.results.store.folders import lock_folders
from gsanet.results.store.stored_masks import FROM_OBJECTS, find_masks, read_stored_mask
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import Summary
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options, preset
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.segment.prompts.user_prompts import with_removed
from gsanet.segment.result import FrameResult
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import wide_parts
from gsanet.utils.text_files import read_json
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.trim import parse_time
from gsanet.weights.models import model_for
from gsanet.weights.packaged import is_tracker_file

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
    fails or is stopped, the results stay as they were. The same call then continues after the finished frames.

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
    corrected = sorted({*edited, *summary.corrected, *(n for n, index in indices.items() if index in given)})
    if missing := {*corrected} - indices.keys():
        raise GsanetError(f"{out} has no mask {min(missing)}.png, which was corrected before: restore it")
    outputs = _correctable_outputs(stored)
    if changes_composite and "composite" not in outputs:
        raise GsanetError(f"{out} has no composite: `gsanet segment --resume --save composite` adds it")
    text, edits = None if background is None else str(background), stored.find_edits(behind)
    shots = _shots_to_follow(stored, {indices[name] for name in edited}, {indices[name] for name in corrected})
    protected = [files[name] for name in corrected]
    mends = {str(index): encode_rle(frame.mend) for shot in shots.values() for index, frame in shot.items()}
    tasks = _Progress(progress, sum(map(len, shots)), opened.length or 0)
    doubtful = DoubtfulFrames()
    watch = partial(_add_doubt, doubtful, summary, shots, {indices[name] for name in corrected})
    with (
        lock_folders([out]),
        finished_frames(out, _journal_settings(stored, shots), opened) as finished,
        closing(_new_results(stored, shots, finished, tasks)) as results,
        stored.rewrite(results, outputs, text, edits, tasks.write, watch, protected=protected) as (new, written),
    ):
        if written.ids is not None:  # the masks do not show the objects that were not chosen
            others = [item for item in summary.ids or () if not item["picked"]]
            written.ids = sorted((*others, *written.ids), key=lambda item: item["id"])
        if written.mean_mask_area:
            warn_of_doubts(opened, doubtful)
        for name, value in written:
            setattr(new, name, getattr(new, name) if value is None else value)
        new.warnings = list(dict.fromkeys((*filterfalse(is_about_masks, summary.warnings), *opened.warnings)))
        new.corrected, new.mends = corrected, summary.mends | mends
        new.unsure, new.empty = doubtful.unsure, doubtful.empty
    return edited


def _add_doubt(
    doubtful: DoubtfulFrames,
    summary: Summary,
    followed: Iterable[range],
    corrected: Set[int],
    result: FrameResult,
) -> None:
    """Adds the next frame, unless the user has *corrected* it. Outside the *followed* shots, its old doubt stays."""
    if result.index in corrected:
        return
    if any(result.index in shot for shot in followed) or not result.mask.any():
        doubtful.add(result)
    elif run := next((run for run in summary.unsure or () if contains(run, result.time)), None):
        doubtful.add_unsure(result.index, result.name, result.time, run["lowest_predicted_iou"])


def _correctable_outputs(stored: StoredResults) -> list[str]:
    """The outputs that can be made from new masks. The clip gets a warning about those that keep the old ones."""
    has_ids = (stored.folder / "ids").is_dir() or sum(item["picked"] for item in stored.summary.ids or ()) < 2
    if unchanged := stored.saved & (PANELS if has_ids else PANELS | FROM_OBJECTS):
        names = ", ".join(sorted(unchanged))
        stored.clip.add_warning(f"{names} cannot be corrected: still with the masks of the first run")
    return sorted(stored.saved - unchanged - {"flow", "slots"})  # neither flow nor slot maps depend on the masks


def _given_frames(clip: Clip, summary: Summary) -> set[int]:
    """Indices of the frames whose masks the user gave for the first run. Their files may be gone."""
    if summary.given_masks is not None:
        return {int(index) for index in summary.given_masks.split()}
    indices = set()
    for text in summary.options.get("masks", ()):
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


def _edited_masks(summary: Summary, out: Path, files: Mapping[str, Path], indices: Mapping[str, int]) -> list[str]:
    """Names of the masks that differ from those that gsanet wrote."""
    if summary.mask_hashes is None:
        raise GsanetError(
            f"{out} was made by an earlier gsanet, which did not store what its masks were: name the frames that you "
            "edited, as in --frames 42,57"
        )
    hashes = dict(enumerate(summary.mask_hashes.split()))
    return [name for name, index in indices.items() if hash_mask(read_stored_mask(files[name])) != hashes.get(index)]


class _Progress:
    """Reports two tasks as one pass through the clip: following *count* frames, and writing all frames."""

    def __init__(self, report: Progress | None, count: int, length: int) -> None:
        self._report, self._count, self._length = report, count, length
        self._followed = self._written = 0

    def follow(self, done: int) -> None:
        self._followed = done
        self.write(self._written, self._length)

    def write(self, done: int, total: int | None) -> None:
        self._written = done
        if self._report:
            self._report((self._followed + done) * self._length // (self._count + self._length), total)


def _shots_to_follow(stored: StoredResults, edited: Set[int], corrected: Set[int]) -> dict[range, CorrectedFrames]:
    """The shots with *edited* masks that show an object, each with its corrected frames.

    Args:
        corrected: frames whose masks hold exactly: those in *edited*, and those of earlier corrections.
    """
    shots = {}
    for shot in filterfalse(edited.isdisjoint, stored.shots):
        frames = _corrected_frames(stored, shot, edited, corrected)
        if any(frame.ids.any() for frame in frames.values()):
            shots[shot] = frames
        else:
            stored.clip.add_warning(
                "an empty mask changes only its own frame: paint the right object into a mask, or run "
                "`gsanet segment` with --hint or --exclude"
            )
    return shots


def _new_results(
    stored: StoredResults, shots: Mapping[range, CorrectedFrames], finished: FinishedFrames, progress: _Progress
) -> Results:
    """The results of the whole clip, after the correction of these *shots*."""
    clip = stored.clip
    if finished:
        clip.add_note(f"continues a stopped correction after {len(finished)} frames")
        progress.follow(len(finished))
    corrector = Corrector(clip, _networks(stored), stored.probability, finished.add, finished)
    for shot, frames in shots.items():
        with closing(corrector.correct(shot, min(frames), frames)) as indices:
            for _ in indices:
                progress.follow(len(finished))
    fields = stored.cutout_fields | ({} if (stored.folder / "ids").is_dir() else {"ids": None, "objects": ()})
    for number, shot in enumerate(stored.shots):
        for result in (finished if shot in shots else stored).read(clip.frames_at(shot)):
            yield result.copy_with(shot=number, **fields)


def _journal_settings(stored: StoredResults, shots: Mapping[range, CorrectedFrames]) -> CorrectionHeader:
    """What decides the results of a correction."""
    masks = {index: crc32(frame.ids.tobytes()) for frames in shots.values() for index, frame in frames.items()}
    summary = json.dumps(read_json(stored.folder / SUMMARY, dict[str, Any]))
    return CorrectionHeader(summary=crc32(summary.encode()), masks=masks)


def _networks(stored: StoredResults) -> Networks:
    """Those of the first run."""
    model = model_for(stored.summary.free_weights)
    refine = stored.options.get("refine") or model.name
    if is_tracker_file(refine) and not Path(refine).is_file():
        terms = "" if model.commercial_use else ", and its license allows only non-commercial use"
        stored.clip.add_warning(
            f"{refine}, the tracker of the first run, is not there: the packaged one replaces it{terms}"
        )
        refine = model.name
    given = stored.summary.given
    quality = given.get("quality")  # a preset also has settings that no option shows
    following = {name: value for name, value in (given if quality else stored.options).items() if name in _FOLLOWING}
    changes = following | {"refine": refine, "matting": stored.matting}
    options = preset(quality, changes) if quality else Options(**changes)
    return Networks(options, stored.device, model=model)


def _corrected_frames(stored: StoredResults, shot: range, edited: Set[int], corrected: Set[int]) -> CorrectedFrames:
    """The *corrected* frames of a *shot*, with what the user has just changed."""
    times = [round(frame.time, 3) for frame in stored.clip.frames_at([shot[0], shot[-1]])]
    main_id = np.uint16(_main_object(stored.summary, times[0], times[-1]))
    given = stored.read(stored.clip.frames_at(corrected & {*shot}))
    masks = {item.index: main_id * item.mask if item.ids is None else item.ids for item in given}
    frames = {index: CorrectedFrame(ids, _stored_mend(stored, index)) for index, ids in masks.items()}
    unchanged = sorted((stored.mask_files.keys() & shot) - corrected)
    for index in masks.keys() & edited if unchanged else ():
        # The edit has overwritten the old mask, so the nearest one stands for it.
        (before,) = stored.read(stored.clip.frames_at([min(unchanged, key=lambda other: abs(other - index))]))
        ids, mend = frames[index]
        changed = wide_parts((ids > 0) != before.mask, SETTINGS.rim)
        frames[index] = CorrectedFrame(with_removed(ids, before.mask), mend | changed)
    return frames


def _stored_mend(stored: StoredResults, index: int) -> Mask:
    """The pixels (H,W) of a frame that earlier corrections have changed."""
    size, where = (stored.clip.height, stored.clip.width), f"the mends in {stored.folder / SUMMARY}"
    code = stored.summary.mends.get(str(index))
    try:
        return decode_rle(code, *size) if code else np.zeros(size, bool)
    except ValueError as error:
        raise GsanetError(f"one of {where} is damaged: {error}") from None


def _main_object(summary: Summary, start: float, end: float) -> int:
    """ID of the largest chosen object between two times; a new ID if there is none."""
    objects = summary.ids or ()
    inside = [item for item in objects if item["picked"] and start <= item["last_time"] and item["first_time"] <= end]
    largest = max(inside, key=lambda item: item["area"] * item["frames"], default=None)
    return int(largest["id"] if largest else 1 + max((item["id"] for item in objects), default=0))
