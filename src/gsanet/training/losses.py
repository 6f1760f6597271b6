"""Training loss (docs/method.md, section 8): soft IoU plus binary cross-entropy, weighted by each pixel's error."""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.network import GSANetOutput, resize_logits


def mask_loss(logits: Tensor, target: Tensor, importance: Tensor | None = None) -> Tensor:
    """Compute IoU loss + weighted BCE of one map.

    Both terms use p = sigmoid(logits). The IoU loss is 1 - sum min(p,g) / sum max(p,g) per image. The weight of each
    pixel in the BCE is w = sigmoid(|p - g|), without gradient.

    Args:
        logits: (B,1,H,W), before the sigmoid. Saturated values are allowed.
        target: (B,1,H,W) in [0, 1].
        importance: (B,1,H,W), weight of each pixel in both terms; None: equal weights.

    Returns:
        Scalar, averaged over the batch. A perfect prediction gives 0, also for an empty mask.
    """
    p = logits.sigmoid()
    pixel_weight = torch.ones_like(p) if importance is None else importance
    intersection = (torch.minimum(p, target) * pixel_weight).sum((1, 2, 3))
    union = (torch.maximum(p, target) * pixel_weight).sum((1, 2, 3))
    # Smoothing by one pixel: the correct prediction of an empty mask has no loss.
    iou = 1 - (intersection + 1) / (union + 1)
    weight = (p.detach() - target).abs().sigmoid()
    bce = F.binary_cross_entropy_with_logits(logits, target, weight=weight, reduction="none")
    return iou.mean() + (bce * pixel_weight).sum() / pixel_weight.sum()


def score_loss(scores: Tensor, mask: Tensor, truth: Tensor) -> Tensor:
    """BCE of the logits (B,2) for the IoU of two boolean masks (B,1,H,W), and for whether the *truth* has an object."""
    iou = (mask & truth).sum((1, 2, 3)) / (mask | truth).sum((1, 2, 3)).clip(1)
    return F.binary_cross_entropy_with_logits(scores, torch.stack([iou, truth.flatten(1).any(1).float()], dim=1))


def outline_importance(target: Tensor, outline: float) -> Tensor:
    """Pixel weights that emphasize outlines of *target* (B,1,H,W): 1 + *outline* x |local mean of the mask - mask|.

    This is the weight of F3Net (Wei et al., AAAI 2020), with *outline* 5 and a window of a twelfth of the image side.
    It is largest at outlines and in thin parts, and 1 far from them.
    """
    radius = min(target.shape[-2:]) // 24
    # Rows and then columns. One square window would take a tenth of a training step on a CPU.
    row_mean = F.avg_pool2d(target, (1, 2 * radius + 1), stride=1, padding=(0, radius), count_include_pad=False)
    local_mean = F.avg_pool2d(row_mean, (2 * radius + 1, 1), stride=1, padding=(radius, 0), count_include_pad=False)
    return 1 + outline * (local_mean - target).abs()


def supervised_maps(output: GSANetOutput) -> dict[str, Tensor]:
    """Logits of every supervised map by name: four masks and, for a video model, two coarse and four fine maps."""
    return {f"mask_stride{4 * 2**k}": m for k, m in enumerate(output.masks)} | output.slot_maps(logits=True)


EDGES = 5.0
"""Outline weight for the output of an edge head, as in F3Net."""


def total_loss(
    output: GSANetOutput, target: Tensor, outline: float = 0.0, stride: int = 1
) -> tuple[Tensor, dict[str, Tensor]]:
    """Sum the losses of all supervised maps with equal weight.

    With an edge head, the prediction is an additional map. Its loss has the full size of *target* and a higher weight
    at outlines. The other maps are compared at 1/*stride* of that size.

    Args:
        output: of the network.
        target: (B,1,h,w) in [0, 1]. Maps are resized to this size, so a smaller target makes the loss cheaper. A
            smaller target must be an area average of the mask. A network with an edge head needs the size of its input.
        outline: of :func:`outline_importance`, for the four masks. The slot maps are too coarse for it.
        stride: divides the sides of *target*, only with an edge head.

    Returns:
        The sum, and the loss of each map by name, detached.
    """
    losses: dict[str, Tensor] = {}
    if output.edges is not None:
        losses["edges"] = mask_loss(output.logits, target, outline_importance(target, EDGES))
        target = F.avg_pool2d(target, stride)
    importance = outline_importance(target, outline) if outline else None
    losses |= {
        name: mask_loss(
            resize_logits(logits, target.shape[-2:]), target, importance if name.startswith("mask") else None
        )
        for name, logits in supervised_maps(output).items()
    }
    return torch.stack(list(losses.values())).sum(), {name: loss.detach() for name, loss in losses.items()}
