"""The loss of the matting network."""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from train_networks.maps import warp
from train_networks.ring import Clips, Indices

SQUARE = 8
"""Side of the squares in which the amount of detail is compared, in pixels."""

GRAINS, DETAIL, FLICKER = 0.3, 0.8, 0.7
"""Weights relative to the error of alpha: of errors that differ between neighboring pixels, of the error in the amount
of detail, and of errors that differ between the two frames. Without the second one, hairs melt together."""


class Batch(NamedTuple):
    """Crops of N pairs of frames."""

    images: Tensor
    """(N,2,H,W,3)"""
    probabilities: Tensor
    """(N,2,H,W)"""
    alphas: Tensor
    weights: Tensor
    """Of the pixels in the loss: highest near the outlines of alpha and of the map, and 0 where alpha is unknown."""
    flow: Tensor
    """Of alpha, from the second frame to the first, (N,2,H,W)."""

    @classmethod
    def of(cls, clips: Clips[None], crops: Indices) -> Batch:
        """One of the *crops* (N,) of each of the *clips*."""
        images, probabilities, alphas, weights, flow = (clips.take(name, crops) for name in cls._fields)
        return cls(images, probabilities / 255, alphas / 255, weights.float(), flow.float())


def predict(network: nn.Module, batch: Batch) -> Tensor:
    """Alpha of both frames, (N,2,H,W), which is not clipped. The network sees each frame alone."""
    alpha, _ = network(batch.images.flatten(0, 1), batch.probabilities.flatten(0, 1)[:, None])
    return alpha.reshape(batch.alphas.shape)


def losses_of(network: nn.Module, batch: Batch) -> dict[str, Tensor]:
    """The weighted terms of the loss, for each pixel near an outline."""
    unclipped = predict(network, batch)
    alpha = unclipped.clamp(0, 1)
    difference = alpha - batch.alphas
    overshoot = (unclipped - alpha).abs().clamp(max=1)  # clipped values have no gradient of their own
    sums = {
        "error": ((difference.abs() + 0.05 * overshoot) * batch.weights).sum(),
        "grains": GRAINS * _grains(difference, batch),
        "detail": DETAIL * _detail_error(alpha, batch),
        "flicker": FLICKER * 2 * _flicker(difference, batch).sum(),
    }
    pixels = (batch.weights > 1).sum().clamp(min=1)
    return {name: total / pixels for name, total in sums.items()}


def scores_of(network: nn.Module, batch: Batch) -> dict[str, Tensor]:
    """Two means near the outlines, per mille: the error of alpha, and its change between the frames."""
    difference, near = predict(network, batch).clamp(0, 1) - batch.alphas, batch.weights > 1
    return {
        "mad": 1000 * _mean(difference.abs(), near),
        "flicker": 1000 * _mean(_flicker(difference, batch), near[:, 1:]),
    }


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
    return (values * where).sum() / where.sum().clamp(min=1)
