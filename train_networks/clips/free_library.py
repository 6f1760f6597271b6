"""The library of the model ``free``: scenes, frames of videos and photographs of one subject, in groups."""

from collections import defaultdict
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np

from gsanet.segment.networks.detector import Kind
from gsanet.utils.processes import thread_count
from train_networks.clips.library import MIN_SUBJECT, Library, Reader, reader_of
from train_networks.labels.free_files import Credit
from train_networks.labels.photographs import OWNER_KINDS, UNLABELLED, Photograph, read_labelled
from train_networks.labels.prominence import with_prominence
from train_networks.labels.records import Record
from train_networks.labels.sources import file_name

SCENE, SMALL, VIDEO, SUBJECT = "scene", "small", "video", "subject"
"""The kinds of images: scenes, small copies of scenes, consecutive frames, and photographs of one subject."""

SHARES = {
    SCENE: {"close-ups": 0.17, "people": 0.10, "animals": 0.04, "objects": 0.04},
    SMALL: {"close-ups": 0.10, "people": 0.04, "animals": 0.05, "objects": 0.04},
    VIDEO: {"close-ups": 0.04, "people": 0.03, "animals": 0.01},
    SUBJECT: {
        "person": 0.08,
        "portrait": 0.03,
        "animal": 0.08,
        "product": 0.06,
        "food": 0.03,
        "plant": 0.02,
        "vehicle": 0.03,
        "garment": 0.01,
    },
}
"""Of the draws, by the kind of an image and what it shows. Most videos show people, so these get more than half."""

MIN_CLOSE_UP = 0.12
"""Area of a person, relative to the photograph."""

MAX_IN_ROOM = 0.01
"""Area of the people, animals and unlabelled things in a photograph that serves as a room."""


def open_free_library(data: Path, records: Sequence[Record], credits: dict[str, Credit]) -> Library:
    """The images of the *records* in the folder *data*, in memory. *credits* has their files by name.

    Only scenes serve as backdrops. One large subject in the background would teach the networks to drop such subjects.
    """
    with ThreadPoolExecutor(thread_count()) as threads:
        photographs = [*threads.map(lambda record: with_prominence(read_labelled(data, record)), records)]
    groups: defaultdict[tuple[str, str], list[Reader]] = defaultdict(list)
    scenes: list[Reader] = []
    for record, photograph in zip(records, photographs, strict=True):
        credit, read = credits[file_name(record.name)], reader_of(photograph)
        kind, content = _kind_of(credit), credit.subject or _content_of(photograph)
        if content in SHARES[kind]:
            groups[kind, content].append(read)
        if kind == SCENE:
            scenes.append(read)
    shared = [(SHARES[kind][content], readers) for (kind, content), readers in groups.items()]
    rooms = [read for read in scenes if _is_room(read())]
    return Library(shared, [rooms], videos=[], has_exact_outlines=False, scenes=scenes)


def _kind_of(credit: Credit) -> str:
    if credit.subject:
        return SUBJECT
    if credit.size:
        return SMALL
    return VIDEO if credit.has_consecutive_frames else SCENE


def _content_of(photograph: Photograph) -> str:
    areas = np.bincount(photograph.ids.ravel(), minlength=256) / photograph.ids.size
    if not any(areas[id] > MIN_SUBJECT and thing.prominent != 0 for id, thing in photograph.things.items()):
        return "nothing"
    kinds = {id: thing.kind for id, thing in photograph.things.items() if thing.prominent == 1}
    if Kind.ANIMAL in kinds.values():
        return "animals"
    if people := [areas[id] for id, kind in kinds.items() if kind == Kind.PERSON]:
        return "close-ups" if max(people) >= MIN_CLOSE_UP else "people"
    return "objects"


def _is_room(photograph: Photograph) -> bool:
    living = [id for id, thing in photograph.things.items() if thing.kind in OWNER_KINDS]
    return bool(np.isin(photograph.ids, [*living, UNLABELLED]).mean() < MAX_IN_ROOM)
