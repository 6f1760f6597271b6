"""Interface of a training stage, as the training loop uses it."""

from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor
from torch.utils.data import Dataset

from gsanet.data.sample import SampleSpec
from gsanet.model_files.checkpoint import save_model
from gsanet.training.config import TrainingConfig
from gsanet.training.stage_config import StageConfig
from gsanet.utils.types import ImageArray


class Stage(ABC):
    """Data, loss and validation of one stage."""

    name: str
    """Name of the stage and of its table in the recipe."""
    dataset: Dataset[Any]
    """Dataset that turns a sample spec into a sample."""
    data: list[str]
    """Descriptions of the training datasets, with the optical flow of videos."""
    sample_names: list[Any]
    """Names of all items. They identify the data of a run, even after its folder was moved."""
    validation_parts: int
    """Number of images or videos in a validation; 0 without held-out data."""
    training_parts = 0
    """Without held-out data: number of training videos that :meth:`validate_part` scores before and after the run."""
    compares_with_start = False
    """Whether the run also scores its initial weights. The loop sets it."""
    dtype: torch.dtype | None = torch.float16
    """Type of the saved weights. None: that of training."""

    def __init__(self, recipe: TrainingConfig) -> None:
        self.recipe = recipe
        self.config: StageConfig = getattr(recipe, self.name)
        self.samples_per_step = self.config.batch
        """Number of sample specs per step, over all processes. A sample may contain several frames."""
        self.mask_stride = 1 if recipe.model.edge_channels else self.config.loss_stride
        """Stride of the ground-truth masks, relative to the input. An edge head needs them at full size."""

    @abstractmethod
    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """Sample spec number *index* of a step's batch."""

    @abstractmethod
    def describe(self, spec: SampleSpec) -> str:
        """Names of the images in a sample, for messages."""

    @abstractmethod
    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        """Compute the loss, a mean over the batch. Returns its terms by name, too."""

    @abstractmethod
    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        """Scores by name on one image or video. The highest mean ``score`` selects the best checkpoint."""

    @abstractmethod
    def image_grid(self, model: Any) -> ImageArray:
        """Image grid of sample results, (H,W,3)."""

    def save(self, model: Any, path: Path, info: dict[str, Any]) -> None:
        """Write the weights, with metadata of the training."""
        save_model(model, path, dtype=self.dtype, info=info)
