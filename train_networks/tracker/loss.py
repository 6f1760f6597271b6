"""The loss of the decoder."""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.mask_refiner import PATCH, Memory, RefinerOutput, last_block, patch_masks
from gsanet.training.losses import mask_loss, outline_importance, score_loss
from train_networks.maps import chance, iou, resized, uniform
from train_networks.tracker.network import KeyframeNetworks
from train_networks.tracker.pairs import Views
from train_networks.tracker.prompts import draw_prompts

NOISE = 0.25
"""Highest standard deviation of the noise in the features, which have 1. The engine computes them in 8 bits."""

OWN_MEMORY, REMEMBERED_IOU = 0.6, 0.6
"""Share of the memories with the decoder's own mask, if it has this IoU. The engine remembers only good masks, too."""

TRUE_MEMORY = 0.7
"""Share of the true masks in the other memories. The rest has imitated errors."""

HEAVY, OUTLINE = 1.5, 5.0
"""Added weights of pixels. Belongings are small, but a hole in them spoils a cut-out.

The other things around a subject have the same weight. Otherwise, the loss would favor taking them, too."""


def segment_pairs(networks: KeyframeNetworks, views: Views, noise: float = 0) -> RefinerOutput:
    """Segments the first views from random prompts, and the second ones also with the memory of the first."""
    features, count = networks.encode(views.rgb), len(views.rgb) // 2
    prompts, imitated = draw_prompts(networks, views, features)
    features = features + torch.randn_like(features[:1]) * uniform(features, 0, noise)
    inputs = (views.rgb, features, prompts.mask, prompts.detected, prompts.task)
    first = networks.segment(*(own[:count] for own in inputs), clicks=prompts.clicks[:count])
    own, truth = first.mask.detach().sigmoid(), views.masks.members[:count]
    other = torch.where(chance(own, TRUE_MEMORY), truth, (imitated[:count] > 0.5).float())
    remembered = torch.where(chance(own, OWN_MEMORY) & (iou(own, truth) > REMEMBERED_IOU), own, other)
    memory = Memory(last_block(features[:count]).flatten(1, 2), patch_masks(resized(remembered, views.rgb.shape[2:])))
    second = networks.segment(*(own[count:] for own in inputs), memory=memory)
    return RefinerOutput._make(torch.cat(both) for both in zip(first, second, strict=True))


def tracker_loss(networks: KeyframeNetworks, views: Views) -> Tensor:
    """The loss of the masks, of the coarse masks of the patches, and of the scores."""
    output, is_shown = segment_pairs(networks, views, NOISE), ~views.is_hidden
    truth, weights = views.masks.members * is_shown, 1 + HEAVY * views.masks.heavy * is_shown
    mask = mask_loss(output.mask, truth, weights * outline_importance(truth, OUTLINE))
    patches = mask_loss(output.patches, F.avg_pool2d(truth, PATCH // 2))
    return mask + patches / 2 + score_loss(output.scores, output.mask > 0, truth > 0.5) / 4
