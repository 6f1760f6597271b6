"""Scores the decoder and the detector on fixed pairs of real frames. All scores are in percent, except ``deep``.

- ``first`` and ``later``: the IoU without and with a memory.
- ``edge``: the IoU along the outline.
- ``deep``: the wrong pixels away from the outline, per mille of the object.
- ``detector``: the IoU of the proposals on the object, together.
"""

from collections import defaultdict
from collections.abc import Sequence

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.refiner_task import Task
from gsanet.segment.networks.detector import Kind
from train_networks.detector.loss import draw_patches
from train_networks.detector.views import WholeViews, crop_whole_views, plan_whole_views
from train_networks.held_out import Frames
from train_networks.labels.photographs import Instance
from train_networks.maps import area, iou, outline_band
from train_networks.ring import Clips, Rendered
from train_networks.tracker.canvas import PairLabels, fit_canvas, on_canvas
from train_networks.tracker.loss import segment_pairs
from train_networks.tracker.network import KeyframeNetworks
from train_networks.tracker.pairs import Views, crop_pairs, plan_pairs
from train_networks.tracker.targets import Targets

_BATCH = 8
"""It is the same on all devices, because it decides the sizes of the crops."""

_CLICKED = 4
"""One of so many pairs has the task CLICKS. The others are subjects."""

_SEEDS = 12
"""Proposals of the detector on the object."""

_MAX_DEEP = 0.1
"""Limit of the wrong pixels of one view, relative to its object. One lost object would outweigh all other views."""


def stack_pairs(pairs: Sequence[Frames], device: torch.device) -> Clips[PairLabels]:
    """Moves a validation set to a *device*."""
    tasks = (Task.SUBJECT if number % _CLICKED else Task.CLICKS for number in range(len(pairs)))
    return Clips.stack(map(_with_task, pairs, tasks, strict=True), device)


def _with_task(pair: Frames, task: Task) -> Rendered[PairLabels]:
    frames, things = [*map(fit_canvas, pair)], {1: Instance(Kind.PERSON, prominent=1)}
    ids = [frame.ids for frame in frames]
    target = Targets(ids, things).of(np.random.default_rng(0), task, [1])
    return on_canvas([frame.rgb for frame in frames], ids, PairLabels(ids[0].shape[:2], things, [target], True))


def score_pairs(networks: KeyframeNetworks, pairs: Clips[PairLabels], count: int) -> dict[str, float]:
    """The means of *count* samples. They go through the *pairs* in turn, each time with other crops and prompts."""
    rng, batches = np.random.default_rng(0), -(-count // _BATCH)
    clips = pairs.select(np.arange(count) % len(pairs))
    scores: defaultdict[str, list[Tensor]] = defaultdict(list)
    for plan in plan_pairs(rng, clips, batches, augment=False):
        for name, values in _score_decoder(networks, crop_pairs(rng, plan, augment=False)).items():
            scores[name].append(values)
    for whole in plan_whole_views(rng, clips, batches):
        scores["detector"].append(_score_detector(networks, crop_whole_views(rng, whole, augment=False)))
    return {name: float(torch.cat(values).mean()) for name, values in scores.items()}


def _score_decoder(networks: KeyframeNetworks, views: Views) -> dict[str, Tensor]:
    mask, truth = (segment_pairs(networks, views).mask > 0).float(), (views.masks.members > 0.5).float()
    (first, later), band = iou(mask, truth).chunk(2), outline_band(truth)
    deep = (area((mask - truth).abs() * (1 - band)) / (area(truth) + 1)).clamp(max=_MAX_DEEP)
    return {
        "first": 100 * first,
        "later": 100 * later,
        "edge": 100 * iou(mask * band, truth * band),
        "deep": 1000 * deep,
    }


def _score_detector(networks: KeyframeNetworks, views: WholeViews) -> Tensor:
    truth = views.masks[:, :1]
    seeds = draw_patches(F.avg_pool2d(truth, 2).flatten(1), _SEEDS)
    proposals = networks.detector.propose(networks.embed(networks.encode(views.rgb)), seeds)
    found = proposals.masks.sigmoid() * (proposals.scores > 0)[..., None, None]
    return 100 * iou(found.amax(1, keepdim=True), truth)
