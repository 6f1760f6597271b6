"""Masks that a user gives to follow objects: images, stacks and videos, or arrays."""

import os
import re
import zlib
from collections import UserDict, defaultdict
from collections.abc import Mapping
from itertools import chain, count
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image

from gsanet.data.mask_file import list_masks, raw_mask, read_raw, read_stack
from gsanet.data.mask_rules import covers_background, find_objects, number_objects, to_object_ids
from gsanet.segment.prompts.mask_frames import MaskFiles, frames_of_masks, mask_name, split_time
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import iou_at_least
from gsanet.video.clip import Clip
from gsanet.video.inputs.file_kinds import VIDEOS
from gsanet.video.inputs.fingerprint import hash_files
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.open_clip import may_be_image

_LIST_OF_SAM = "metadata.csv"
"""File that SAM writes beside the masks of one image."""


def check_masks(masks: Any) -> Any:
    """The option ``masks`` as a tuple of texts, or as a dictionary of arrays.

    Folders are replaced by their images, unless they have the time of their first mask.

    Raises:
        GsanetError: a file does not exist or is neither an image nor a video, or a time is invalid.
    """
    if isinstance(masks, Mapping):
        return dict(masks)
    files: list[str] = []
    for mask in [masks] if isinstance(masks, str | os.PathLike) else masks:
        if not isinstance(mask, str | os.PathLike):
            raise GsanetError("masks in memory need the index of their frame: masks={0: mask}")
        file, time = split_time(os.fspath(mask))
        of_one_frame = ((file if file.is_dir() else file.parent) / _LIST_OF_SAM).is_file()
        if time is None and of_one_frame:
            time = 0
        found = [file]
        if file.is_dir():
            images = [*list_masks(file).values()]
            found = images if time is None or of_one_frame else found
        elif not may_be_image(file) and file.suffix.lower() not in VIDEOS:
            raise GsanetError(
                f"{file} is no image or video: a mask shows the object in white on black, or on transparency. "
                "`gsanet prepare coco` converts annotations to masks"
            )
        files += [str(item) if time is None else f"{item}@{time:g}" for item in found]
    return MaskFiles(dict.fromkeys(files))


def mask_files(masks: tuple[str, ...] | Mapping[int, Any]) -> list[Path]:
    """Files of the option ``masks``. Arrays have none."""
    files = [] if isinstance(masks, Mapping) else [split_time(text)[0] for text in masks]
    return [file for path in files for file in (list_masks(path).values() if path.is_dir() else [path])]


def hash_masks(masks: tuple[str, ...] | Mapping[int, Any]) -> str | None:
    """Hash of the contents of all masks."""
    if isinstance(masks, Mapping):
        return f"{zlib.crc32(b''.join(np.ascontiguousarray(mask).tobytes() for mask in masks.values())):08x}"
    return hash_files(mask_files(masks))


class StoredIds(UserDict[int, Any]):
    """Object IDs (H,W) by index of the frame, compressed in memory: each frame of a long clip may have a mask."""

    def __setitem__(self, index: int, ids: NDArray[np.uint16]) -> None:
        self.data[index] = zlib.compress(ids.tobytes(), 1), ids.shape

    def __getitem__(self, index: int) -> NDArray[np.uint16]:
        data, shape = self.data[index]
        return np.frombuffer(zlib.decompress(data), np.uint16).reshape(shape).copy()


class _Series(NamedTuple):
    """Masks of one kind whose names differ only in the number of their frame. Equal values mean the same object."""

    masks: StoredIds
    levels: dict[int, list[float]]
    """With *masks*, the results of :func:`gsanet.data.mask_rules.find_objects` for each frame."""


def read_masks(clip: Clip, masks: tuple[str, ...] | Mapping[int, Any]) -> Mapping[int, NDArray[np.uint16]]:
    """Object IDs (H,W) by index of the frame. Masks of frames outside the clip's time range are left out.

    Several masks of one frame show several objects, as SAM and Label Studio save them.

    Raises:
        GsanetError: a mask cannot be read, belongs to no frame or has another shape than it, or no mask has an object.
    """
    if isinstance(masks, Mapping):
        arrays = {int(index): _to_frame(clip, _ids_of_array(mask), f"mask {index}") for index, mask in masks.items()}
        if arrays and not any(mask.any() for mask in arrays.values()):
            raise GsanetError("no object in the masks: they must be above 0 on the object")
        return arrays
    ids, has_object = StoredIds(), False
    all_series: defaultdict[tuple[object, str, int], _Series] = defaultdict(lambda: _Series(StoredIds(), {}))
    for file, indices in frames_of_masks(clip, masks):
        if indices == [None]:
            continue
        is_stack = len(indices) > 1
        form = file if is_stack else (file.parent, re.sub(r"\d+", "", mask_name(file)))
        for index, raw in zip(indices, read_stack(file) if is_stack else [read_raw(file)], strict=False):
            if index is not None:
                positions, levels = find_objects(raw, file)
                if raw.kind == "color" and raw.soft and covers_background(positions > 0):
                    raise GsanetError(f"{file} shows colors, not a mask: draw the object in white on black")
                has_object = has_object or bool(positions.any())
                keys = ((form, raw.kind, number) for number in count())  # a frame may have several masks
                series = next(all_series[key] for key in keys if index not in all_series[key].masks)
                series.masks[index], series.levels[index] = _to_frame(clip, positions, str(file)), levels
    if not all_series and masks:
        raise GsanetError(f"no mask shows a frame in this part of {clip.path or clip.name}: choose another part")
    for (_, kind, _), series in all_series.items():
        _add_series(clip, ids, series, kind)
    if ids and not has_object:
        names = shorten_list(list(masks), 3)
        raise GsanetError(f"no object in {names}: the object must be white, the background black")
    return ids


def _add_series(clip: Clip, ids: StoredIds, series: _Series, kind: str) -> None:
    """Adds further masks. Those that overlap an earlier one of their frame replace it, and others show new objects."""
    new, all_levels = series.masks, sorted({*chain(*series.levels.values())})
    numbers = dict(zip(all_levels, number_objects(kind, all_levels)[1:], strict=False))
    tables = {i: np.array([0, *([numbers[x] for x in own] or [1])], np.uint16) for i, own in series.levels.items()}
    shared = {index: (ids[index], tables[index][new[index]]) for index in sorted(ids.keys() & new.keys())}
    others = {i: pair for i, pair in shared.items() if not iou_at_least(pair[0] > 0, pair[1] > 0, SETTINGS.same_given)}
    if len(others) < len(shared):
        clip.add_warning("a frame has two masks of the same object: the last one is used")
    has_equal_ids = any(np.intersect1d(old[old > 0], more).size for old, more in others.values())
    offset = max(int(old.max()) for old, _ in others.values()) if has_equal_ids else 0
    for index, table in tables.items():
        table[1:] += offset
        ids_of_frame = table[new[index]]
        if index in others:
            old = others[index][0]
            # The smaller object stays visible, such as a hat on a head.
            is_smaller = np.count_nonzero(ids_of_frame) < np.count_nonzero(old)
            ids_of_frame = np.where((ids_of_frame > 0) & (is_smaller | (old == 0)), ids_of_frame, old)
        ids[index] = ids_of_frame


def _ids_of_array(mask: Any) -> NDArray[np.uint16]:
    values = np.squeeze(np.asarray(mask))  # SAM has masks (1,H,W)
    if values.dtype.kind in "iu" and values.dtype != np.uint8:
        return values.astype(np.uint16)
    return to_object_ids(raw_mask(Image.fromarray(values), "the mask"), "the mask")


def _to_frame(clip: Clip, ids: NDArray[np.uint16], name: str) -> NDArray[np.uint16]:
    """Scales a mask to the size of the frame. Its aspect ratio may differ by rounding only.

    Players save snapshots of anamorphic video with square pixels.
    """
    height, width = ids.shape
    if not any(
        abs(height * shown_width - width * clip.height) <= 2 * max(shown_width, clip.height)
        for shown_width in (clip.width, clip.width * clip.pixel_aspect)
    ):
        raise GsanetError(f"{name} has {width}x{height} pixels, and the frame {clip.width}x{clip.height}")
    if covers_background(ids > 0):
        clip.add_warning(f"{name} covers most of the frame: if it is inverted, save the object as white on black")
    if (height, width) == (clip.height, clip.width):
        return ids
    return np.asarray(cv2.resize(ids, (clip.width, clip.height), interpolation=cv2.INTER_NEAREST_EXACT))
