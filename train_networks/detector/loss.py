"""The loss of the detector."""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.segment.networks.detector import Kind
from train_networks.detector.network import FEATURES, Detector, Patches, coordinates
from train_networks.precision import lower_precision, mixed_precision

SEEDS = 20
"""Patches of each view that propose a thing."""

BACKGROUND_SEEDS = 0.12
"""Share of the seeds that lie on no thing. They learn an empty mask and a score of 0."""

NOISE = 0.3
"""Standard deviation of the noise in the features, which have 1. The same views come again in each epoch."""


class Batch(NamedTuple):
    """B views of the same size, padded to K things. The last thing is always empty: it stands for the background."""

    features: Tensor
    """(B,h,w,2C)"""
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


def loss_of(detector: Detector, batch: Batch) -> Tensor:
    """The loss of a batch."""
    features, masks, valid, kinds, prominent, importance = batch
    for shape in ((len(features), 1, 1, FEATURES), features.shape[1:]):  # noise of each view, and of each patch
        features = features + lower_precision(NOISE / 2**0.5 * torch.randn(shape))
    with mixed_precision():
        patches = Patches(*(tensor.float() for tensor in detector.embed(features)))
    background = (1 - masks.sum(1, keepdim=True)).clip(0)
    by_kind = torch.einsum("bkc,bkhw->bchw", F.one_hot(kinds, len(Kind)).float(), masks)
    loss = (F.cross_entropy(patches.kinds, torch.cat([by_kind, background], 1), reduction="none") * valid[:, 0]).mean()

    areas = masks.sum((2, 3)) + 1e-6
    centers = torch.einsum("bkhw,chw->bkc", masks, coordinates(*masks.shape[2:])[0]) / areas[..., None]
    errors = (patches.centers[:, None] - centers[..., None, None]).abs().sum(2)
    loss += 2 * (errors * masks).sum() / masks.sum().clip(1)

    owners, seeds = draw_seeds(masks, background * valid, importance)
    proposals = detector.propose(patches, seeds)
    rows, on_thing = torch.arange(len(features))[:, None], (owners < masks.shape[1] - 1).float()
    truth = masks[rows, owners]
    for logits in (proposals.first_masks, proposals.masks):
        entropy = (F.binary_cross_entropy_with_logits(logits, truth, reduction="none") * valid).mean((2, 3))
        probability = logits.sigmoid() * valid
        dice = 1 - (2 * (probability * truth).sum((2, 3)) + 1) / ((probability**2 + truth**2).sum((2, 3)) + 1)
        loss += (3 * entropy + dice).mean()
    found, true = (proposals.masks > 0) * valid, (truth > 0.5).float()
    iou = (found * true).sum((2, 3)) / torch.maximum(found, true).sum((2, 3)).clip(1)
    loss += F.binary_cross_entropy_with_logits(proposals.scores, iou)
    loss += 0.5 * _mean(
        F.cross_entropy(proposals.kinds.transpose(1, 2), kinds[rows, owners], reduction="none"), on_thing
    )
    target = prominent[rows, owners]
    entropy = F.binary_cross_entropy_with_logits(proposals.prominence, target.nan_to_num(), reduction="none")
    return loss + 0.5 * _mean(entropy, target.isfinite().float())


def draw_seeds(masks: Tensor, background: Tensor, importance: Tensor) -> tuple[Tensor, Tensor]:
    """Numbers (B,S) of things, and of a patch on each. Large and important things get more seeds."""
    shares = F.avg_pool2d(torch.cat([masks[:, :-1], background], 1), 2).flatten(2)
    weights = shares.sum(2).sqrt() * importance
    weights[:, -1] = BACKGROUND_SEEDS * weights[:, :-1].sum(1) + 1e-6
    owners = torch.multinomial(weights, SEEDS, replacement=True)
    inside = shares[torch.arange(len(masks))[:, None], owners] ** 4 + 1e-12
    return owners, torch.multinomial(inside.flatten(0, 1), 1).view_as(owners)


def _mean(values: Tensor, weights: Tensor) -> Tensor:
    return (values * weights).sum() / weights.sum().clip(1)
