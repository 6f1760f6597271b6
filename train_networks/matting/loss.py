"""The loss of the matting network."""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from train_networks.matting.samples import Batch
from train_networks.stage import warp

SQUARE = 8
"""Side of the squares in which the amount of detail is compared, in pixels."""

GRAINS, DETAIL, FLICKER = 0.3, 0.8, 0.7
"""Weights relative to the error of alpha: of errors that differ between neighboring pixels, of the error in the amount
of detail, and of errors that differ between the two frames. Without the second one, hairs melt together."""


def predict(network: nn.Module, batch: Batch) -> Tensor:
    """Alpha of both frames, (N,2,H,W), which is not clipped. The network sees each frame alone."""
    alpha, _ = network(batch.images.flatten(0, 1), batch.probabilities.flatten(0, 1)[:, None])
    return alpha.reshape(batch.alphas.shape)


def loss_of(network: nn.Module, batch: Batch) -> tuple[Tensor, dict[str, Tensor]]:
    """The loss, and two means near the outline: the error of alpha, and its change between the frames."""
    unclipped = predict(network, batch)
    alpha = unclipped.clamp(0, 1)
    difference = alpha - batch.alphas
    overshoot = (unclipped - alpha).abs().clamp(max=1)  # clipped values have no gradient of their own
    flicker = _flicker(difference, batch)
    total = (
        ((difference.abs() + 0.05 * overshoot) * batch.weights).sum()
        + GRAINS * _grains(difference, batch)
        + DETAIL * _detail_error(alpha, batch)
        + FLICKER * 2 * flicker.sum()
    )
    near = batch.weights > 1
    means = {"error": _mean(difference.abs(), near), "flicker": _mean(flicker, near[:, 1:])}
    return total / near.sum().clamp(min=1), means


def _grains(difference: Tensor, batch: Batch) -> Tensor:
    """Sum of the changes of the error (N,2,H,W) from pixel to pixel."""
    down = difference.diff(dim=2).abs() * batch.weights[:, :, 1:]
    across = difference.diff(dim=3).abs() * batch.weights[:, :, :, 1:]
    return down.sum() + across.sum()


def _detail_error(alpha: Tensor, batch: Batch) -> Tensor:
    """Sum of the errors in the amount of detail in each square of *alpha* (N,2,H,W)."""

    def detail(values: Tensor) -> Tensor:
        return torch.stack([F.avg_pool2d(values.diff(dim=axis).abs(), SQUARE, ceil_mode=True) for axis in (2, 3)])

    lowest_weights = -F.max_pool2d(-batch.weights, SQUARE)
    return SQUARE**2 * ((detail(alpha) - detail(batch.alphas)).abs() * lowest_weights).sum()


def _flicker(difference: Tensor, batch: Batch) -> Tensor:
    """Weighted change (N,1,H,W) of the error (N,2,H,W) along the flow."""
    change = (difference[:, 1:] - warp(difference[:, :1], batch.flow)).abs()
    in_both = warp(torch.ones_like(change), batch.flow, "zeros")
    return change * batch.weights[:, 1:] * in_both


def _mean(values: Tensor, where: Tensor) -> Tensor:
    return (values.detach() * where).sum() / where.sum().clamp(min=1)
