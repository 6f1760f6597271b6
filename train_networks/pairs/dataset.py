"""Writes pairs of frames in the data layout of `gsanet train`. Each pair is a video of its own."""

from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
from numpy.random import Generator
from PIL import Image

from gsanet.data.layout import GT
from gsanet.segment.networks.detector import Kind
from gsanet.utils.files import atomic_write, make_folder
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, write_mask
from gsanet.video.inputs.image_sequence import RGB
from train_networks.clips.layers import Clip, Size
from train_networks.clips.library import MIN_SUBJECT, Library, Reader
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.labels.photographs import Instance, Photograph, read_labelled, with_belongings
from train_networks.labels.records import Label, Record
from train_networks.labels.sources import RIDDEN
from train_networks.pairs.action import draw_action
from train_networks.pool import Pool
from train_networks.training_data import TrainingData

SIZE = (256, 448)

ACTIONS = 0.5
"""Share of the clips with a traveling subject."""

STYLE = Style(
    photographs=0.7, videos=0, sides=(0.3, 1.3), arms=0.3, still=0.3, speeds=(0.2, 0.8), has_passers=False, calls=0.03
)
"""Of the others."""

NOISY = 0.3
"""Share of the clips with the faults of a camera. A real video loses most of its noise when it is reduced."""

VEHICLES = {"car", "truck", "bus", "train", "boat", "airplane", "motorcycle", "bicycle", "vehicle"}

SHARES = {"people": 0.35, "animals": 0.28, "vehicles": 0.2, "riders": 0.12, "objects": 0.05}
"""Of the traveling subjects."""


def write_pairs(
    data: TrainingData, out: Path, count: int, pool: Pool, size: Size = SIZE, actions: float = ACTIONS
) -> None:
    """Renders those of *count* pairs that the folder *out* lacks. Each depends only on its number.

    Args:
        actions: share of the pairs with a traveling subject.
    """
    subjects = replace(data.library, photographs=group_subjects(data.folder, data.records))
    make_folder(out / RGB)
    make_folder(out / GT)
    missing = [number for number in range(count) if not (out / GT / f"{_name(number, 1)}.png").exists()]

    def render(rng: Generator) -> list[tuple[ImageArray, Mask]]:
        clip = _draw(rng, subjects, data.library, size, actions)
        return [(frame.image, object_mask(frame.alpha(subject_ids(clip)))) for frame in map(clip.render, range(2))]

    with closing(pool.draw(render, (), missing)) as pairs:
        for number, pair in zip(missing, pairs, strict=True):
            for time, (image, mask) in enumerate(pair):
                with atomic_write(out / RGB / f"{_name(number, time)}.jpg") as temporary:
                    Image.fromarray(image).save(temporary, "JPEG", quality=95)
                write_mask(out / GT / f"{_name(number, time)}.png", mask)
            if (number + 1) % 1000 == 0:
                print(f"{out}: {number + 1} of {count}", flush=True)


def _name(number: int, time: int) -> str:
    return f"pair{number:06d}_{time:05d}"


def subject_ids(clip: Clip) -> list[int]:
    """The framed object and all other prominent ones, with their belongings."""
    prominent = [id for id, thing in clip.things.items() if thing.prominent == 1]
    return with_belongings(clip.things, [clip.subject, *prominent])


def group_subjects(data: Path, records: Sequence[Record]) -> list[tuple[float, list[Reader]]]:
    """The groups of :data:`SHARES`, with a reader for each large object. Only that object is prominent."""
    groups: dict[str, list[Reader]] = {}
    for record in records:
        photograph = read_labelled(data, record)
        for id, label in enumerate(record.things, 1):
            if photograph.things[id].prominent != 0 and np.mean(photograph.ids == id) > MIN_SUBJECT:
                groups.setdefault(_group_of(label, photograph.things[id]), []).append(
                    partial(_read_subject, data, record, id)
                )
    return [(SHARES[name], readers) for name, readers in groups.items()]


def _draw(rng: Generator, subjects: Library, library: Library, size: Size, actions: float) -> Clip:
    clip = draw_action(rng, subjects, library, size) if rng.random() < actions else draw_clip(rng, library, size, STYLE)
    return clip if rng.random() < NOISY else replace(clip, record=lambda image, time: image)


def _group_of(label: Label, thing: Instance) -> str:
    if label.category in RIDDEN and label.owner is not None:
        return "riders"
    if label.category in VEHICLES:
        return "vehicles"
    return {Kind.PERSON: "people", Kind.ANIMAL: "animals"}.get(Kind(thing.kind), "objects")


def _read_subject(data: Path, record: Record, subject: int) -> Photograph:
    photograph = read_labelled(data, record)
    things = {id: thing._replace(prominent=float(id == subject)) for id, thing in photograph.things.items()}
    return photograph._replace(things=things)
