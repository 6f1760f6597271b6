"""Joins the labels of single frames to videos. A track follows one person or animal by the overlap of its masks."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from gsanet.segment.networks.detector import kind_of
from gsanet.video.images.io import Mask
from train_networks.labels.clip_records import ClipRecord
from train_networks.labels.free_files import Credit
from train_networks.labels.photographs import OWNER_KINDS
from train_networks.labels.records import Record, decode_mask, encode_mask
from train_networks.labels.sources import split_name

_MIN_AREA = 0.02
"""Of a subject in the middle frame, relative to that frame."""


class _Limits(NamedTuple):
    min_iou: float
    max_change: float
    """Of the logarithm of the area. A larger one means that a mask has lost or gained a part."""
    min_frames: int
    max_tracks: int


_CONSECUTIVE = _Limits(min_iou=0.55, max_change=0.1, min_frames=10, max_tracks=1)
_DISTANT = _Limits(min_iou=0.35, max_change=0.35, min_frames=2, max_tracks=2)


def living_masks(record: Record) -> list[Mask]:
    """The mask (H,W) of each person and animal, with its belongings."""
    masks = [decode_mask(thing.mask or "", record.size) for thing in record.things]
    owners = [number if thing.owner is None else thing.owner for number, thing in enumerate(record.things)]
    return [
        np.logical_or.reduce([mask for mask, owner in zip(masks, owners, strict=True) if owner == number])
        for number, thing in enumerate(record.things)
        if kind_of(thing.category) in OWNER_KINDS and thing.owner is None
    ]


def join_frames(video: Credit, records: Sequence[Record]) -> Iterator[ClipRecord]:
    """The tracks of the largest subjects of a *video*, from the *records* of all its frames."""
    limits = _CONSECUTIVE if video.has_consecutive_frames else _DISTANT
    frames, middle = [*map(living_masks, records)], len(records) // 2
    subjects = sorted((mask for mask in frames[middle] if mask.mean() > _MIN_AREA), key=np.count_nonzero)
    for mask in subjects[-limits.max_tracks :]:
        before = [*_follow(mask, frames[:middle][::-1], limits)][::-1]
        masks = [*before, mask, *_follow(mask, frames[middle + 1 :], limits)]
        if len(masks) >= limits.min_frames:
            start = video.indices[middle - len(before)]
            yield ClipRecord(*split_name(video.name), start, [*map(encode_mask, masks)], video.indices.step)


def _follow(mask: Mask, frames: Sequence[Sequence[Mask]], limits: _Limits) -> Iterator[Mask]:
    """The most similar mask of each of the *frames*, until one differs too much from the one before."""
    for candidates in frames:
        scores = [np.count_nonzero(mask & own) / np.count_nonzero(mask | own) for own in candidates]
        if max(scores, default=0) < limits.min_iou:
            return
        best = candidates[int(np.argmax(scores))]
        if abs(np.log(best.sum() / mask.sum())) > limits.max_change:
            return
        yield (mask := best)
