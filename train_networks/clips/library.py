"""The photographs and videos from which clips are made."""

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

import numpy as np
from numpy.random import Generator

from gsanet.data.layout import image_pairs, sequences
from gsanet.segment.networks.detector import Kind
from gsanet.utils.processes import thread_count
from gsanet.video.images.io import read_rgb
from train_networks.labels.clip_records import ClipRecord
from train_networks.labels.photographs import (
    Photograph,
    read_labelled,
    read_prominent,
    read_street,
)
from train_networks.labels.records import Record
from train_networks.labels.sources import COCO, DAVIS, DUTS, HELD_OUT, ROOMS, image_file, room_names, street_labels

MIN_SUBJECT = 0.02
"""Area of a thing that a clip can be about, relative to its photograph."""

_ATTEMPTS = 50


Reader = Callable[[], Photograph]


@dataclass(frozen=True)
class Library:
    """Images that are read when they are drawn."""

    photographs: Sequence[tuple[float, Sequence[Reader]]]
    """Data sets, each with its share of the draws."""
    rooms: Sequence[Sequence[Reader]]
    """Data sets of images without people."""
    videos: Sequence[Sequence[Reader]]
    """Consecutive frames of each."""
    has_exact_outlines: bool = True
    """Whether people have drawn the outlines in some photographs."""
    scenes: Sequence[Reader] = ()
    """The photographs that may be backdrops. Without any, all may."""

    @classmethod
    def open(cls, data: Path, records: Sequence[Record]) -> Library:
        """The training images in the folder *data*, without those that any test set uses."""

        def labelled(*sources: str) -> list[Reader]:
            return [partial(read_labelled, data, record) for record in records if record.source in sources]

        names = {record.name for record in records}
        others = [pair.rgb for pair in image_pairs(data / "DUTS_train", check_sizes=False)]
        photographs: list[tuple[float, Sequence[Reader]]] = [
            (0.43, labelled(COCO)),
            (0.30, labelled(DUTS, DAVIS)),
            (0.10, [partial(read_street, file) for file in street_labels(data)]),
            (0.17, [partial(read_prominent, file) for file in others if file.stem not in names]),
        ]
        rooms: list[Reader] = [partial(_read_room, image_file(data, ROOMS, name)) for name in room_names(data)]
        return cls(
            [(share, readers) for share, readers in photographs if readers],
            [readers for readers in (labelled(ROOMS), rooms) if readers],
            [[partial(read_prominent, file) for file in files] for files in davis_videos(data)],
        )

    def for_choice(self, data: Path, records: Sequence[Record]) -> Library:
        """The library with photographs in which no network has been taught what is prominent.

        GSA-Net finds the subjects of ``DUTS_val`` whole. Of the people in COCO, it often finds only a part.
        """
        files = [pair.rgb for pair in image_pairs(data / "DUTS_val", check_sizes=False)]
        duts = [partial(read_prominent, file) for file in files]
        coco = [partial(read_labelled, data, record) for record in records if record.source == COCO]
        return replace(self, photographs=[(0.33, duts), (0.67, coco)] if coco else [(1, duts)])

    def with_clips(self, data: Path, clips: Iterable[ClipRecord]) -> Library:
        """The library with model-labelled *clips* as further videos."""
        videos = ([partial(clip.frame, data, number) for number in range(len(clip.masks))] for clip in clips)
        return replace(self, videos=[*self.videos, *videos])

    def in_memory(self) -> Library:
        """The library with all images decoded. Forked processes share them."""
        groups = [*(readers for _, readers in self.photographs), *self.rooms, *self.videos, self.scenes]
        distinct = dict.fromkeys(read for readers in groups for read in readers)
        with ThreadPoolExecutor(thread_count()) as threads:
            decoded = dict(zip(distinct, threads.map(lambda read: reader_of(read()), distinct), strict=True))
        return replace(
            self,
            photographs=[(share, [decoded[read] for read in readers]) for share, readers in self.photographs],
            rooms=[[decoded[read] for read in readers] for readers in self.rooms],
            videos=[[decoded[read] for read in readers] for readers in self.videos],
            scenes=[decoded[read] for read in self.scenes],
        )

    def video(self, rng: Generator) -> Sequence[Reader]:
        """Any video. All frames have the same chance."""
        lengths = np.array([*map(len, self.videos)])
        return self.videos[rng.choice(len(lengths), p=lengths / lengths.sum())]

    def photograph(self, rng: Generator) -> Photograph:
        """Any photograph."""
        shares = np.array([share for share, _ in self.photographs])
        return pick(rng, self.photographs[rng.choice(len(shares), p=shares / shares.sum())][1])()

    def backdrop(self, rng: Generator) -> Photograph:
        """A photograph to put behind cut-outs."""
        return pick(rng, self.scenes)() if self.scenes else self.photograph(rng)

    def subject(self, rng: Generator, kind: Kind | None = None, *, is_exact: bool = False) -> tuple[Photograph, int]:
        """A photograph, and the ID of a large thing in it. If the library lacks such a thing, it gives another one.

        Args:
            is_exact: whether the thing needs an exact outline.
        """
        is_exact = is_exact and self.has_exact_outlines
        for attempt in range(2 * _ATTEMPTS):
            photograph = self.photograph(rng)
            areas = np.bincount(photograph.ids.ravel(), minlength=256) / photograph.ids.size
            large = {id: own for id, own in photograph.things.items() if areas[id] > MIN_SUBJECT and own.prominent != 0}
            if attempt < _ATTEMPTS:
                large = {id: own for id, own in large.items() if kind in (None, own.kind) and own.is_exact >= is_exact}
            if large:
                weights = np.array([areas[id] * (1 if own.kind == Kind.OTHER else 4) for id, own in large.items()])
                return photograph, int(rng.choice([*large], p=weights / weights.sum()))
        raise ValueError("the photographs have no large things")

    def room(self, rng: Generator) -> Photograph:
        """An image without people. It may have labels."""
        return pick(rng, pick(rng, self.rooms))()


def davis_videos(data: Path) -> list[list[Path]]:
    """The frames of each video of DAVIS train that no test set uses."""
    videos = sequences(data / "DAVIS_train", check_sizes=False)
    return [[frame.rgb for frame in video.frames] for video in videos if video.name not in HELD_OUT]


def reader_of(photograph: Photograph) -> Reader:
    """The reader of a *photograph* in memory. All clips share it, so it becomes read-only."""
    photograph.rgb.flags.writeable = photograph.ids.flags.writeable = False
    return lambda: photograph


def _read_room(file: Path) -> Photograph:
    return Photograph.without_things(read_rgb(file))


def pick[Item](rng: Generator, items: Sequence[Item]) -> Item:
    """A random item."""
    return items[int(rng.integers(len(items)))]
