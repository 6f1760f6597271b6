"""Loss and scores of the propagation network. In each frame, it gets its own map of the frame before."""

from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.segment.propagation.memory import STRIDE
from train_networks.maps import area, dilated, eroded, iou, outline_band, warp
from train_networks.propagation.batch import Batch
from train_networks.propagation.network import FrozenEncoder
from train_networks.propagation.samples import FRAMES, SIDE

FLICKER, MATCHES = 0.5, 0.4
"""Weights of these terms, relative to the error of alpha."""

DEPTH = 1.5
"""Added weight of a pixel for each step away from the outline. A hole or a blot spoils more than a rough outline."""

_MAX_DEEP, _FAULT = 300, 25
"""Wrong pixels away from the outline: the most that count for one frame, and the fewest that make a visible fault."""


class Prediction(NamedTuple):
    """Of the first frames of all clips, then of the second ones, and so on, (T*N,1,H,W)."""

    logits: Tensor
    matches: Tensor
    truth: Tensor
    last_error: Tensor
    """Of the frame before, warped to this one."""


def predict(encoder: FrozenEncoder, network: nn.Module, batch: Batch) -> Prediction:
    """Segments frame after frame. No gradient passes between them."""
    with torch.no_grad():
        images = batch.rgb.flatten(0, 1).permute(0, 2, 3, 1)
        levels = [level.unflatten(0, batch.rgb.shape[:2]) for level in encoder(255 * images)]
        memory = _remember(batch, [level[FRAMES:] for level in levels])
    rows, last = [], batch.start
    for time in range(FRAMES):
        last, last_truth = warp(torch.cat([last, batch.truth[time]], 1), batch.flow[time]).chunk(2, 1)
        planes = torch.cat([255 * batch.rgb[time], batch.planes[time]], 1)
        logits, matches = network(planes, last, *(level[time] for level in levels), memory, batch.positions[time])
        rows.append(Prediction(logits, matches, batch.truth[time + 1], last - last_truth))
        last = logits.detach().sigmoid()
    return Prediction._make(torch.cat(own) for own in zip(*rows, strict=True))


def _remember(batch: Batch, levels: list[Tensor]) -> Tensor:
    """The features and colors of the remembered cells, (N,2,2,CELLS,C). Each of the *levels* is (2,N,C,h,w)."""
    colors = 2 * F.avg_pool2d(batch.rgb[FRAMES:].flatten(0, 1), STRIDE) - 1
    points = (batch.cells.flatten(0, 1) + 0.5) * (2 * STRIDE / SIDE) - 1
    maps = (*(level.flatten(0, 1) for level in levels), colors)
    memory = torch.cat([F.grid_sample(own, points, padding_mode="border", align_corners=False) for own in maps], 1)
    return torch.unflatten(memory, 0, (2, -1)).permute(1, 0, 3, 4, 2)


def pixel_importance(truth: Tensor) -> Tensor:
    """Weights (N,1,H,W) of the pixels: 1 at the outline of the *truth*, and more the farther they lie from it."""
    mask = (truth > 0.5).float()
    return 1 + DEPTH * (eroded(mask, 2) + eroded(mask, 4) + 1 - dilated(mask, 3))


def losses_of(prediction: Prediction) -> dict[str, Tensor]:
    """The weighted terms of the loss."""
    logits, matches, truth, last_error = prediction
    error, importance = logits.sigmoid() - truth, pixel_importance(truth)
    return {
        "entropy": F.binary_cross_entropy_with_logits(logits, truth, importance),
        "error": (importance * error.abs()).mean(),
        # The errors of the given map are to be corrected at once.
        "flicker": FLICKER * (error - last_error)[len(truth) // FRAMES :].abs().mean(),
        "matches": MATCHES * F.binary_cross_entropy_with_logits(matches, F.avg_pool2d(truth, STRIDE)),
    }


def scores_of(prediction: Prediction) -> dict[str, Tensor]:
    """Of each frame: IoU in percent, error of alpha per mille, wrong pixels away from the outline, and 100 if many."""
    alpha, truth = prediction.logits.sigmoid(), prediction.truth
    deep = area(((alpha > 0.5) ^ (truth > 0.5)) * (1 - outline_band((truth > 0.5).float())))
    return {
        "iou": 100 * iou(alpha, truth),
        "mad": 1000 * (alpha - truth).abs().mean((1, 2, 3)),
        "deep": deep.clamp(max=_MAX_DEEP),
        "faults": 100.0 * (deep > _FAULT),
    }
