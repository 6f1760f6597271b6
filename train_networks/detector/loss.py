"""The loss of the detector."""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.segment.networks.detector import Kind
from train_networks.detector.network import Patches, Proposals, coordinates
from train_networks.detector.views import WholeViews
from train_networks.tracker.network import KeyframeNetworks

SEEDS = 32
"""Patches of each view that propose a thing."""

BACKGROUND_SEEDS = 0.14
"""Seeds that lie on no thing, relative to the others. They learn an empty mask and a score of 0."""

MIN_PATCHES = 0.4
"""Area of a thing that gets seeds."""

NOISE = 0.2
"""Standard deviation of the noise in the features, which have 1. The engine computes them in 8 bits."""


def detector_loss(networks: KeyframeNetworks, views: WholeViews) -> Tensor:
    """The loss of all cells, and of the proposals of some random patches."""
    features = networks.encode(views.rgb)
    patches = networks.embed(features + NOISE * torch.randn_like(features))
    background = (1 - views.masks.sum(1, keepdim=True)).clip(0)
    owners, seeds = draw_seeds(views.masks, background * views.valid, views.importance)
    return _cell_loss(patches, views, background) + _proposal_loss(
        networks.detector.propose(patches, seeds), views, owners
    )


def _cell_loss(patches: Patches, views: WholeViews, background: Tensor) -> Tensor:
    """Of the kind at each cell, and of the center of its thing."""
    masks, valid = views.masks, views.valid
    by_kind = torch.einsum("bkc,bkhw->bchw", F.one_hot(views.kinds, len(Kind)).float(), masks)
    entropy = F.cross_entropy(patches.kinds, torch.cat([by_kind, background], 1), reduction="none")
    areas = masks.sum((2, 3)) + 1e-6
    centers = torch.einsum("bkhw,chw->bkc", masks, coordinates(masks)[0]) / areas[..., None]
    errors = (patches.centers[:, None] - centers[..., None, None]).abs().sum(2)
    return (entropy * valid[:, 0]).mean() + 2 * _mean(errors, masks)


def _proposal_loss(proposals: Proposals, views: WholeViews, owners: Tensor) -> Tensor:
    """Of the masks, scores, kinds and prominence of *proposals*, which start on the things *owners* (B,S)."""
    rows, valid = torch.arange(len(owners), device=owners.device)[:, None], views.valid
    truth, on_thing = views.masks[rows, owners], (owners < views.masks.shape[1] - 1).float()
    loss = _mask_loss(proposals.first_masks, truth, valid) + _mask_loss(proposals.masks, truth, valid)
    found, true = (proposals.masks > 0) * valid, (truth > 0.5).float()
    iou = (found * true).sum((2, 3)) / torch.maximum(found, true).sum((2, 3)).clip(1)
    loss = loss + F.binary_cross_entropy_with_logits(proposals.scores, iou)
    kinds = F.cross_entropy(proposals.kinds.transpose(1, 2), views.kinds[rows, owners], reduction="none")
    target = views.prominent[rows, owners]
    prominence = F.binary_cross_entropy_with_logits(proposals.prominence, target.nan_to_num(), reduction="none")
    return loss + 0.5 * _mean(kinds, on_thing) + 0.5 * _mean(prominence, target.isfinite().float())


def _mask_loss(logits: Tensor, truth: Tensor, valid: Tensor) -> Tensor:
    entropy = (F.binary_cross_entropy_with_logits(logits, truth, reduction="none") * valid).mean((2, 3))
    probability = logits.sigmoid() * valid
    dice = 1 - (2 * (probability * truth).sum((2, 3)) + 1) / ((probability**2 + truth**2).sum((2, 3)) + 1)
    return (3 * entropy + dice).mean()


def draw_seeds(masks: Tensor, background: Tensor, importance: Tensor) -> tuple[Tensor, Tensor]:
    """Numbers (B,S) of things, and of a patch on each. Large and important things get more seeds."""
    shares = F.avg_pool2d(torch.cat([masks[:, :-1], background], 1), 2).flatten(2)
    weights = (shares.sum(2) - MIN_PATCHES).relu().sqrt() * importance
    weights[:, -1] = BACKGROUND_SEEDS * weights[:, :-1].sum(1) + 1e-6
    owners = torch.multinomial(weights, SEEDS, replacement=True)
    rows = torch.arange(len(masks), device=masks.device)[:, None]
    return owners, draw_patches(shares[rows, owners].flatten(0, 1), 1).view_as(owners)


def draw_patches(shares: Tensor, count: int) -> Tensor:
    """Numbers (B,count) of random patches that lie well inside a thing. It covers these *shares* (B,n) of them."""
    return torch.multinomial(shares**4 + 1e-12, count, replacement=True)


def _mean(values: Tensor, weights: Tensor) -> Tensor:
    return (values * weights).sum() / weights.sum().clip(1)
