"""Base of the stages that train a small network with the package's loop."""

import json
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import load_file, save
from torch import nn
from torch.utils.data import Dataset

from gsanet.training.config import TrainingConfig
from gsanet.training.loop import train_model
from gsanet.training.stage import Stage
from gsanet.utils.files import atomic_write


class ModuleStage(Stage, Dataset[Any]):
    """Stage for any module, with the table ``train`` of a recipe. It is its own dataset."""

    name = "train"

    def __init__(self, recipe: TrainingConfig) -> None:
        super().__init__(recipe)
        self.dataset = self

    def save(self, model: Any, path: Path, info: dict[str, Any]) -> None:
        tensors = {name: tensor.contiguous() for name, tensor in model.state_dict().items()}
        with atomic_write(path) as temporary:
            temporary.write_bytes(save(tensors, {"training": json.dumps(info)}))

    def fit(self, model: nn.Module, out: Path) -> None:
        """Trains in the folder *out*, or continues the run there. The *model* then has the last saved weights."""
        train_model(self, model, out)
        model.load_state_dict(load_file(out / "last.safetensors"))


def earlier_weights(file: Path, key: str) -> dict[str, torch.Tensor]:
    """The weights in the entry *key* of a checkpoint of revision 9f2fe005. Empty if the *file* does not exist."""
    if not file.is_file():
        return {}
    print(f"starting from the weights in {file}", flush=True)
    return torch.load(file, weights_only=True)[key]
