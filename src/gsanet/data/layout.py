"""Data layout: the folders and file names of datasets.

There are three forms. In all of them, files in ``RGB``, ``GT`` and ``FLOW`` belong together if their names without
extension are equal:

- Pairs: ``ROOT/{RGB,GT}`` with single images (DUTS_train).
- Flat sequences: ``ROOT/{RGB,GT,FLOW}`` with names like ``sequence_00000`` (DAVIS_train), or a single sequence with any
  numbered names.
- A folder for each sequence: ``ROOT/<sequence>/{RGB,GT,FLOW}`` with any numbered names (DAVIS_test).

This module does not decode images.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from gsanet.data.flow_info import flow_command
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_size
from gsanet.video.inputs.frame_names import natural_key
from gsanet.video.inputs.image_sequence import RGB, found_folders, list_images, shorten_list
from gsanet.video.inputs.name_patterns import RANDOM_PREFIX

GT, FLOW = "GT", "FLOW"
"""Folders of masks and of flow images, beside ``RGB``."""
FLOW_BACKWARD = "FLOW_BACKWARD"
"""Folder of flow images to the previous frame. `gsanet flow` writes them on request, and this module does not read
them."""
RAW = "_RAW"
"""Suffix of folders with flow vectors, ``FLOW_RAW`` and ``FLOW_BACKWARD_RAW`` (:mod:`gsanet.flow.flo_files`)."""

_FORMS = f"expected ROOT/{RGB} (images, or flat sequences named sequence_00000) or ROOT/<sequence>/{RGB}"


@dataclass(frozen=True)
class FrameFiles:
    """Files of an image, or of one frame of a sequence."""

    name: str
    """File name without extension. In the flat form, the name of the sequence precedes the number."""
    rgb: Path
    gt: Path | None
    flow: Path | None


@dataclass(frozen=True)
class Video:
    """Video as a list of frames, in the order of :func:`gsanet.video.inputs.frame_names.frame_key`."""

    name: str
    frames: list[FrameFiles]
    folder: Path
    """Folder that contains ``RGB``. All sequences share one folder in the flat form."""


def image_pairs(root: Path, *, check_sizes: bool = True) -> list[FrameFiles]:
    """List images with masks from ``root/RGB`` and ``root/GT``, in natural order.

    Args:
        check_sizes: whether to read the header of every file and compare the sizes of image and mask.

    Raises:
        GsanetError: the folder is missing or empty, or an image and its mask do not match in name or size.
    """
    root = Path(root)
    _require_folder(root)
    if not (root / RGB).is_dir():
        raise GsanetError(f"{root} has no {RGB} folder{found_folders(root)}: expected {root / RGB} and {root / GT}")
    rgb, gt = list_images(root / RGB), list_images(root / GT)
    _require_partners(root, rgb, root / GT, gt, required=True)
    pairs = [FrameFiles(name, rgb[name], gt[name], None) for name in rgb]
    if check_sizes:
        _require_sizes(pairs)
    return pairs


def sequences(
    root: Path,
    *,
    need_gt: bool = False,
    need_flow: bool = False,
    check_sizes: bool = True,
    flow_root: Path | None = None,
) -> list[Video]:
    """List all sequences in *root*, flat or in folders, in natural order.

    Args:
        need_gt: whether every frame must have a mask.
        need_flow: whether every frame must have a flow image.
        check_sizes: whether to read the header of every file and compare the sizes of image, mask and flow image.
        flow_root: folder of the same form that contains the ``FLOW`` folders, if they are not beside ``RGB``.

    Raises:
        GsanetError: the folder is missing, empty or of unknown form, or files of a frame do not match in name or size.
    """
    root = Path(root)
    folders = _sequence_folders(root)
    if flow_root is not None:
        _require_folder(Path(flow_root))
    result: list[Video] = []
    for folder in folders:
        flow_folder = (folder if flow_root is None else Path(flow_root) / folder.relative_to(root)) / FLOW
        rgb = list_images(folder / RGB)
        gt = list_images(folder / GT, empty=not need_gt)
        flow = list_images(flow_folder, empty=True)  # _require_partners reports missing files, with a remedy
        _require_partners(folder, rgb, folder / GT, gt, required=need_gt)
        _require_partners(folder, rgb, flow_folder, flow, required=need_flow)
        names = _split(folder, list(rgb)) if folder == root else _single_sequence(folder, list(rgb))
        for sequence, members in names.items():
            frames = [FrameFiles(name, rgb[name], gt.get(name), flow.get(name)) for name in members]
            result.append(Video(sequence, frames, folder))
    if check_sizes:
        _require_sizes(frame for video in result for frame in video.frames)
    return result


def _sequence_folders(root: Path) -> list[Path]:
    """Folders that contain ``RGB``: *root* itself, or its subfolders."""
    _require_folder(root)
    children = [child for child in root.iterdir() if child.is_dir() and not child.name.startswith(".")]
    children.sort(key=lambda child: natural_key(child.name))
    with_rgb = [child for child in children if (child / RGB).is_dir()]
    if (root / RGB).is_dir():
        if with_rgb:
            raise GsanetError(
                f"{root} holds both {RGB} and {with_rgb[0].name}/{RGB}: keep flat sequences and sequence folders apart"
            )
        return [root]
    for child in children:
        if child not in with_rgb and ((child / GT).is_dir() or (child / FLOW).is_dir()):
            raise GsanetError(f"sequence folder {child} has no {RGB} folder{found_folders(child)}")
    if not with_rgb:
        raise GsanetError(f"no sequences in {root}{found_folders(root)}: {_FORMS}")
    return with_rgb


def _split(root: Path, names: list[str]) -> dict[str, list[str]]:
    """Group the names of the flat form by sequence, in natural order. *names* are sorted already."""
    groups = by_sequence(names)
    if groups is not None:
        return {sequence: list(numbers.values()) for sequence, numbers in groups.items()}
    unnumbered = [name for name in names if parse_flat_name(name) is None]
    # A single sequence may have plain numbers as names. Several prefixes would mean several sequences.
    prefixes = {name.rstrip("0123456789") for name in names}
    if len(prefixes) > 1 or names == list(prefixes):
        raise GsanetError(
            f"{root / RGB}: {len(unnumbered)} of {len(names)} names do not end in _<number> "
            f"({shorten_list(unnumbered)}): name frames sequence_00000, or give each sequence a folder"
        )
    return {root.resolve().name: names}


def _single_sequence(folder: Path, names: list[str]) -> dict[str, list[str]]:
    """Names in the folder of one sequence. Several sequences in it mean that the folder is a dataset."""
    matches = map(parse_flat_name, without_random_prefixes(names))
    prefixes = list(dict.fromkeys(parsed["sequence"] for parsed in matches if parsed))
    if len(prefixes) > 1:
        raise GsanetError(
            f"{folder} looks like a dataset, not a sequence: its file names belong to {len(prefixes)} sequences "
            f"({shorten_list(prefixes)}); pass {folder} itself, or give each sequence a folder"
        )
    return {folder.name: names}


def _require_folder(root: Path) -> None:
    if not root.is_dir():
        raise GsanetError(f"{root} is a file, not a folder" if root.exists() else f"no such folder: {root}")


def _require_partners(
    folder: Path, rgb: Mapping[str, Path], partner_folder: Path, images: Mapping[str, Path], *, required: bool
) -> None:
    """Check that every file in *partner_folder* has an image and, if *required* is set, that every image has one."""
    orphans = [images[name].name for name in images if name not in rgb]
    if orphans:
        raise GsanetError(
            f"{len(orphans)} of {len(images)} files in {partner_folder} have no image of that name in {folder / RGB} "
            f"({shorten_list(orphans)}): add it or remove them"
        )
    missing = [rgb[name].name for name in rgb if name not in images]
    if required and missing:
        advice = "add it or remove the image"
        if partner_folder.name == FLOW:
            advice = f"write it with {flow_command(folder, partner_folder)}"
        raise GsanetError(
            f"{len(missing)} of {len(rgb)} images in {folder / RGB} have no file of that name in {partner_folder} "
            f"({shorten_list(missing)}): {advice}"
        )


def _require_sizes(frames: Iterable[FrameFiles]) -> None:
    """Check that the mask and the flow image of each frame have the size of its image."""
    for frame in frames:
        height, width = read_size(frame.rgb)
        for partner in (frame.gt, frame.flow):
            if partner is not None and (size := read_size(partner)) != (height, width):
                raise GsanetError(
                    f"{partner} is {size[1]}x{size[0]} and its image {frame.rgb} is {width}x{height}: "
                    "resize them to one size"
                )


def listed_sequences(lines: Iterable[str]) -> list[str]:
    """Names of sequences in a DAVIS list, without duplicates, in the order of the list.

    Lists of 2017 have a name per line. Lists of 2016 have an image and its mask per line.
    """
    first_words = (line.split()[0] for line in lines if line.strip())
    return list(dict.fromkeys(word.split("/")[-2] if "/" in word else word for word in first_words))


def flat_name(sequence: str, number: int | str) -> str:
    """Build a frame name: ``flat_name("bear", 7)`` is ``bear_00007``. Digits as text are kept and padded to five."""
    return f"{sequence}_{str(number).zfill(5)}"


parse_flat_name = re.compile(r"(?P<sequence>.+)_(?P<number>\d+)").fullmatch
"""Matches a frame name without extension. None if it does not end in ``_<number>``."""


def by_sequence(names: Iterable[str]) -> dict[str, dict[str, str]] | None:
    """Group frame names: sequence -> number -> name, in the order of *names*. None if any name has another form."""
    groups: dict[str, dict[str, str]] = {}
    for name in names:
        parsed = parse_flat_name(name)
        if parsed is None:
            return None
        groups.setdefault(parsed["sequence"], {})[parsed["number"]] = name
    return groups


def without_random_prefixes(names: Sequence[str]) -> list[str]:
    """The *names* before an upload gave each its own prefix, as in ``9a9a80fd-dog_0001``. Other names do not change."""
    prefixes = [match[0] for match in map(RANDOM_PREFIX.match, names) if match]
    if len(set(prefixes)) < len(names) or not re.search("(?i)[a-f]", "".join(prefixes)):  # dates are not random
        return [*names]
    return [name.removeprefix(prefix) for name, prefix in zip(names, prefixes, strict=True)]
