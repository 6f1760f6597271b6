"""Finds the folders of images and masks in a user dataset.

Three rules are tried in turn, and the first one that finds images with masks applies. So a clip may be called
``photos``, and a folder ``alpha`` beside ``masks`` is ignored.

1. Folders have the names in :data:`PHOTOS` and :data:`MASKS`, or masks lie beside their images.
2. Folder names contain a word for images or masks: ``im``, ``train_images``, ``Ground Truth``.
3. There are only two folders, and one of them has a word for masks.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from gsanet.prepare.archive import Archive, Entry
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.file_kinds import SUMMARY

PHOTOS = ("rgb", "jpegimages", "frames", "images", "image", "imgs", "img")
MASKS = (
    "gt", "gts", "groundtruth", "ground-truth", "ground_truth", "masks", "mask", "annotations", "annotation", "labels",
    "label", "segmentationclass", "masks_machine",
)  # fmt: skip
"""Folder names of masks. The last two are from Pascal VOC, a format that CVAT exports, and Supervisely."""

_PHOTO_WORDS = {
    *PHOTOS, "im", "ims", "frame", "photo", "photos", "pictures", "input", "inputs", "original", "originals", "fgr",
}  # fmt: skip
_MASK_WORDS = {
    *MASKS, "ground", "truth", "ann", "anno", "seg", "segmentation", "segmentations", "alpha", "alphas", "matte",
    "mattes", "pha", "target", "targets",
}  # fmt: skip
"""``fgr`` and ``pha`` are the folders of matting datasets."""

_MASK_ENDING = re.compile(r"(?i)[-_. ](?:mask|gt|label|seg|matte|alpha)$")

Folders = tuple[str, ...]
"""Names of the folders that tell a clip from the others."""
Clips = dict[Folders, list[Entry]]


class _Kind(NamedTuple):
    """Meaning of a folder name."""

    has_masks: bool
    clip: Folders = ()
    """Remainder of the name, such as ``train`` in ``train_masks``."""


def find_folders(download: Archive) -> tuple[Clips, Clips]:
    """Images and masks, grouped by the folders that name their clip.

    Raises:
        GsanetError: several inputs have clips of the same name.
    """
    files = list(user_images(download.entries, PHOTOS + MASKS))
    by_name = _group(download, files, _kind_by_name)
    if by_name[0].keys() & by_name[1].keys():
        return by_name
    photos, masks = _group(download, files, _kind_by_words)
    if photos.keys() & masks.keys():
        return photos, masks
    folders = by_folder(files)
    of_masks = [folder for folder in folders if (kind := _kind_by_words(folder[-1])) and kind.has_masks]
    if len(folders) == 2 and len(of_masks) == 1:
        mask_files = folders.pop(of_masks[0])
        return {(): folders.popitem()[1]}, {(): mask_files}
    return by_name


def _kind_by_name(folder: str) -> _Kind | None:
    return _Kind(folder.lower() in MASKS) if folder.lower() in PHOTOS + MASKS else None


@cache
def _kind_by_words(folder: str) -> _Kind | None:
    words = re.split(r"[\W_]+|(?<=[a-z])(?=[A-Z])", folder)
    lower = {word.lower() for word in words}
    if lower.isdisjoint(_PHOTO_WORDS | _MASK_WORDS):
        return _kind_by_name(folder)
    others = tuple(word for word in words if word.lower() not in {*_PHOTO_WORDS, *_MASK_WORDS, "dir", ""})
    return _Kind(not lower.isdisjoint(_MASK_WORDS), others)


def _group(download: Archive, files: list[Entry], kind_of: Callable[[str], _Kind | None]) -> tuple[Clips, Clips]:
    """Images and masks by clip, with one rule for the names of folders."""
    # The name of an input counts if nothing in it says what it holds: "gsanet prepare folder frames masks".
    described = {entry.parts[0] for entry in download.entries if any(map(kind_of, entry.parts[1:-1]))}
    by_parent = by_folder(files)
    mixed = {folder for folder, members in by_parent.items() if _has_masks_beside_images(members)}
    # With a folder of masks, images/ski_mask.jpg is a photograph.
    has_mask_folder = any(kind and kind.has_masks for folder in by_parent for kind in map(kind_of, folder))
    # A clip may be split over several inputs. Names of inputs only become part of clip names if frames collide.
    for by_input in (False, True):
        photos: Clips = {}
        masks: Clips = {}
        for entry in files:
            is_described = entry.parts[0] in described
            folders = entry.parts[is_described:-1]
            is_mask = entry.parts[:-1] in mixed and bool(_MASK_ENDING.search(entry.stem))
            kinds = [(index, kind) for index, kind in enumerate(map(kind_of, folders)) if kind]
            if kinds:
                index, kind = kinds[-1]  # masks/RGB contains the images of a clip called masks
                prefix = entry.parts[:1] if by_input and is_described else ()
                clip = prefix + folders[:index] + kind.clip + folders[index + 1 :]
                is_mask = kind.has_masks or (is_mask and not has_mask_folder)
                (masks if is_mask else photos).setdefault(clip, []).append(entry)
            elif entry.parts[:-1] in mixed:
                clip = entry.parts[0 if by_input else 1 : -1]
                (masks if is_mask else photos).setdefault(clip, []).append(entry)
        if not any(map(_overlap, photos.values())):
            return photos, masks
    raise GsanetError(
        f"{download.label} have clips of the same name: convert them one by one, each with its own --name"
    )


def _has_masks_beside_images(files: list[Entry]) -> bool:
    """Whether a folder has files such as ``0001_mask.png`` beside others, as Roboflow writes them."""
    return 0 < sum(bool(_MASK_ENDING.search(entry.stem)) for entry in files) < len(files)


def _overlap(entries: list[Entry]) -> bool:
    """Whether several archives or folders have an image of the same name."""
    return len({(entry.stem, entry.source) for entry in entries}) > len({entry.stem for entry in entries})


def user_images(entries: Sequence[Entry], folders: Collection[str]) -> Iterator[Entry]:
    """All images. In the results of ``gsanet segment``, only those in *folders* count: ``yolo`` repeats the frames."""
    results = {entry.parts[:-1] for entry in entries if entry.name == SUMMARY}
    for entry in entries:
        inside = next((entry.parts[i:-1] for i in range(1, len(entry.parts)) if entry.parts[:i] in results), None)
        if entry.is_image and (inside is None or any(folder.lower() in folders for folder in inside[:1])):
            yield entry


def by_folder(entries: Iterable[Entry], start: int = 0) -> Clips:
    """Files by their parent folders, from the folder number *start* on. Number 0 is the name of the input."""
    folders: Clips = {}
    for entry in entries:
        folders.setdefault(entry.parts[start:-1], []).append(entry)
    return folders
