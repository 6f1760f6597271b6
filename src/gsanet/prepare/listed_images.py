"""Finds the images that an annotation file lists. Annotation tools rename and move uploaded images."""

from collections.abc import Collection, Iterable
from itertools import takewhile
from pathlib import PurePosixPath

from gsanet.prepare.archive import Entry
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.frame_names import plain_name
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.inputs.name_patterns import RANDOM_PREFIX


def photos_by_name(entries: Iterable[Entry]) -> dict[str, list[Entry]]:
    """Images by :func:`~gsanet.video.inputs.frame_names.plain_name`."""
    photos: dict[str, list[Entry]] = {}
    for entry in entries:
        photos.setdefault(plain_name(entry.stem), []).append(entry)
    return photos


def known_name(stem: str, photos: Collection[str]) -> str:
    """Key of a listed name in :func:`photos_by_name`. The images may lack the random prefix of their upload."""
    return plain_name(stem) if plain_name(stem) in photos else plain_name(RANDOM_PREFIX.sub("", stem))


def find_photo(file: PurePosixPath, entry: Entry, photos: list[Entry]) -> Entry | None:
    """Finds the image that the annotation file *entry* lists as *file*. The extension may differ.

    The best match shares the most parent folders with the listed path. After that, folders named like *entry* or
    its parent folders decide, and then the extension.

    Raises:
        GsanetError: several images match equally well.
    """
    nearby = {*entry.parts[:-1], entry.stem.removeprefix("instances_")}

    def score(photo: Entry) -> tuple[int, int, bool]:
        expected, folders = file.parts[-2::-1], photo.parts[-2::-1]
        common = takewhile(lambda pair: pair[0] == pair[1], zip(expected, folders, strict=False))
        return len([*common]), len(nearby.intersection(folders)), photo.name == file.name

    best = max(map(score, photos), default=None)
    matches = [photo for photo in photos if score(photo) == best]
    if len(matches) > 1:
        raise GsanetError(
            f"{file} of {entry} matches several images: {shorten_list([str(photo) for photo in matches], 3)}; "
            "pass only the folder with the right one"
        )
    return matches[0] if matches else None
