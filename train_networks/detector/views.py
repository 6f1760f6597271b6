"""Whole frames with their things, as the detector gets them."""

from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from numpy.random import Generator
from torch import Tensor

from gsanet.model.mask_refiner import PATCH
from gsanet.segment.networks.detector import Kind
from train_networks.clips.layers import Size
from train_networks.colors import brighten_shadows, recolor
from train_networks.labels.photographs import Instance
from train_networks.ring import Clips
from train_networks.tracker.canvas import DETECTED, NO_LABEL, THINGS, PairLabels
from train_networks.tracker.crops import Boxes, Crops, extents_of, group_by_aspect, log_aspects, nearest_size

SIZES = ((196, 364), (224, 336), (280, 280), (336, 224), (364, 196))
"""The engine gives the detector about as many pixels."""

CELL = PATCH // 2
"""Side of a cell of the masks, in pixels."""

ZOOMED, MIN_PROMINENT_SIDE = 0.3, 0.75
"""Share of the views that show a part of their frame. A part with a shorter side may be about another thing."""

HELD_IMPORTANCE = 2.0
"""Held things are small, but a cut-out without them has a hole."""


class WholePlan(NamedTuple):
    """Views before they are cropped."""

    clips: Clips[PairLabels]
    size: Size


class WholeViews(NamedTuple):
    """B views with h*w patches, padded to K things. The last thing is always empty: it stands for the background."""

    rgb: Tensor
    """(B,3,H,W)"""
    masks: Tensor
    """(B,K,2h,2w), from 0 to 1."""
    valid: Tensor
    """Share of each cell that is labelled, (B,1,2h,2w)."""
    kinds: Tensor
    """(B,K)"""
    prominent: Tensor
    """(B,K): 1, 0, or NaN if it is unknown."""
    importance: Tensor
    """(B,K): factor of a thing's share of the seeds."""


def plan_whole_views(rng: Generator, clips: Clips[PairLabels], count: int) -> list[WholePlan]:
    """Sorts the *clips* into so many batches."""
    aspects = log_aspects(extents_of(clips)) + rng.normal(0, 0.1, len(clips))
    groups = group_by_aspect(rng, aspects, count)
    return [WholePlan(clips.select(group), nearest_size(SIZES, aspects[group])) for group in groups]


def crop_whole_views(rng: Generator, plan: WholePlan, *, augment: bool) -> WholeViews:
    """One frame of each clip of a *plan*. With *augment*, they are mirrored and recolored, and some are enlarged."""
    clips, count, extents = plan.clips, len(plan.clips), extents_of(plan.clips)
    zoom = np.where((rng.random((count, 1)) < ZOOMED) & augment, rng.uniform(0.5, 1, (count, 1)), 1)
    boxes = Boxes(extents * rng.uniform(0.3, 0.7, (count, 2)), zoom * extents).fit(extents, plan.size)
    flips = (rng.random(count) < 0.5) & augment
    crops = Crops(clips, rng.integers(2, size=count), boxes, plan.size, flips, np.zeros(count))
    ids, nothing = crops.ids(stride=1), Instance(Kind.OTHER)
    masks = ids == clips.put([*DETECTED, -1], torch.int32).view(1, -1, 1, 1)
    is_valid = (ids < DETECTED.stop) | ((ids >= THINGS.stop) & (ids != NO_LABEL))
    things = [[*(labels.things.get(id, nothing) for id in DETECTED), nothing] for labels in clips.labels]
    prominent = np.where(zoom < MIN_PROMINENT_SIDE, np.nan, [[thing.prominent for thing in row] for row in things])
    return WholeViews(
        rgb=brighten_shadows(recolor(crops.rgb()) if augment else crops.rgb()),
        masks=F.avg_pool2d(masks.float(), CELL),
        valid=F.avg_pool2d(is_valid.float(), CELL),
        kinds=clips.put([[thing.kind for thing in row] for row in things], torch.int64),
        prominent=clips.put(prominent),
        importance=clips.put([[HELD_IMPORTANCE if thing.owner else 1 for thing in row] for row in things]),
    )
