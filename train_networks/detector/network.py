"""The detector of whole things, on the features of the frozen encoder.

A patch is a seed: it predicts a kernel, and the product of this kernel with the features of all cells is a first mask
(Wang et al., "SOLOv2", NeurIPS 2020). The mean of the patches in that mask gives a better kernel, the kind of the thing
and its scores (Zhang et al., "K-Net", NeurIPS 2021).
"""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from timm.models.vision_transformer import Block
from torch import Tensor, nn

from gsanet.segment.networks.detector import Kind

FEATURES, WIDTH, KERNEL = 768, 128, 32


class Patches(NamedTuple):
    """What the detector computes once for an image with n = h*w patches."""

    tokens: Tensor
    """(B,n,WIDTH)"""
    cells: Tensor
    """Features of the masks, (B,KERNEL,2h,2w)."""
    centers: Tensor
    """Predicted center of the thing at each cell, from -1 to 1, (B,2,2h,2w)."""
    kinds: Tensor
    """Logits of the kinds and of the background, (B,4,2h,2w)."""


class Proposals(NamedTuple):
    """Logits for S seeds."""

    first_masks: Tensor
    masks: Tensor
    """(B,S,2h,2w)"""
    kinds: Tensor
    """(B,S,3)"""
    scores: Tensor
    """(B,S), of the mask's IoU."""
    prominence: Tensor
    """(B,S)"""


class Detector(nn.Module):
    """Proposes a thing for each patch."""

    def __init__(self) -> None:
        super().__init__()
        self.project = nn.Linear(FEATURES, WIDTH)
        self.position = nn.Conv2d(2, WIDTH, 1)
        self.mix = nn.ModuleList(nn.Conv2d(WIDTH, WIDTH, 5, padding=2, groups=WIDTH) for _ in range(2))
        self.blocks = nn.ModuleList(Block(WIDTH, 2, mlp_ratio=2, qkv_bias=True) for _ in range(2))
        self.norm = nn.LayerNorm(WIDTH)
        self.enlarge = nn.Linear(WIDTH, 4 * KERNEL)
        self.smooth = nn.Conv2d(KERNEL, KERNEL, 3, padding=1)
        self.dense = nn.Conv2d(KERNEL, 2 + len(Kind) + 1, 1)
        self.first_kernel = nn.Linear(WIDTH, KERNEL + 2)
        self.update = nn.Sequential(nn.Linear(2 * WIDTH + 2, 2 * WIDTH), nn.GELU(), nn.Linear(2 * WIDTH, WIDTH))
        self.kernel = nn.Linear(WIDTH, KERNEL + 2)
        self.describe = nn.Linear(WIDTH, len(Kind) + 2)

    def forward(self, features: Tensor) -> tuple[Tensor, Tensor, Tensor, Tensor]:
        """Features (B,h,w,C) -> for each patch a map (B,n,2h,2w), logits of kinds, a score and its prominence."""
        patches = self.embed(features)
        seeds = torch.arange(patches.tokens.shape[1], device=features.device).expand(features.shape[0], -1)
        _, masks, kinds, scores, prominence = self.propose(patches, seeds)
        return masks.sigmoid(), kinds, scores.sigmoid(), prominence

    def embed(self, features: Tensor) -> Patches:
        """Runs the layers that all seeds share, on features (B,h,w,C)."""
        height, width = features.shape[1:3]
        grid = self.project(features).permute(0, 3, 1, 2)
        grid = grid + self.position(coordinates(grid))
        for mix, block in zip(self.mix, self.blocks, strict=True):
            tokens = block((grid + mix(grid)).flatten(2).transpose(1, 2))
            grid = tokens.unflatten(1, (height, width)).permute(0, 3, 1, 2)
        tokens = self.norm(tokens)
        cells = F.pixel_shuffle(self.enlarge(tokens).unflatten(1, (height, width)).permute(0, 3, 1, 2), 2)
        cells = cells + self.smooth(F.gelu(cells))
        offsets, kinds = self.dense(cells).split_with_sizes([2, len(Kind) + 1], dim=1)
        return Patches(tokens, cells, coordinates(cells) + 0.25 * offsets, kinds)

    def propose(self, patches: Patches, seeds: Tensor) -> Proposals:
        """The things at the patches with the numbers *seeds* (B,S)."""
        centers = F.avg_pool2d(patches.centers, 2).flatten(2).transpose(1, 2)
        both = torch.cat([patches.tokens, centers], dim=-1)
        own = both.gather(1, seeds[..., None].expand(-1, -1, WIDTH + 2))
        first = _masks(patches, self.first_kernel(own[..., :WIDTH]), own[..., WIDTH:])
        weights = F.avg_pool2d(first.detach().sigmoid(), 2).flatten(2)
        area = weights.sum(-1, keepdim=True) + 1e-3
        mean = weights @ both / area
        certainty = weights.square().sum(-1, keepdim=True) / area
        shape = [0.5 * (area / weights.shape[-1]).log() + 1.5, 4 * certainty - 3]
        thing = mean[..., :WIDTH] + self.update(torch.cat([own[..., :WIDTH], mean[..., :WIDTH], *shape], dim=-1))
        kinds, scores, prominence = self.describe(thing).split_with_sizes([len(Kind), 1, 1], dim=-1)
        masks = _masks(patches, self.kernel(thing), mean[..., WIDTH:])
        return Proposals(first, masks, kinds, scores[..., 0], prominence[..., 0])


def coordinates(maps: Tensor) -> Tensor:
    """Row and column of each element of *maps* (B,C,h,w), from -1 to 1, (1,2,h,w)."""
    height, width = maps.shape[2:]
    rows, columns = ((2 * torch.arange(side, device=maps.device) + 1) / side - 1 for side in (height, width))
    return torch.stack([rows[:, None].expand(-1, width), columns.expand(height, -1)])[None]


def _masks(patches: Patches, kernels: Tensor, centers: Tensor) -> Tensor:
    """Logits (B,S,2h,2w) for *kernels* (B,S,KERNEL+2). Cells that predict other *centers* (B,S,2) get less."""
    weights, bias, sharpness = kernels.split_with_sizes([KERNEL, 1, 1], dim=-1)
    cells = patches.centers.flatten(2)
    squared = centers.square().sum(-1, keepdim=True) - 2 * centers @ cells + cells.square().sum(1, keepdim=True)
    logits = (
        weights @ patches.cells.flatten(2) / KERNEL**0.5 + bias - 8 * F.softplus(sharpness) * (squared + 1e-3).sqrt()
    )
    return logits.unflatten(2, patches.cells.shape[2:]) + 3
