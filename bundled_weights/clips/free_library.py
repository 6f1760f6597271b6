"""The library of the model ``free``: only photographs of COCO, sorted by what they show."""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import numpy as np

from bundled_weights.clips.library import Library, Reader
from bundled_weights.labels.photographs import OWNER_KINDS, UNLABELLED, Photograph, read_labelled
from bundled_weights.labels.prominence import with_prominence
from bundled_weights.labels.records import Record
from bundled_weights.labels.sources import COCO_VALIDATION
from gsanet.segment.networks.detector import Kind

SHARES = {"close-ups": 0.42, "people": 0.26, "animals": 0.14, "objects": 0.18}
"""Of the draws. Videos have far more close-ups and animals than these photographs."""

MIN_CLOSE_UP = 0.12
"""Area of a person, relative to the photograph."""

MAX_IN_ROOM = 0.01
"""Area of the people, animals and unlabelled things in a photograph that serves as a room."""


def open_free_library(data: Path, records: Sequence[Record]) -> Library:
    """The training images of the *records*, in the folder *data*."""
    groups: defaultdict[str, list[Reader]] = defaultdict(list)
    rooms: list[Reader] = []
    for record in (record for record in records if record.source != COCO_VALIDATION):
        read = partial(_read, data, record)
        photograph = read()
        groups[_group_of(photograph)].append(read)
        living = [id for id, thing in photograph.things.items() if thing.kind in OWNER_KINDS]
        if np.isin(photograph.ids, [*living, UNLABELLED]).mean() < MAX_IN_ROOM:
            rooms.append(read)
    photographs = [(SHARES[name], readers) for name, readers in groups.items()]
    return Library(photographs, [rooms], videos=[], has_exact_outlines=False)


def _read(data: Path, record: Record) -> Photograph:
    return with_prominence(read_labelled(data, record))


def _group_of(photograph: Photograph) -> str:
    kinds = {id: thing.kind for id, thing in photograph.things.items() if thing.prominent == 1}
    if Kind.ANIMAL in kinds.values():
        return "animals"
    if areas := [float(np.mean(photograph.ids == id)) for id, kind in kinds.items() if kind == Kind.PERSON]:
        return "close-ups" if max(areas) >= MIN_CLOSE_UP else "people"
    return "objects"
