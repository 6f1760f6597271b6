"""Loss and validation of the propagation network. In each frame, it gets its own map of the frame before."""

from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.data.sample import SampleSpec
from gsanet.segment.propagation.inputs import KEY_MASK
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from train_networks.propagation.network import PropagationUNet
from train_networks.propagation.samples import FEATURE_STEPS, FRAMES, SIDE, ClipSample, random_window
from train_networks.stage import ModuleStage, warp

_WEIGHTS = {"entropy": 1.0, "error": 1.0, "flicker": 0.5, "matches": 0.4}
"""Of the terms of the loss."""

_MAX_IMPORTANCE = 5
"""Weight of the pixels that lie this deep in the object, or deeper. A hole spoils more than a rough outline."""


class _Prediction(NamedTuple):
    """Of one frame of each clip, (N,1,H,W)."""

    logits: Tensor
    matches: Tensor
    truth: Tensor
    last_error: Tensor
    """Of the frame before, warped to this one."""


class PropagationStage(ModuleStage[ClipSample]):
    """Trains on windows of the stored clips."""

    def __getitem__(self, spec: SampleSpec) -> ClipSample:
        return random_window(np.random.default_rng(spec.seed), self.samples[spec.items[0]], spec.size)

    def loss(self, model: PropagationUNet, batch: ClipSample) -> tuple[Tensor, dict[str, Tensor]]:
        logits, matches, truth, last_error = (torch.cat(own) for own in zip(*_predict(model, batch), strict=True))
        error, importance = logits.sigmoid() - truth, pixel_importance(truth)
        terms = {
            "entropy": F.binary_cross_entropy_with_logits(logits, truth, importance),
            "error": (importance * error.abs()).mean(),
            # The errors of the given map are to be mended at once.
            "flicker": (error - last_error)[len(batch.start) :].abs().mean(),
            "matches": F.binary_cross_entropy_with_logits(matches, F.avg_pool2d(truth, 4)),
        }
        total = torch.stack([_WEIGHTS[name] * term for name, term in terms.items()]).sum()
        return total, {name: term.detach() for name, term in terms.items()}

    def validate_part(self, model: PropagationUNet, part: int) -> dict[str, float]:
        logits, _, truth, _ = (
            torch.cat(own) for own in zip(*_predict(model, self._held_out(model, part)), strict=True)
        )
        mask, true_mask = logits > 0, truth > 0.5
        return {"score": float(((mask & true_mask).sum() + 1) / ((mask | true_mask).sum() + 1))}

    def image_grid(self, model: PropagationUNet) -> ImageArray:
        """Rows: the frame, the warped map of the key frame, the result and the truth."""
        columns = []
        for part in range(min(8, self.validation_parts)):
            sample = self._held_out(model, part)
            *_, last = _predict(model, sample)
            planes = sample.planes[0, -1]
            maps = (planes[..., KEY_MASK], 255 * last.logits[0, 0].sigmoid(), 255 * last.truth[0, 0])
            columns.append(torch.cat([planes[..., :3], *(own.byte()[..., None].expand(-1, -1, 3) for own in maps)]))
        return torch.cat(columns, 1).cpu().numpy()

    def _held_out(self, model: PropagationUNet, part: int) -> ClipSample:
        sample = self[SampleSpec((0,), (part,), (SIDE, SIDE))]
        return ClipSample(*(tensor.to(model.head.weight.device) for tensor in sample))


def pixel_importance(truth: Tensor) -> Tensor:
    """Weights (N,1,H,W) of the pixels: 1 beside the object of the *truth*, and more the deeper they lie in it."""
    depths = np.stack([distance_to(background) for background in truth[:, 0].cpu().numpy() <= 0.5])
    return torch.from_numpy(depths.clip(1, _MAX_IMPORTANCE)[:, None]).to(truth)


def _predict(model: PropagationUNet, batch: ClipSample) -> Iterator[_Prediction]:
    """Segments frame after frame. No gradient passes between them."""
    planes, flows, *features, start, truths = (values.permute(1, 0, 4, 2, 3) for values in batch[:-2])
    last, truths, memory = start[0] / 255, truths / 255, batch.memory.float()
    for time in range(FRAMES):
        last, last_truth = warp(torch.cat([last, truths[time]], 1), flows[time].float()).chunk(2, 1)
        levels = (level[time] / FEATURE_STEPS for level in features)
        logits, matches = model(planes[time], last, *levels, memory, batch.positions[:, time])
        yield _Prediction(logits, matches, truths[time + 1], last - last_truth)
        last = logits.detach().sigmoid()
