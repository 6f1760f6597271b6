"""Plan of a dataset conversion: all files to write.

Planning reads the file list of the download and its small text files, but no images.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from itertools import groupby
from typing import Literal

from PIL import Image

from gsanet.data.layout import flat_name
from gsanet.data.mask_file import raw_mask
from gsanet.data.mask_rules import BinaryMask, to_binary
from gsanet.prepare.archive import Archive, Entry
from gsanet.utils.text_files import decode_text
from gsanet.video.inputs.frame_names import in_frame_order
from gsanet.video.inputs.image_sequence import find_originals

Form = Literal["pairs", "flat", "folders"]
"""Layout of :mod:`gsanet.data.layout`: single images, ``sequence_00000`` in one folder, or one folder per sequence."""

type Rule = Callable[[Image.Image, str], BinaryMask]
"""Converts an open annotation and its name (for messages) to a mask. All objects are merged."""


def without_void(image: Image.Image, name: str, *, void: bool = False) -> BinaryMask:
    """Rule of :mod:`gsanet.data.mask_rules` for datasets without void pixels."""
    return to_binary(raw_mask(image, name), name, void=void)


with_void: Rule = partial(without_void, void=True)
"""The same for VOS datasets. Void pixels become background."""


@dataclass(frozen=True, slots=True)
class Item:
    """An image and its annotation."""

    sequence: str
    """Sequence name. Empty for single images."""
    name: str
    """Name of the frame or image, without extension."""
    photo: Entry
    masks: tuple[Entry, ...] = ()
    """One mask file, or one per object. Empty if the frame is not annotated."""
    rule: Rule = without_void

    @property
    def label(self) -> str:
        """Sequence and name, for messages."""
        return f"{self.sequence}/{self.name}" if self.sequence else self.name


@dataclass
class Part:
    """One output folder, such as ``DAVIS_train``."""

    folder: str
    form: Form
    items: list[Item] = field(default_factory=list)
    sparse: bool = False
    """Only some frames are annotated by design, so missing masks are not reported."""
    own: bool = False
    """User dataset. Its files may have changed, so existing output is compared with them."""
    sequences: int | None = None
    """Published number of sequences. None if it is uncertain."""
    frames: int | None = None
    """Published number of images with a mask."""
    protocol: str = ""
    """Matching protocol for ``gsanet evaluate --protocol``."""
    missing: list[str] = field(default_factory=list)
    """Names of missing files and sequences."""
    surplus: list[str] = field(default_factory=list)
    """Names of masks without an image. They are skipped."""

    @property
    def sequence_names(self) -> list[str]:
        return list(dict.fromkeys(item.sequence for item in self.items))

    @property
    def annotated(self) -> int:
        return sum(bool(item.masks) for item in self.items)

    def shortfalls(self) -> list[str]:
        """Differences from the published counts, one sentence each."""
        differences: list[str] = []
        sequences = len(self.sequence_names)
        if self.sequences is not None and sequences != self.sequences:
            differences.append(f"{sequences:,} sequences, published are {self.sequences:,}")
        if self.frames is not None and self.annotated != self.frames:
            differences.append(f"{self.annotated:,} images with a mask, published are {self.frames:,}")
        return differences

    def add_sequence(
        self,
        sequence: str,
        photos: Mapping[str, Entry],
        masks: Mapping[str, Entry | tuple[Entry, ...]],
        rule: Rule = without_void,
    ) -> None:
        """Adds a sequence, or single images if the name is empty. Images and masks are matched by name.

        Missing masks are reported, unless the part is sparse. The forms ``flat`` and ``pairs`` are for training, so
        they leave out frames without a mask.

        Args:
            masks: one mask file per frame, or one per object.
        """
        photos = without_copies(photos)
        if sequence and not self.own:
            masks = named_as(photos, masks)
        prefix = f"{sequence}/" if sequence else ""
        self.surplus += [f"{prefix}{name}" for name in masks if name not in photos]
        for name, photo in photos.items():
            found = masks.get(name, ())
            files = found if isinstance(found, tuple) else (found,)
            if not files and not self.sparse:
                self.missing.append(f"mask of {prefix}{name}")
            if files or self.form == "folders":
                self.items.append(Item(sequence, name, photo, files, rule))

    def report_missing(self, names: Collection[str], kind: str = "sequence") -> None:
        """Reports all *names* without frames as missing."""
        present = set(self.sequence_names)
        self.missing += [f"{kind} {name}" for name in names if name not in present]


@dataclass
class Plan:
    """All output folders of one conversion."""

    parts: list[Part]
    notes: list[str] = field(default_factory=list)
    """Notes for users of the dataset, one sentence each."""

    def __post_init__(self) -> None:
        self.parts = [part for part in self.parts if part.items or part.missing]

    @property
    def usable(self) -> bool:
        return any(part.annotated for part in self.parts)


@dataclass(frozen=True)
class PrepareOptions:
    """User options that apply only to some datasets."""

    resolution: Literal["480p", "full"] = "480p"
    """Resolution of DAVIS."""
    name: str = ""
    """Output name of a user dataset."""
    keep_empty: bool | None = None
    """Whether the empty masks of a user dataset mean "no object". If not, their frames count as not labeled. With None,
    an empty mask is an error, unless its source tells."""


@dataclass(frozen=True)
class DatasetFormat:
    """Supported dataset, an entry of :data:`gsanet.prepare.datasets.DATASETS`."""

    name: str
    title: str
    expects: str
    """Expected input, as a phrase for messages."""
    plan: Callable[[Archive, PrepareOptions], Plan]


def images(entries: Iterable[Entry]) -> dict[str, Entry]:
    """Images by name without extension, in the order of the frames. The first image of each name is used."""
    images: dict[str, Entry] = {}
    for entry in entries:
        if entry.is_image:
            images.setdefault(entry.stem, entry)
    return {name: images[name] for name in in_frame_order(images)}


def without_copies(photos: Mapping[str, Entry]) -> dict[str, Entry]:
    """Images by name, without identical copies such as ``0001 (1)``."""
    originals = {copy: name for copy, name in find_originals(photos).items() if name in photos}
    copies = {copy for copy, name in originals.items() if photos[copy].read() == photos[name].read()}
    return {name: photo for name, photo in photos.items() if name not in copies}


def text(entries: Iterable[Entry]) -> list[str]:
    """Lines of the first entry, stripped and without empty lines. Empty if there is no entry."""
    for entry in entries:
        return [line.strip() for line in decode_text(entry.read(), str(entry)).splitlines() if line.strip()]
    return []


def named_as[Masks](photos: Mapping[str, Entry], masks: Mapping[str, Masks]) -> Mapping[str, Masks]:
    """Masks with the names of the images. If all names differ but the counts agree, they are matched in order."""
    if len(photos) == len(masks) and not set(photos) & set(masks):
        return dict(zip(photos, masks.values(), strict=True))
    return masks


def flat_names(items: Iterable[Item]) -> Iterator[str]:
    """File name ``sequence_00000`` of each item.

    Frames keep their own numbers with all digits. If some names of a sequence have no number or the same number, its
    frames are counted from 0.
    """
    for sequence, members in groupby(items, lambda item: item.sequence):
        numbers = [re.findall(r"\d*$", item.name)[0] for item in members]
        if not all(numbers) or len(set(map(int, numbers))) < len(numbers):
            numbers = [str(index) for index in range(len(numbers))]
        yield from (flat_name(sequence, number) for number in numbers)
