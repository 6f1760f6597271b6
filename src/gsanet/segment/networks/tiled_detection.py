"""Finds small people and animals: the detector also runs on enlarged tiles of the frame.

This is the sliced inference of SAHI (Akyon et al., ICIP 2022). In the full frame, a person who is a tenth as high as
the frame is narrower than a patch of the encoder.
"""

import math
from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import paste_crop, touches_crop_edge
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.utils.masks import THRESHOLD, object_mask, weighted_mean
from gsanet.utils.threads import checkpoint
from gsanet.video.resize import limited_size, resize

_TILE = 0.45
"""Side of a square tile, relative to that of a square with the area of the frame. Usual frames have 8 or 9 tiles."""

_OVERLAP = 0.09
"""Minimum overlap of two tiles, in the same unit. So one of them shows all of a small person."""

_MAP_SIDE = 160
"""Long side of the maps of all detections. A frame of 16:9 then keeps the detail of its tiles."""


def detect_with_tiles(frame: FrameFeatures, kind: int) -> list[Detection]:
    """The things of a *frame*, and those of a *kind* that only its tiles show. All maps have one size."""
    size = limited_size(frame.size, _MAP_SIDE)
    whole = [thing._replace(probability=resize(thing.probability, size)) for thing in frame.things]
    small = [thing for box in tiles(frame.size) for thing in _detect_in_tile(frame, box, kind, size)]
    # A doubtful detection of the full frame may be a group, whose members the tiles show.
    settled = [thing for thing in whole if thing.kind == Kind.OTHER or thing.is_living]
    doubtful = [thing for thing in whole if thing.kind != Kind.OTHER and not thing.is_living]
    return _add_uncovered(settled, sorted(small + doubtful, key=lambda thing: -thing.score), size)


def tiles(frame_size: tuple[int, int]) -> list[CropBox]:
    """Overlapping tiles that cover a frame of this size (H,W)."""
    height, width = (side / math.sqrt(math.prod(frame_size)) for side in frame_size)
    return [CropBox(*rows, *columns) for rows in _spans(height) for columns in _spans(width)]


def _spans(length: float) -> Iterator[tuple[float, float]]:
    """Start and end of each tile along a side of the frame, from 0 to 1. *length* has the unit of the tiles."""
    share, count = min(1, _TILE / length), max(1, math.ceil((length - _OVERLAP) / (_TILE - _OVERLAP)))
    return ((start, start + share) for start in np.linspace(0, 1 - share, count).tolist())


def _detect_in_tile(frame: FrameFeatures, box: CropBox, kind: int, size: tuple[int, int]) -> Iterator[Detection]:
    """The things of a *kind* that lie wholly in one tile, with maps of the full frame of this *size* (h,w)."""
    checkpoint()
    for thing in FrameFeatures(frame.network, frame.image[box.pixels(frame.size)]).things:
        if thing.kind == kind and not touches_crop_edge(thing.probability, box):
            paste_crop(probability := np.zeros(size, np.float32), thing.probability, box)
            yield thing._replace(probability=probability)


def _add_uncovered(things: Sequence[Detection], others: Sequence[Detection], size: tuple[int, int]) -> list[Detection]:
    """The *things*, and each of the *others* that no earlier person or animal covers. All maps have this *size*."""
    kept = [*things]
    taken = np.max([np.zeros(size, np.float32), *(own.probability for own in kept if own.kind != Kind.OTHER)], axis=0)
    for thing in others:
        probability = np.minimum(thing.probability, 1 - taken)
        if object_mask(probability).any() and weighted_mean(taken, thing.probability) < THRESHOLD:
            kept.append(thing._replace(probability=probability))
            taken = np.maximum(taken, thing.probability)
    return kept
