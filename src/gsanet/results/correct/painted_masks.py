"""Finds the masks of a result folder that a user has painted, and what the user has changed in them."""

import logging
from collections.abc import Callable, Container, Iterable, Sequence
from pathlib import Path

import numpy as np

from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import warp_labels
from gsanet.results.correct.changes import clear_differences
from gsanet.results.store.clip_summary import hash_mask
from gsanet.results.store.stored_masks import find_masks, read_stored_mask
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import Summary
from gsanet.segment.label_images import Ids
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import dilated, wide_parts
from gsanet.video.clip import Clip
from gsanet.video.color.yuv import resized_rgb
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.image_sequence import find_originals, image_files, shorten_list
from gsanet.video.resize import limited_size, resize_mask
from gsanet.video.trim import parse_time

log = logging.getLogger("gsanet")

_SIDE = 640
"""Maximum long side at which two frames are compared."""


def named_frames(stored: StoredResults, names: Sequence[str]) -> set[int]:
    """Indices of the frames with these *names*, as the user wrote them. Raises a GsanetError for an unknown one."""
    indices = {name: stored.clip.index_of(name) for name in names}
    if unknown := [name for name, index in indices.items() if index not in stored.mask_files]:
        raise GsanetError(f"{stored.folder} has no frame {unknown[0]}")
    return {index for index in indices.values() if index is not None}


def edited_frames(stored: StoredResults) -> set[int]:
    """Indices of the frames whose masks differ from those that gsanet wrote. Empty if the summary has no hashes."""
    hashes = _hashes(stored)
    files = stored.mask_files.items() if hashes else ()
    return {index for index, (_, file) in files if hash_mask(read_stored_mask(file)) != hashes.get(index)}


def still_edited(stored: StoredResults, new: Summary, indices: Container[int]) -> str:
    """The ``mask_hashes`` for a *new* summary, with which the edited frames with these *indices* remain edited."""
    old, words = _hashes(stored), (new.mask_hashes or "").split()
    return " ".join(old.get(index, word) if index in indices else word for index, word in enumerate(words))


def given_frames(stored: StoredResults) -> set[int]:
    """Indices of the frames whose masks the user gave for the first run. Their files may be gone."""
    clip, summary = stored.clip, stored.summary
    if summary.given_masks is not None:
        return {int(index) for index in summary.given_masks.split()}
    indices = set()
    for text in summary.options.get("masks", ()):
        file, _, time = text.rpartition("@")
        index = clip.index_of(Path(text).stem)
        indices.add(frame_index(clip, parse_time(time)) if index is None and file else index or 0)
    return indices


def check_mask_files(stored: StoredResults) -> None:
    """Warns of masks that belong to no frame.

    Raises:
        GsanetError: a frame has several files, and the newest one would hide a change in another one.
    """
    newest, hashes = find_masks(stored.folder), _hashes(stored)
    indices = {name: index for index, (name, _) in stored.mask_files.items()}
    folder, last_run = next(iter(newest.values())).parent, (stored.folder / SUMMARY).stat().st_mtime_ns
    if unknown := [file.name for name, file in newest.items() if name not in indices]:
        log.warning("not used, because no frame has this name: %s in %s", shorten_list(unknown, 3), folder)
    for name, file in _hidden_files(folder, newest.values()) if hashes else ():
        if name in indices:
            written, own, used = hashes.get(indices[name]), *map(hash_mask, map(read_stored_mask, (file, newest[name])))
            # An earlier correction may have replaced the mask of an old copy.
            if own not in (written, used) and (used != written or file.stat().st_mtime_ns > last_run):
                raise GsanetError(f"{file} and {newest[name]} are different masks of one frame: delete one of them")


def _hidden_files(folder: Path, used: Iterable[Path]) -> list[tuple[str, Path]]:
    """The images in a *folder* beside the *used* ones, each with the name of its frame."""
    files = image_files(folder)
    originals = find_originals(file.stem for file in files)
    return [(originals.get(file.stem, file.stem), file) for file in sorted({*files} - {*used})]


def _hashes(stored: StoredResults) -> dict[int, str]:
    return dict(enumerate((stored.summary.mask_hashes or "").split()))


def before_painting(clip: Clip, index: int, neighbors: Sequence[int], ids_of: Callable[[int], Ids]) -> Ids:
    """Estimates the object IDs (H,W) that a frame had before the user painted over its file.

    The optical flow carries the masks of unpainted *neighbors* into the frame. The user has changed what differs from
    all of them by more than the outline. An error may also begin or end in this frame, so a wide difference from one
    neighbor counts, too.
    """
    after, size = ids_of(index), limited_size((clip.height, clip.width), _SIDE)
    if not neighbors:
        return after
    images = {frame.index: resized_rgb(frame.pixels, size) for frame in clip.frames_at([index, *neighbors])}
    carried = [warp_labels(resize_mask(ids_of(own), size), DISFlow()(images[index], images[own])) for own in neighbors]
    before, small, rim = after, resize_mask(after, size), max(2, round(SETTINGS.rim * size[1]))
    of_all = np.all([clear_differences(old, small) for old in carried], axis=0)
    for old in carried:
        region = dilated(of_all | wide_parts(old != small, SETTINGS.part_width), rim)
        is_changed = resize_mask(region, after.shape[:2]) & (before == after)
        before = np.where(is_changed, resize_mask(old, after.shape[:2]), before)
    return before
