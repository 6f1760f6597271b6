"""The library of the model ``free``: scenes of COCO and photographs of one subject, sorted by what they show."""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from pathlib import Path

import numpy as np

from gsanet.segment.networks.detector import Kind
from train_networks.clips.library import Library, Reader
from train_networks.labels.photographs import OWNER_KINDS, UNLABELLED, Photograph, read_labelled
from train_networks.labels.prominence import with_prominence
from train_networks.labels.records import Record
from train_networks.labels.sources import COCO_VALIDATION, PHOTOGRAPHS

SCENE_SHARES = {"close-ups": 0.28, "people": 0.17, "animals": 0.05, "objects": 0.05}
SUBJECT_SHARES = {
    "person": 0.06,
    "portrait": 0.04,
    "animal": 0.10,
    "product": 0.10,
    "food": 0.04,
    "plant": 0.04,
    "vehicle": 0.04,
    "garment": 0.03,
}
"""Of the draws, for COCO and for the other photographs. Most videos show people, so these get more than half."""

MIN_CLOSE_UP = 0.12
"""Area of a person, relative to the photograph."""

MAX_IN_ROOM = 0.01
"""Area of the people, animals and unlabelled things in a photograph that serves as a room."""


def open_free_library(data: Path, records: Sequence[Record], subjects: dict[str, str]) -> Library:
    """The training images of the *records*, in the folder *data*. *subjects* says what each photograph shows.

    Only scenes serve as backdrops. One large subject in the background would teach the networks to drop such subjects.
    """
    groups: defaultdict[str, list[Reader]] = defaultdict(list)
    scenes: list[Reader] = []
    rooms: list[Reader] = []
    for record in (record for record in records if record.source != COCO_VALIDATION):
        read = partial(_read, data, record)
        if record.source == PHOTOGRAPHS:
            groups[subjects[record.name]].append(read)
            continue
        photograph = read()
        groups[_group_of(photograph)].append(read)
        scenes.append(read)
        living = [id for id, thing in photograph.things.items() if thing.kind in OWNER_KINDS]
        if np.isin(photograph.ids, [*living, UNLABELLED]).mean() < MAX_IN_ROOM:
            rooms.append(read)
    photographs = [((SCENE_SHARES | SUBJECT_SHARES)[name], readers) for name, readers in groups.items()]
    return Library(photographs, [rooms], videos=[], has_exact_outlines=False, scenes=scenes)


def _read(data: Path, record: Record) -> Photograph:
    return with_prominence(read_labelled(data, record))


def _group_of(photograph: Photograph) -> str:
    kinds = {id: thing.kind for id, thing in photograph.things.items() if thing.prominent == 1}
    if Kind.ANIMAL in kinds.values():
        return "animals"
    if areas := [float(np.mean(photograph.ids == id)) for id, kind in kinds.items() if kind == Kind.PERSON]:
        return "close-ups" if max(areas) >= MIN_CLOSE_UP else "people"
    return "objects"
