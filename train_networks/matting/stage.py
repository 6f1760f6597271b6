"""Validation of the matting network."""

from typing import Any

import numpy as np
from torch import Tensor

from gsanet.data.sample import SampleSpec
from gsanet.training.log import image_grid
from gsanet.utils.types import ImageArray
from train_networks.matting.loss import loss_of, predict
from train_networks.matting.samples import Batch, FramePair, random_crop
from train_networks.stage import ModuleStage


class MattingStage(ModuleStage[FramePair]):
    """Trains on crops of the stored pairs of frames."""

    def __getitem__(self, spec: SampleSpec) -> Batch:
        return random_crop(np.random.default_rng(spec.seed), self.samples[spec.items[0]], spec.size)

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        return loss_of(model, batch)

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        _, means = loss_of(model, self._held_out(part))
        return {"score": 1 - float(means["error"]), **{name: float(mean) for name, mean in means.items()}}

    def image_grid(self, model: Any) -> ImageArray:
        """Image, mask, true alpha and predicted alpha."""
        rows = []
        for batch in map(self._held_out, range(min(8, self.validation_parts))):
            shown = (batch.images, batch.probabilities, batch.alphas, predict(model, batch))
            rows.append([values[0, -1].numpy() for values in shown])
        return image_grid(rows)

    def _held_out(self, part: int) -> Batch:
        return self[SampleSpec((part,), (part,), self.config.sizes[0])]
