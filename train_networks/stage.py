"""Base of the stages that train a small network on stored samples, with the package's loop."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save
from torch import Tensor, nn
from torch.utils.data import Dataset

from gsanet.data.sample import SampleSpec
from gsanet.training.config import TrainingConfig
from gsanet.training.loop import train_model
from gsanet.training.stage import Stage
from gsanet.utils.files import atomic_write, write_text
from train_networks.muon import Muon
from train_networks.precision import unfuse_attention
from train_networks.samples import Samples

WEIGHTS = "last.safetensors"
"""File with the result of a stage, in float32. No validation score has selected it."""


class ModuleStage[Sample: tuple[Any, ...]](Stage, Dataset[Any]):
    """Stage for any module, with the table ``train`` of a recipe. It is its own dataset.

    The first ``validate_frames`` of the *samples* are held out.
    """

    name = "train"
    optimizer = Muon

    def __init__(self, recipe: TrainingConfig, samples: Samples[Sample]) -> None:
        super().__init__(recipe)
        self.dataset, self.samples, self.validation_parts = self, samples, self.config.validate_frames
        self.sample_names = list(range(self.validation_parts, len(samples)))
        self.data = [f"{len(self.sample_names)} clips"]

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        number = self.sample_names[rng.integers(len(self.sample_names))]
        return SampleSpec((self.recipe.seed, step, index), (number,), size)

    def describe(self, spec: SampleSpec) -> str:
        return f"clip {spec.items[0]}"

    def save(self, model: Any, path: Path, info: dict[str, Any]) -> None:
        tensors = {name: tensor.contiguous() for name, tensor in model.state_dict().items()}
        with atomic_write(path) as temporary:
            temporary.write_bytes(save(tensors, {"training": json.dumps(info)}))

    def fit[Model: nn.Module](self, model: Model, out: Path, export: Callable[[Model, Path], None], file: Path) -> None:
        """Trains in the folder *out*, or continues the run there. Then it exports the last weights to the *file*.

        A finished stage keeps its file. Another export may have other bytes, and later stages check its hash.
        """
        unfuse_attention(model)
        train_model(self, model, out)
        stamp = out / "exported_step.txt"
        if not (file.exists() and stamp.exists() and stamp.read_text() == str(self.config.steps)):
            model.load_state_dict(load_file(out / WEIGHTS))
            model.to("cpu", memory_format=torch.contiguous_format)  # type: ignore[call-overload]
            export(model.eval(), file)
            write_text(stamp, str(self.config.steps))


def warp(values: Tensor, flow: Tensor, padding: str = "border") -> Tensor:
    """Warps *values* (N,C,H,W) along a *flow* (N,2,h,w) in their pixels."""
    height, width = values.shape[2:]
    pixels = torch.stack(torch.meshgrid(torch.arange(width), torch.arange(height), indexing="xy")).to(flow)
    grid = (pixels + F.interpolate(flow.contiguous(), (height, width), mode="bilinear")).permute(0, 2, 3, 1)
    scale = flow.new_tensor([2 / (width - 1), 2 / (height - 1)])
    return F.grid_sample(values, grid * scale - 1, padding_mode=padding, align_corners=True)
