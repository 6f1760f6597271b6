"""Stage 1: trains the RGB stream on the images of DUTS (docs/method.md, section 8.1)."""

import logging
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from gsanet.data.datasets import SaliencyDataset
from gsanet.data.layout import image_pairs
from gsanet.data.sample import Sample, SampleSpec
from gsanet.evaluation.metrics import region_similarity
from gsanet.model.network import SaliencyNet
from gsanet.model_files.checkpoint import load_saliency
from gsanet.training.cluster import is_first
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.training.loop import run_stage
from gsanet.training.losses import total_loss
from gsanet.training.stage import Stage
from gsanet.utils.masks import object_mask
from gsanet.utils.processes import Progress
from gsanet.utils.shell import quote_argument
from gsanet.utils.types import ImageArray

log = logging.getLogger("gsanet")


class ImageStage(Stage):
    """Stage that learns from single images."""

    def __init__(self, recipe: TrainingConfig, cache: Path, progress: Progress | None = None) -> None:
        super().__init__(recipe)
        config, cache_folder = self.config, cache if self.config.cache else None
        pairs = image_pairs(recipe.data_set("DUTS_train"))
        self.images = SaliencyDataset(
            pairs, cache_folder, long_side=config.long_side, augmentation=config.augmentation,
            stride=self.mask_stride, progress=progress,
        )  # fmt: skip
        self.dataset, self.sample_names = self.images, self.images.item_names
        folder = Path(recipe.data) / "DUTS_val"
        held_out = image_pairs(folder) if folder.is_dir() else []
        if not held_out and is_first():
            log.warning(
                "no folder %s: the run has no validation score, and best.safetensors has the last weights. "
                "To create the folder, run `gsanet prepare duts DUTS-TE.zip -o %s`",
                folder,
                quote_argument(recipe.data),
            )
        self.data = [f"DUTS_train: {len(pairs):,} images"]
        self.validation_set = SaliencyDataset(held_out or pairs, cache_folder, long_side=config.long_side)
        self.validation_parts = min(len(held_out), config.validate_frames)

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """Sample spec of the next image. Every image is used once per epoch, in random order."""
        position = step * self.config.batch + index
        epoch, index_in_epoch = divmod(position, len(self.images))
        order = _order(self.recipe.seed, epoch, len(self.images))
        return SampleSpec((self.recipe.seed, step, index), (int(order[index_in_epoch]),), size)

    def describe(self, spec: SampleSpec) -> str:
        return self.images.item_names[spec.items[0]]

    def inputs(self, model: Any, images: Tensor) -> Tensor:
        """Normalized inputs of the model for *images*, uint8 (B,3,H,W)."""
        return model.normalize(images)

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        """IoU and mean absolute error on one image of ``DUTS_val``."""
        _, p, gt = self._predict(model, part)
        return {"score": region_similarity(object_mask(p), gt), "mae": float(np.abs(p - gt).mean())}

    def image_grid(self, model: Any) -> ImageArray:
        """Image grid of eight held-out images, each with ground truth and prediction."""
        predictions = [self._predict(model, i) for i in range(min(8, len(self.validation_set)))]
        return image_grid([[rgb, gt, p] for rgb, p, gt in predictions])

    def _predict(self, model: Any, i: int) -> tuple[NDArray[Any], ...]:
        sample = self.validation_set[SampleSpec((0,), (i,), self.config.sizes[0])]
        inputs = self.inputs(model, sample.rgb.to(next(model.parameters()).device))
        p = model(inputs).logits.float().sigmoid()[0, 0].cpu().numpy()
        return sample.rgb[0].permute(1, 2, 0).numpy(), p, sample.mask[0, 0].numpy() > 127


@lru_cache(maxsize=1)
def _order(seed: int, epoch: int, count: int) -> NDArray[np.int64]:
    return np.random.default_rng((seed, epoch)).permutation(count)


class PretrainStage(ImageStage):
    """Stage 1."""

    name = "pretrain"
    dtype = None  # stage 2 continues with these weights

    def loss(self, model: SaliencyNet, batch: Sample) -> tuple[Tensor, dict[str, Tensor]]:
        """Sum of the losses of the four masks."""
        output = model(self.inputs(model, batch.rgb).contiguous(memory_format=torch.channels_last)).float()
        return total_loss(output, batch.mask.float() / 255, self.config.outline, self.config.loss_stride)


pretrain = partial(run_stage, PretrainStage, SaliencyNet, load=load_saliency)
"""Runs stage 1 (:func:`gsanet.training.loop.run_stage`). Without *pretrained* weights, it starts from ImageNet weights.

The best weights are for ``gsanet train --pretrained``.
"""
