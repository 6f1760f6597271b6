"""Turns stored views into samples. Each use of a view has other errors in its evidence."""

from typing import NamedTuple

import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor

from bundled_weights.subjects.views import View
from gsanet.data.mask_errors import add_mask_errors
from gsanet.data.prompts import less_certain
from gsanet.segment.motion.evidence_maps import NO_EVIDENCE, EvidenceMaps, motion_maps, same_colors
from gsanet.utils.masks import CERTAIN, distance_to, iou_at_least, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize

REAL_ERRORS = 0.55
"""Share of the views with the first network's map. The others have the true mask with random errors."""

NO_SUBJECTS, ONLY_SUBJECTS = 0.15, 0.05
"""Shares of the views in which no thing is chosen, and in which nothing else counts (``--object people``)."""

NO_MOTION, WITH_BACKGROUND = 0.1, 0.6
"""Shares of the views without a neighboring key frame, and with evidence of the background."""

BODY_ALONE = 0.4
"""Share of the views whose map of subjects lacks the belongings. The head knows pasted things better than real ones."""

MOSTLY_LOST = 0.1
"""Share of the second views in which little of the subject is found. The memory shows the rest."""

BETWEEN = 0.1
"""Share of the second views that are no key frames. They have no evidence."""

OWN_MEMORY = 0.65
"""Share of the memories with the network's own mask, as in clips. The others have the true one or a wrong one."""

BELONGING_WEIGHT = 2.0
"""Further weight of belongings in the loss. They are small, but a hole in them spoils a cut-out."""


class Batch(NamedTuple):
    """B pairs of views. The first view is the memory of the second one."""

    rgb: Tensor
    """uint8 (B,2,H,W,3)"""
    mask: Tensor
    """(B,2,H,W): the soft mask."""
    features: Tensor
    """(B,2,n,2C)"""
    evidence: Tensor
    """(B,2,5,H,W)"""
    truth: Tensor
    """(B,2,1,H/2,W/2)"""
    weights: Tensor
    """Of the pixels in the loss, likewise."""
    remembered: Tensor
    """(B,1,H,W): the mask in the memory. NaN stands for the network's own."""


def make_sample(rng: Generator, first: View, second: View, *, is_hidden: bool = False) -> Batch:
    """A batch of one pair. If the subject *is_hidden*, the *second* view shows something else."""
    size, rows = first.mask.shape[:2], []
    for view in (first, second):
        is_empty = is_hidden and view is second
        evidence = draw_evidence(rng, view, has_subjects=not is_empty and rng.random() > NO_SUBJECTS)
        if view is second and rng.random() < MOSTLY_LOST:
            kept = resize(rng.uniform(-2, 2, (4, 4)).astype(np.float32), evidence.found.shape[:2]).clip(0, 1)
            evidence = evidence._replace(
                found=kept * evidence.found, subjects=np.zeros_like(kept), background=np.zeros_like(kept)
            )
        mask = np.maximum(evidence.found, evidence.subjects)
        if view is second:
            if rng.random() < BETWEEN:
                evidence, mask = NO_EVIDENCE, _wrong_map(rng, view, mask.shape[:2])
            mask = less_certain(mask)
        weights = (1 + BELONGING_WEIGHT * view.belongings) * ~view.ignored
        targets = (_resized(own, (size[0] // 2, size[1] // 2))[None] for own in (view.mask & (not is_empty), weights))
        maps = np.stack([resize(own, size) for own in evidence])
        rows.append((brighten_shadows(view.rgb), resize(mask, size), view.features, maps, *targets))
    remembered = np.full(size, np.nan, np.float32)
    if rng.random() > OWN_MEMORY:
        remembered[:] = first.mask if rng.random() < 0.7 else object_mask(_wrong_map(rng, first, size))
    arrays = (*map(np.stack, zip(*rows, strict=True)), remembered[None])
    return Batch._make(torch.from_numpy(array)[None] for array in arrays)


def draw_evidence(rng: Generator, view: View, *, has_subjects: bool) -> EvidenceMaps:
    """The evidence of a view, as :mod:`gsanet.segment.engine.subjects` gives it. A small subject has coarse maps."""
    image = limit_size(view.rgb, int(rng.integers(96, 200)))
    size = image.shape[:2]
    predicted, neighbor = resize(view.found, size), resize(view.neighbor, size)
    subjects = view.subjects
    if rng.random() < BODY_ALONE:
        subjects = subjects * _resized(~view.belongings, subjects.shape[:2])
    subjects = resize(limit_size(subjects, int(rng.integers(14, 50))), size) * np.float32(has_subjects)
    shows_subject = iou_at_least(object_mask(np.maximum(predicted, subjects)), _resized(view.mask, size) > 0.5, 0.4)
    found = predicted if shows_subject and rng.random() < REAL_ERRORS else _wrong_map(rng, view, size)
    background = changed = moved = np.zeros(size, np.float32)
    if subjects.any() and rng.random() < ONLY_SUBJECTS:
        found = subjects
    elif subjects.any() and rng.random() < WITH_BACKGROUND:
        background = _background(rng, image, neighbor, np.maximum(predicted, subjects > CERTAIN))
    if rng.random() > NO_MOTION:
        changed, moved = motion_maps(image, neighbor)
    return EvidenceMaps(found * (1 - background), subjects * (1 - background), background, changed, moved)


def _background(rng: Generator, image: ImageArray, neighbor: ImageArray, foreground: ProbMap) -> ProbMap:
    """The evidence of background. If the subject was elsewhere, some of its pixels match the room by chance."""
    background = same_colors(image, neighbor) * (1 - foreground)
    if rng.random() < 0.4:
        shift = int(rng.integers(image.shape[1]))
        by_chance = same_colors(image, np.roll(neighbor, shift, 1)) * (1 - np.roll(foreground, shift, 1))
        return np.maximum(background, by_chance)
    return background


def _wrong_map(rng: Generator, view: View, size: tuple[int, int]) -> ProbMap:
    """The true mask with random errors. It may lack the belongings, and include things beside the subject."""
    soft = view.mask.astype(np.float32)
    if rng.random() < 0.3:
        soft[view.belongings] = max(0, rng.uniform(-0.3, 0.6))
    if rng.random() < 0.5:
        soft[view.confusable] = min(1, rng.uniform(0.5, 1.3))
    if rng.random() < 0.15:  # the flow fills gaps, such as that between chin and arm
        width = np.sqrt(view.mask.sum()) * rng.uniform(0.1, 0.5)
        soft[(distance_to(distance_to(view.mask) > width) > width) & ~view.mask] = min(1, rng.uniform(0.6, 1.3))
    return add_mask_errors(rng, resize(view.rgb, size), resize(soft, size))


def _resized(values: Mask | ProbMap, size: tuple[int, int]) -> ProbMap:
    return resize(values.astype(np.float32), size)
