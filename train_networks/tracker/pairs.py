"""A sample of the tracker has two views, as in a clip: the first with a prompt, the second with a memory of it."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor

from gsanet.model.refiner_task import Task
from train_networks.clips.layers import Size
from train_networks.clips.library import pick
from train_networks.colors import brighten_shadows, recolor
from train_networks.maps import chance, per_map
from train_networks.ring import Clips, Indices
from train_networks.tracker.canvas import PairLabels
from train_networks.tracker.crops import Boxes, Crops, extents_of, group_by_aspect, log_aspects, mask_of, nearest_size
from train_networks.tracker.targets import IdSets, Target

LARGE = ((252, 532), (308, 448), (364, 364), (448, 308), (532, 252))
SMALL = ((196, 392), (280, 280), (392, 196))
"""Sizes of the views. The presets of the engine have about as many pixels."""

SMALL_SHARE = 0.3
"""Of the batches."""

HIDDEN = 1 / 14
"""Share of the pairs whose second view is of another clip. The object of the memory is hidden there."""

_TIGHT, _WHOLE = 0.65, 0.12
"""Shares of the crops with the usual margin of the engine, and of those that search most of the frame."""

_MIN_CROP = 0.25
"""Side of a crop relative to that of the frame."""

_TURNED, _MIRRORED_LATER, _SAME_COLORS = 0.35, 0.35, 0.5
"""Shares of the views that are turned, of the pairs with one mirrored view, and of those with one change of colors.

Real objects change more than bent photographs."""


class PairPlan(NamedTuple):
    """B pairs before they are cropped."""

    clips: Clips[PairLabels]
    targets: Sequence[Target]
    frames: Indices
    """The frame of the first and of the second views, (2,B)."""
    boxes: Boxes
    """(2,B,2)"""
    size: Size


class Views(NamedTuple):
    """The first views of B pairs, and then the second ones. Maps are (2B,1,H/2,W/2), and flags (2B,1,1,1)."""

    rgb: Tensor
    """(2B,3,H,W)"""
    ids: Tensor
    masks: IdSets[Tensor]
    """The mask of the members is soft."""
    task: Tensor
    """(2B,)"""
    is_prominent: Tensor
    is_later: Tensor
    is_hidden: Tensor
    """The masks of such a view show another object than the memory."""


def plan_pairs(rng: Generator, clips: Clips[PairLabels], count: int, *, augment: bool) -> list[PairPlan]:
    """Chooses a target and two crops in each of the *clips*, and sorts them into so many batches."""
    targets = [pick(rng, labels.targets) for labels in clips.labels]
    first = rng.integers(2, size=len(clips))
    frames = np.stack([first, 1 - first])
    boxes, extents = _draw_boxes(rng, targets, frames, clips), extents_of(clips)
    aspects = log_aspects(boxes.sides).mean(0) + rng.normal(0, 0.12, len(clips))
    plans = []
    for group in group_by_aspect(rng, aspects, count):
        size = nearest_size(SMALL if augment and rng.random() < SMALL_SHARE else LARGE, aspects[group])
        own = Boxes(boxes.centers[:, group], boxes.sides[:, group]).fit(extents[group], size)
        plans.append(PairPlan(clips.select(group), [targets[index] for index in group], frames[:, group], own, size))
    return plans


def _draw_boxes(rng: Generator, targets: Sequence[Target], frames: Indices, clips: Clips[PairLabels]) -> Boxes:
    """Boxes (2,N,2) around the *targets*. A user clicks in a wider view."""
    corners = np.stack([target.boxes for target in targets])[np.arange(len(targets)), frames]
    kind = rng.random(frames.shape)
    kind[0] += [0.3 * (target.task == Task.CLICKS) for target in targets]
    tight, wide = rng.uniform(1.08, 1.35, frames.shape), rng.uniform(1.35, 1.9, frames.shape)
    margins, extents = np.select([kind < _TIGHT, kind < 1 - _WHOLE], [tight, wide], 4), extents_of(clips)
    sides = ((corners[..., 2:] - corners[..., :2]) * margins[..., None]).clip(_MIN_CROP * extents, extents)
    return Boxes((corners[..., 2:] + corners[..., :2]) / 2 + rng.normal(0, 0.03, sides.shape) * sides, sides)


def crop_pairs(rng: Generator, plan: PairPlan, *, augment: bool) -> Views:
    """The views of a *plan*. With *augment*, they are mirrored, turned and recolored, and some objects are hidden."""
    count = len(plan.clips)
    own, others = np.arange(count), np.roll(np.arange(count), 1)
    is_hidden = (rng.random(count) < HIDDEN) & (plan.clips.places != plan.clips.places[others]) & augment
    sides, rows = np.repeat([0, 1], count), np.concatenate([own, np.where(is_hidden, others, own)])
    flips = rng.random(count) < 0.5
    flips = np.concatenate([flips, flips ^ (rng.random(count) < _MIRRORED_LATER)]) & augment
    angles = rng.normal(0, 0.12, 2 * count) * (rng.random(2 * count) < _TURNED) * augment
    clips, targets = plan.clips.select(rows), [plan.targets[row] for row in rows.tolist()]
    boxes = Boxes(plan.boxes.centers[sides, rows], plan.boxes.sides[sides, rows])
    crops = Crops(clips, plan.frames[sides, rows], boxes, plan.size, flips, angles)
    rgb, ids = crops.rgb(), crops.ids(stride=2)
    if augment:
        rgb = recolor(rgb, alike=chance(rgb[:count], _SAME_COLORS))
    members, *other_sets = clips.put([target.sets for target in targets], torch.int32).T.contiguous()
    return Views(
        rgb=brighten_shadows(rgb),
        ids=ids,
        masks=IdSets(crops.soft_mask(members), *(mask_of(bits, ids) for bits in other_sets)),
        task=clips.put([target.task for target in targets], torch.int64),
        is_prominent=per_map(clips.put([target.is_prominent for target in targets], torch.bool)),
        is_later=per_map(clips.put(sides, torch.bool)),
        is_hidden=per_map(clips.put(sides & is_hidden[np.tile(own, 2)], torch.bool)),
    )
