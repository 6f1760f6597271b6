"""User datasets: images and masks in folders with common names.

Supported layouts are ``<clip>/RGB`` with ``<clip>/GT``, ``RGB/<clip>`` with ``GT/<clip>``, and ``RGB`` with ``GT`` for
files named ``clip_00000``. :data:`PHOTOS` and :data:`MASKS` list other names for both folders.

The output has one folder per clip, for training and evaluation. With ``--name DUTS_train``, it has single images for
stage 1.
"""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from gsanet.data.layout import by_sequence
from gsanet.prepare.archive import Archive, Entry
from gsanet.prepare.plan import DatasetFormat, Part, Plan, PrepareOptions, images, with_void
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.frame_names import in_frame_order, natural_key
from gsanet.video.inputs.image_sequence import find_originals, shorten_list

PHOTOS = ("rgb", "jpegimages", "frames", "images", "image", "imgs", "img")
MASKS = (
    "gt", "gts", "groundtruth", "ground-truth", "ground_truth", "masks", "mask", "annotations", "annotation", "labels",
    "label", "segmentationclass", "masks_machine",
)  # fmt: skip
"""Folder names of masks. The last two are from Pascal VOC, a format that CVAT exports, and Supervisely."""

PRETRAINING = ("DUTS_train", "DUTS_val")
"""Datasets of stage 1, which contain single images instead of clips."""

Clips = dict[tuple[str, ...], list[Entry]]


def _plan(download: Archive, choices: PrepareOptions) -> Plan:
    photos, masks = _by_clip(download)
    part = own_part(download, choices)
    name = part.folder
    for folders in sorted(photos):
        clip_photos = images(photos[folders])
        clip_masks = _by_photo(images(masks.get(folders, [])), clip_photos)
        clips = {"_".join(folders): clip_photos} if folders else _split(clip_photos, name)
        for clip, members in clips.items():
            # A single clip gets all masks, whatever their names.
            member_masks = {name: mask for name, mask in clip_masks.items() if name in members or len(clips) == 1}
            require_unshifted(clip, members, member_masks)
            part.add_sequence(clip, members, member_masks, with_void)
    if name in PRETRAINING:
        _make_pairs(part)
    part.missing += [f"photographs of {'_'.join(folders) or name}" for folders in masks if folders not in photos]
    if part.surplus and not part.annotated:
        raise GsanetError(
            f"{download.label}: no mask has the name of its image: masks are called {shorten_list(part.surplus, 2)}, "
            f"images {shorten_list([f'{item.sequence}/{item.name}' for item in part.items], 2)}"
        )
    notes = []
    bare = len(part.items) - part.annotated
    if part.annotated and bare:
        notes.append(f"{bare:,} of {len(part.items):,} frames have no mask: training and evaluation use the others")
    return Plan([part], notes)


def _by_clip(download: Archive) -> tuple[Clips, Clips]:
    """Images and masks, grouped by the folders that name their clip."""
    # The name of an input counts if nothing in it says what it holds: "gsanet prepare folder frames masks".
    described = {entry.parts[0] for entry in download.entries if _kind_index(entry.parts[1:-1]) is not None}
    # Roboflow writes 0001_mask.png beside 0001.jpg.
    mixed = {entry.parts[:-1] for entry in download.entries if entry.is_image and entry.stem.endswith("_mask")}
    # A clip may be split over several inputs. Names of inputs only become part of clip names if frames collide.
    for by_input in (False, True):
        photos: Clips = {}
        masks: Clips = {}
        for entry in user_images(download.entries, PHOTOS + MASKS):
            is_described = entry.parts[0] in described
            folders = entry.parts[is_described:-1]
            index = _kind_index(folders)
            if index is not None:
                clips = photos if folders[index].lower() in PHOTOS else masks
                prefix = entry.parts[:1] if by_input and is_described else ()
                clips.setdefault(prefix + folders[:index] + folders[index + 1 :], []).append(entry)
            elif entry.parts[:-1] in mixed:
                (masks if entry.stem.endswith("_mask") else photos).setdefault(entry.parts[1:-1], []).append(entry)
        if not any(map(_overlap, photos.values())):
            return photos, masks
    raise GsanetError(
        f"{download.label} have clips of the same name: convert them one by one, each with its own --name"
    )


def _kind_index(folders: Sequence[str]) -> int | None:
    """Index of the folder that says whether it holds images or masks. The innermost one decides: ``masks/RGB`` contains
    the images of a clip called ``masks``."""
    return next((i for i in reversed(range(len(folders))) if folders[i].lower() in PHOTOS + MASKS), None)


def user_images(entries: Sequence[Entry], folders: Collection[str]) -> Iterator[Entry]:
    """All images. In the results of ``gsanet segment``, only those in *folders* count: ``yolo`` repeats the frames."""
    results = {entry.parts[:-1] for entry in entries if entry.name == SUMMARY}
    for entry in entries:
        inside = next((entry.parts[i:-1] for i in range(1, len(entry.parts)) if entry.parts[:i] in results), None)
        if entry.is_image and (inside is None or any(folder.lower() in folders for folder in inside[:1])):
            yield entry


def _overlap(entries: list[Entry]) -> bool:
    """Whether several archives or folders have an image of the same name."""
    return len({(entry.stem, entry.source) for entry in entries}) > len({entry.stem for entry in entries})


def _by_photo(masks: dict[str, Entry], photos: dict[str, Entry]) -> dict[str, tuple[Entry, ...]]:
    """Masks by the name of their image. Tools add suffixes to this name.

    Both ``0001_mask.png`` and ``0001.jpg.png`` belong to ``0001.jpg``. An image can have several masks, such as
    ``0001_cat.png`` and ``0001_dog.png``. Of a mask and its copies, the newest file counts.
    """
    originals = {copy: name for copy, name in find_originals(masks).items() if copy not in photos}
    by_age = sorted(masks.items(), key=lambda item: item[1].path.stat().st_mtime_ns)
    newest = {originals.get(name, name): mask for name, mask in by_age}
    result: dict[str, tuple[Entry, ...]] = {}
    for name in in_frame_order(newest):
        ends = [len(name), *(i for i in reversed(range(len(name))) if not name[i].isalnum())]
        photo = next((name[:end] for end in ends if name[:end] in photos), name)
        result[photo] = (*result.get(photo, ()), newest[name])
    return result


def require_unshifted(clip: str, photos: Collection[str], masks: Collection[str]) -> None:
    """Checks that masks and images use the same frame numbers.

    With frames numbered from 1 and masks from 0, most masks would be matched with a neighboring frame.

    Raises:
        GsanetError: the masks start and end before the images, or after them.
    """
    patterns = {re.sub(r"\d", "0", photo) for photo in photos}
    numbered = sorted((mask for mask in masks if re.sub(r"\d", "0", mask) in patterns), key=natural_key)
    unmatched = [mask for mask in numbered if mask not in photos]
    if not unmatched or len(unmatched) == len(numbered):
        return
    frames = sorted(photos, key=natural_key)
    starts, ends = ((natural_key(numbered[i]), natural_key(frames[i])) for i in (0, -1))
    if (starts[0] < starts[1] and ends[0] < ends[1]) or (starts[0] > starts[1] and ends[0] > ends[1]):
        raise GsanetError(
            f"{clip}: masks are numbered {numbered[0]} to {numbered[-1]} and images {frames[0]} to {frames[-1]}: "
            "they look shifted; use the same numbers (ffmpeg counts from 1 without -start_number 0), "
            f"or remove {shorten_list(unmatched)}"
        )


def _make_pairs(part: Part) -> None:
    """Converts clips to single images named ``clip_frame``. Frames without a mask are dropped."""
    part.form, part.protocol = "pairs", ""
    part.items = [
        replace(item, sequence="", name=f"{item.sequence}_{item.name}" if item.sequence != part.folder else item.name)
        for item in part.items
        if item.masks
    ]


def own_part(download: Archive, choices: PrepareOptions) -> Part:
    """Empty output folder for a user dataset. Its name is ``--name``, or else that of the input.

    Raises:
        GsanetError: the name is not a plain folder name.
    """
    name = choices.name or (download.entries[0].parts[0] if download.entries else "clips")
    if "/" in name or "\\" in name or name.startswith("."):
        raise GsanetError(f"--name {name!r} must be the name of a folder")
    return Part(name, "folders", sparse=True, own=True, protocol="segtrack2")


def _split(photos: dict[str, Entry], name: str) -> dict[str, dict[str, Entry]]:
    """Groups the images of one folder by clip if all are named ``clip_00000``. Otherwise they are one clip."""
    clips = by_sequence(photos)
    if clips is None:
        return {name: photos}
    return {clip: {photo: photos[photo] for photo in numbers.values()} for clip, numbers in clips.items()}


FOLDER = DatasetFormat(
    "folder",
    "a folder of clips with masks",
    "<clip>/RGB and <clip>/GT, or RGB/<clip> and GT/<clip> (also JPEGImages, frames; masks, Annotations)",
    _plan,
)
