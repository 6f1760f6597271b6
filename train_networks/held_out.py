"""Real clips and photographs that only validate. No network learns from them."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gsanet import open_clip
from gsanet.data.layout import image_pairs, sequences
from gsanet.segment.networks.detector import Kind
from gsanet.utils.types import ImageArray
from train_networks.labels.photographs import Instance, Photograph, read_prominent
from train_networks.labels.sources import HELD_OUT

Frames = Sequence[Photograph]
"""Frames whose only thing is their subject."""

Reader = Callable[[Path], Iterator[Frames]]

_FOLDERS = {"davis": "DAVIS_train", "duts": "DUTS_val", "people": "people"}
"""Of each set, in the data folder."""

_APART = 10
"""Frames between the two of a pair."""

_EVERY_PHOTOGRAPH = 3
"""One of so many photographs of DUTS counts."""


def read_pairs(data: Path) -> dict[str, list[Frames]]:
    """Two frames of a video, or one photograph twice, for each set in the folder *data*."""
    return _read(
        data,
        {
            "davis": partial(_davis, choose=partial(_pairs, count=4)),
            "duts": _duts,
            "people": partial(_people, choose=partial(_pairs, count=5)),
        },
    )


def read_videos(data: Path) -> dict[str, list[Frames]]:
    """Consecutive frames of each video, for each set in the folder *data*."""
    return _read(
        data,
        {
            "davis": partial(_davis, choose=partial(_excerpt, frames=range(15, 27))),
            "people": partial(_people, choose=partial(_excerpt, frames=range(10, 24))),
        },
    )


def _read(data: Path, readers: Mapping[str, Reader]) -> dict[str, list[Frames]]:
    sets = {}
    for name, read in readers.items():
        folder = data / _FOLDERS[name]
        if folder.is_dir() and (clips := [*read(folder)]):
            sets[name] = clips
        else:
            print(f"skipping the validation set {name}: {folder} lacks its files", flush=True)
    return sets


def _pairs(length: int, count: int) -> list[Sequence[int]]:
    starts = np.linspace(0, max(0, length - _APART - 2), count).astype(int).tolist()
    return [(start, min(start + _APART, length - 1)) for start in starts]


def _excerpt(length: int, frames: range) -> list[Sequence[int]]:
    return [frames if frames.stop <= length else range(length)]


def _davis(folder: Path, choose: Callable[[int], list[Sequence[int]]]) -> Iterator[Frames]:
    for video in sequences(folder, check_sizes=False):
        for numbers in choose(len(video.frames)) if video.name in HELD_OUT else ():
            yield [read_prominent(video.frames[number].rgb) for number in numbers]


def _duts(folder: Path) -> Iterator[Frames]:
    for pair in image_pairs(folder, check_sizes=False)[::_EVERY_PHOTOGRAPH]:
        yield [read_prominent(pair.rgb)] * 2


def _people(folder: Path, choose: Callable[[int], list[Sequence[int]]]) -> Iterator[Frames]:
    """Each subfolder has videos ``clips/NAME.mp4``, and their true alpha in ``alpha/NAME.npz``."""
    for file in sorted(folder.glob("*/clips/*.mp4")):
        with np.load(file.parents[1] / "alpha" / f"{file.stem}.npz") as arrays:
            alphas = arrays["alpha"]
        for numbers in choose(len(alphas)):
            frames = open_clip(file).frames_at(numbers)
            yield [_person(frame.image, alphas[number]) for frame, number in zip(frames, numbers, strict=True)]


def _person(rgb: ImageArray, alpha: NDArray[np.uint8]) -> Photograph:
    return Photograph(rgb, (alpha > 127).view(np.uint8), {1: Instance(Kind.PERSON, prominent=1, is_exact=True)})
