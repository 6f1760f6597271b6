"""The file format of the model-labelled masks: one line of JSON for each image, with masks in COCO's RLE."""

import json
import lzma
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple, Protocol

import numpy as np
from pycocotools import mask as rle

from gsanet.utils.files import atomic_write
from gsanet.video.images.io import Mask

COMMITTED = Path(__file__).with_name("labels.jsonl.xz")

UNNAMED = "thing"
"""Category of a thing that no detector has named."""


class Label(NamedTuple):
    """A thing in an image."""

    category: str
    """A class of COCO, ``animal`` or :data:`UNNAMED`. It gives the kind."""
    mask: str | None
    """None for the only thing in the mask that the data set provides."""
    owner: int | None = None
    """Index of the person who holds or rides it."""


class Record(NamedTuple):
    """The labels of an image. Their masks do not overlap."""

    source: str
    name: str
    size: tuple[int, int]
    things: list[Label]
    ignored: str
    """Mask of the boxes of things without a label."""
    segments: Sequence[str] = ()
    """Masks of parts of the background, such as a wall or a road. Users also click on these."""

    def to_json(self) -> str:
        """One line, without its end."""
        fields = {**self._asdict(), "things": [thing._asdict() for thing in self.things]}
        if not self.segments:
            del fields["segments"]
        return json.dumps(fields)

    @classmethod
    def from_json(cls, line: str) -> Record:
        """The inverse of :meth:`to_json`."""
        fields = json.loads(line)
        return cls(**{**fields, "size": tuple(fields["size"]), "things": [Label(**own) for own in fields["things"]]})


def encode_mask(mask: Mask) -> str:
    """Run-length encoding of a *mask* (H,W)."""
    return str(rle.encode(np.asfortranarray(mask, np.uint8))["counts"].decode())


def decode_mask(counts: str, size: tuple[int, int]) -> Mask:
    """The inverse of :func:`encode_mask`, for a mask of *size* (H,W)."""
    return np.ascontiguousarray(rle.decode({"size": list(size), "counts": counts}), bool)


def read_records(file: Path) -> list[Record]:
    """The records in a ``.jsonl`` or ``.jsonl.xz`` file."""
    return [*map(Record.from_json, read_lines(file))]


def read_lines(file: Path) -> list[str]:
    """The lines of a file from :func:`write_records`. An unfinished last line is skipped."""
    content = lzma.decompress(file.read_bytes()) if file.suffix == ".xz" else file.read_bytes()
    return content.decode().split("\n")[:-1]


class _Line(Protocol):
    def to_json(self) -> str: ...


def write_records(file: Path, records: Iterable[_Line]) -> None:
    """Writes one line for each record. A file that ends in ``.xz`` is compressed."""
    content = "".join(f"{record.to_json()}\n" for record in records).encode()
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(lzma.compress(content) if file.suffix == ".xz" else content)
