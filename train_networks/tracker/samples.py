"""A sample of the decoder has two key frames, as in a clip: the first with a prompt, the second with a memory of it."""

from typing import NamedTuple

import cv2
import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor

from gsanet.data.prompts import draw_clicks
from gsanet.model.refiner_task import Task
from gsanet.segment.networks.detector import Kind
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize
from train_networks.clips.library import pick
from train_networks.labels.photographs import Instance
from train_networks.mask_errors import add_mask_errors
from train_networks.precision import lower_precision
from train_networks.tracker.prompts import (
    Prompt,
    Proposals,
    Target,
    choose_target,
    first_prompt,
    later_prompt,
    show_object,
)
from train_networks.tracker.segments import Segments
from train_networks.views import StoredViews, View

OWN_MEMORY = 0.6
"""Share of the memories with the network's own mask, as in clips. The others have the true one or a wrong one."""

SECOND_PASS = 0.35
"""Share of the samples with clicks or a box in which the network corrects its own mask."""

BELONGING_WEIGHT = 3.0
"""Of belongings in the loss. They are small, but a hole in them spoils a cut-out.

The other things around a subject have the same weight. Otherwise, the loss would favor taking them, too.
"""

ROUGH_OUTLINE_WEIGHT = 0.3
"""Of the pixels beside an outline that may be off by some pixels."""


class Batch(NamedTuple):
    """B pairs of views."""

    image: Tensor
    """uint8 (B,2,4,H,W): RGB and the soft mask."""
    features: Tensor
    """(B,2,n,2C)"""
    detected: Tensor
    """The detector's map of a subject, (B,2,1,H/2,W/2)."""
    task: Tensor
    """(B,2)"""
    truth: Tensor
    """(B,2,1,H/2,W/2)"""
    weights: Tensor
    """Of the pixels in the loss, likewise."""
    clicks: Tensor
    """In the first view, int8 (B,1,H,W)."""
    remembered: Tensor
    """(B,1,H,W): the mask of the first view in the memory."""
    has_own_memory: Tensor
    """(B,): whether the network's own mask replaces it."""
    has_second_pass: Tensor
    """(B,)"""


def make_sample(
    rng: Generator, task: Task, clip: tuple[StoredViews, Proposals], other: tuple[StoredViews, Proposals]
) -> Batch:
    """A batch of one pair. The second view is of the *other* clip. Unless that is the same, the object is hidden."""
    (stored, proposals), start = clip, int(rng.integers(2))
    first, second, things = stored.view(start), other[0].view(1 - start), stored.things
    target = choose_target(rng, task, things, first, int(stored.focus))
    prompt = first_prompt(rng, first, proposals[start], target)
    is_hidden = other is not clip
    shown = choose_target(rng, task, other[0].things, second, int(other[0].focus)) if is_hidden else target
    prompts = (prompt, later_prompt(rng, second, other[1][1 - start], shown, is_hidden=is_hidden))
    return _to_batch(rng, (first, second), prompts, things, target, is_hidden=is_hidden)


def make_segment_sample(rng: Generator, clip: tuple[StoredViews, Proposals], segments: Segments) -> Batch:
    """Like :func:`make_sample`, for a user who shows one of the *segments*. Its view is also the second one."""
    stored, proposals = clip
    view, id = stored.view(0), len(stored.things) + 1
    view = view._replace(ids=np.where(pick(rng, [*segments.masks]), np.uint8(id), view.ids))
    target = Target(Task.CLICKS, [id], [id], is_prominent=False)
    prompts = (show_object(rng, view, target), later_prompt(rng, view, proposals.first, target))
    return _to_batch(rng, (view, view), prompts, {id: Instance(Kind.OTHER)}, target, is_hidden=False)


def _to_batch(
    rng: Generator,
    views: tuple[View, View],
    prompts: tuple[Prompt, Prompt],
    things: dict[int, Instance],
    target: Target,
    *,
    is_hidden: bool,
) -> Batch:
    """A batch of two *views* with their *prompts*. Only the first may have clicks."""
    first, second = views
    if is_hidden:  # the IDs of the other clip mean other things
        second = second._replace(ids=np.zeros_like(second.ids))
    truths = (np.isin(first.ids, target.ids), np.isin(second.ids, target.ids))
    belongings = [id for id in target.ids if things[id].owner in target.ids]
    others = [id for id in things if id not in target.ids] if target.task == Task.SUBJECT else []
    is_exact = all(things[id].is_exact for id in target.ids)
    rows = []
    for view, prompt, truth in zip((first, second), prompts, truths, strict=True):
        weights = np.where(np.isin(view.ids, belongings + others), BELONGING_WEIGHT, 1)
        if not is_exact:
            weights = np.where(_near_outline(truth), ROUGH_OUTLINE_WEIGHT, weights)
        mask = np.rint(255 * draw_clicks(prompt.mask, prompt.clicks)).astype(np.uint8)
        image = np.dstack([view.rgb, mask]).transpose(2, 0, 1)
        rows.append((image, *map(_halved, (prompt.detected, truth, weights))))
    image, detected, truth, weights = map(np.stack, zip(*rows, strict=True))
    features = torch.stack([lower_precision(torch.from_numpy(view.features)).flatten(0, 1) for view in views])
    tasks = np.array([target.task, Task.OBJECT if target.task == Task.CLICKS else target.task])
    remembered = truths[0] if rng.random() < 0.7 else object_mask(add_mask_errors(rng, first.rgb, truths[0]))
    flags = (rng.random() < OWN_MEMORY, target.task == Task.CLICKS and rng.random() < SECOND_PASS)
    of_first = (prompts[0].clicks[None], remembered[None].astype(np.float32))
    arrays = (image, features, detected, tasks, truth, weights, *of_first, *flags)
    return Batch._make(torch.as_tensor(array)[None] for array in arrays)


def _near_outline(mask: Mask) -> Mask:
    return cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_GRADIENT, np.ones((5, 5), np.uint8)) > 0


def _halved(values: np.ndarray) -> ProbMap:
    """(H,W) -> (1,H/2,W/2)"""
    return resize(values.astype(np.float32), (values.shape[0] // 2, values.shape[1] // 2))[None]
