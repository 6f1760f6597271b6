"""Samples, loss and validation of the network for edges."""

from collections.abc import Sequence
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor

from bundled_weights.matting.loss import Batch, LossWeights, loss_of, predict
from bundled_weights.matting.samples import draw_pair
from bundled_weights.stage import ModuleStage
from gsanet.data.sample import SampleSpec
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.utils.types import ImageArray


class MattingStage(ModuleStage):
    """Trains on the first ``train.images`` of the *scenes* (scenes.py), and validates on the others."""

    def __init__(self, recipe: TrainingConfig, scenes: Sequence[ImageArray], weights: LossWeights) -> None:
        super().__init__(recipe)
        self._scenes, self._weights = scenes, weights
        self.data = self.sample_names = [f"{self.config.images} rendered scenes, with {weights}"]
        self.validation_parts = len(scenes) - self.config.images

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        return SampleSpec((self.recipe.seed, step, index), (), size)

    def describe(self, spec: SampleSpec) -> str:
        return f"the crop with the seed {spec.seed}"

    def __getitem__(self, spec: SampleSpec) -> Batch:
        return self._sample(spec.seed)

    def _sample(self, seed: Sequence[int], number: int | None = None) -> Batch:
        """A crop of the scene with this *number*, or of a random one for training."""
        rng = np.random.default_rng(seed)
        cv2.setRNGSeed(int(rng.integers(2**31)))  # of the noise, so that a continued run has the same samples
        scenes = self._scenes[: self.config.images] if number is None else self._scenes
        return Batch(*(torch.from_numpy(values)[None] for values in draw_pair(rng, scenes, number)))

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        return loss_of(model, batch, self._weights)

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        _, means = self.loss(model, self._sample([part], self.config.images + part))
        return {"score": 1 - float(means["error"]), **{name: float(mean) for name, mean in means.items()}}

    def image_grid(self, model: Any) -> ImageArray:
        """Image, mask, true alpha and predicted alpha of the last scenes."""
        rows = []
        for number in range(len(self._scenes))[-6:]:
            batch = self._sample([number], number)
            shown = (batch.images, batch.probabilities, batch.alphas, predict(model, batch))
            rows.append([values[0, -1].numpy() for values in shown])
        return image_grid(rows)
