"""Finds the frames that mask files show, by their names or by a time."""

import math
import re
from collections.abc import Iterable, Mapping, Sequence
from fractions import Fraction
from itertools import combinations
from pathlib import Path
from typing import Any

from gsanet.data.mask_file import count_images, list_masks
from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import find_path
from gsanet.video.clip import Clip
from gsanet.video.inputs.frame_names import frame_column, plain_name
from gsanet.video.inputs.name_patterns import CLOUD_COPY, FROM_ONE, FROM_ZERO, LABEL_STUDIO_TASK, NUMBERED, RANDOM_PART
from gsanet.video.open_clip import may_be_image, open_clip
from gsanet.video.trim import index_at, parse_time

_TIMESTAMP_TOLERANCE = 0.001
"""Seconds by which a container may round the time of a frame."""


class MaskFiles(tuple[str, ...]):
    """The option ``masks`` as ``FILE`` or ``FILE@TIME``, with the option ``mask_start`` for their names."""

    start: int | None = None


def split_time(text: str) -> tuple[Path, float | None]:
    """File and time of a mask, from ``FILE`` or ``FILE@TIME``.

    Raises:
        GsanetError: the file does not exist, or the time is invalid.
    """
    file, _, time = text.rpartition("@")
    if (path := Path(find_path(text))).exists():
        return path, None
    if file and (path := Path(find_path(file))).exists():
        return path, parse_time(time)
    raise GsanetError(f"no such mask: {text}")


def frame_index(clip: Clip, time: float | None) -> int:
    """Index of the first frame at or after *time*; 0 without a time. For a live clip, the frame rate decides.

    The last frame counts for as long as it is shown.

    Raises:
        GsanetError: the clip ends before.
    """
    if time is None or clip.live:
        return round((time or 0) * clip.fps)
    index = index_at(clip, clip.length or 0, time)
    if index != clip.length:
        return index
    last = next(clip.frames_at([index - 1]), None)
    if last is None or time > last.time + 1 / clip.fps + _TIMESTAMP_TOLERANCE:
        raise GsanetError(f"{clip.path or clip.name} ends before {time:g} s")
    return last.index


def frames_of_masks(clip: Clip, masks: Sequence[str]) -> list[tuple[Path, list[int | None]]]:
    """Each file of the option ``masks``, and the index of the frame that each of its images shows.

    The images of a stack, an animation or a video show consecutive frames. The index is None outside the time range of
    *clip*. An assumption about such a series becomes a warning of the clip.

    Raises:
        GsanetError: a mask belongs to no frame, its name fits two frames, or the clip ends before its time.
    """
    whole = clip.whole
    found: list[tuple[Path, Iterable[int]]] = []
    sources = [(*split_time(text), text) for text in masks]
    named = [file for file, time, _ in sources if time is None and whole.length != 1 and count_images(file) == 1]
    by_name = _indices_of_names(clip, named, masks.start if isinstance(masks, MaskFiles) else None) if named else {}
    for file, time, text in sources:
        if time is None and file in by_name:
            found.append((file, [by_name[file]]))
            continue
        start = frame_index(whole, time)
        if file.is_dir():
            images = list_masks(file)
            numbers = [number or 0 for number in frame_numbers(list(images))]
            found += [
                (image, [start + number - min(numbers)]) for image, number in zip(images.values(), numbers, strict=True)
            ]
            if len({*numbers}) > 1 and not all(map(NUMBERED.search, images)):
                clip.add_warning(
                    f"the masks in {file} are used for consecutive frames. If they show one, give each its time"
                )
        elif (count := count_images(file)) == 1:  # the frame at this time, or the next one of the time range
            following = range(start, start + round(whole.fps / clip.fps))
            found.append((file, [next((i for i in following if clip.index_in_part(i) is not None), start)]))
        elif whole.length == 1:
            found.append((file, [0] * count))
        else:
            rate = Fraction(1)
            if count != whole.length:
                rate = rate if may_be_image(file) else whole.fps / open_clip(file).fps
                if time is None:
                    clip.add_warning(
                        f"{file} has {count} masks, and the clip {whole.length} frames: its first mask is used for the "
                        f"first frame. If that is wrong, give its time, as in {text}@1.5"
                    )
            found.append((file, (start + round(i * rate) for i in range(count))))
    return [(file, [*map(clip.index_in_part, indices)]) for file, indices in found]


def given_frames(clip: Clip, masks: Sequence[str] | Mapping[int, Any]) -> list[int]:
    """Indices of the frames of *clip* for which the option ``masks`` has a mask."""
    if isinstance(masks, Mapping):
        return sorted(map(int, masks))
    return sorted({index for _, frames in frames_of_masks(clip, masks) for index in frames if index is not None})


def mask_name(file: Path) -> str:
    """Name of a mask without extension, random part and the mark of a conflict in cloud storage."""
    return RANDOM_PART.sub("", CLOUD_COPY.sub("", file.stem))


def _indices_of_names(clip: Clip, files: Sequence[Path], start: int | None) -> dict[Path, int]:
    """Index of the frame in the whole clip for each file. *start* is the number of the first frame, if it is known."""
    names, frames = [mask_name(file) for file in files], list(clip.whole.files)
    if frames and start is None:
        indices = [clip.whole.index_of(name) for name in names]
        if None in indices:
            indices = _match_names(frames, names)
        if None not in indices:
            matched = {file: index or 0 for file, index in zip(files, indices, strict=True)}
            _require_one_reading(clip, matched)
            return matched
    groups: dict[bool, dict[Path, int]] = {}
    for file, name, number in zip(files, names, frame_numbers(names), strict=True):
        if number is None:
            raise _no_frame(clip, file)
        if start is not None and not 0 <= number - start < (clip.whole.length or math.inf):
            raise GsanetError(f"{clip.path or clip.name} has no frame {number} for {file} with --mask-start {start}")
        groups.setdefault(name.isdecimal() or bool(FROM_ZERO.search(name)), {})[file] = number
    firsts = {key: _first_number(clip, group) if start is None else start for key, group in groups.items()}
    return {file: number - firsts[key] for key, group in groups.items() for file, number in group.items()}


def _require_one_reading(clip: Clip, matched: Mapping[Path, int]) -> None:
    """Checks the indices that files have got from the names of a clip's images. They may count its frames from 0."""
    file, frames = next(iter(matched)), list(clip.whole.files)
    if not FROM_ZERO.search(mask_name(file)) or FROM_ZERO.search(frames[matched[file]]):
        return
    numbers = [number or 0 for number in frame_numbers([*map(mask_name, matched)])]
    if numbers[0] != matched[file] and max(numbers) < len(frames):
        raise GsanetError(
            f"{file} may show frame {frames[matched[file]]} or {frames[numbers[0]]}: add --mask-start 0 for the "
            "second, or name each mask exactly like its frame"
        )


def _first_number(clip: Clip, numbers: Mapping[Path, int]) -> int:
    """Number of the first frame in the names of files, which have the same form."""
    length, low, high = clip.whole.length, min(numbers.values()), max(numbers.values())
    if high - low + 1 == len({*numbers.values()}) == length:
        return low  # every frame has a mask
    file = min(numbers, key=numbers.__getitem__)
    name = mask_name(file)
    # Film studios begin at 1001, and DaVinci Resolve at the timecode 01:00:00:00.
    usual = (1 if FROM_ONE.search(name) else 0, 1, 1001, 3600 * round(clip.whole.fps))
    possible = [n for n in usual if n <= low and (length is None or high - n < length)]
    if not possible or not NUMBERED.search(name):
        raise _no_frame(clip, max(numbers, key=numbers.__getitem__))
    if {0, 1} <= {*possible} and (not FROM_ZERO.search(name) or (low == 1 and len(numbers) > 1)):
        raise GsanetError(
            f"the name of {file} fits two frames: add --mask-start 0 if the first frame has the number 0, "
            "or --mask-start 1 if it has the number 1, as with FFmpeg"
        )
    return possible[0]


def frame_numbers(names: Sequence[str]) -> list[int | None]:
    """The frame number in each name (:func:`~gsanet.video.inputs.frame_names.frame_column`); None for names without
    one."""
    forms: dict[tuple[str, ...], dict[str, list[str]]] = {}
    for name in names:
        if not LABEL_STUDIO_TASK.search(name):
            forms.setdefault(tuple(re.split(r"\d+", name)), {})[name] = re.findall(r"\d+", name)
    numbers: dict[str, int] = {}
    for members in forms.values():
        frame = frame_column([*members.values()])
        numbers |= {name: int(found[frame]) for name, found in members.items() if found}
    return [numbers.get(name) for name in names]


def _match_names(frames: Sequence[str], names: Sequence[str]) -> list[int | None]:
    """Index of the frame for each mask of a clip of images: equal numbers, or the frame's name in that of the mask."""
    if any(map(FROM_ONE.search, names)):
        return [None] * len(names)
    numbers = frame_numbers(frames)
    if len({*numbers}) == len(frames) and all(map(NUMBERED.search, names)):
        by_number = {number: index for index, number in enumerate(numbers)}
        found = [None if number is None else by_number.get(number) for number in frame_numbers(names)]
        if None not in found:
            return found
    by_name = {plain_name(frame): index for index, frame in enumerate(frames)}
    found = []
    for name in names:
        words = plain_name(name).split("_")
        parts = {"_".join(words[start:end]) for start, end in combinations(range(len(words) + 1), 2)}
        found.append(by_name.get(max(parts & by_name.keys(), key=len, default="")))
    return found


def _no_frame(clip: Clip, file: Path) -> GsanetError:
    return GsanetError(f"{clip.path or clip.name} has no frame {file.stem}: give the time of {file}, as in {file}@1.5")
