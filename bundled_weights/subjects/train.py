"""Trains the weights for subjects, and exports them."""

from pathlib import Path

import torch

from bundled_weights.subjects.network import SubjectDecoder, export
from bundled_weights.subjects.sources import Sources
from bundled_weights.subjects.stage import SubjectsStage
from bundled_weights.subjects.views import ViewWriter, list_pairs
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.training.config import TrainingConfig

RECIPE = Path(__file__).with_name("recipe.toml")


def train_subjects(recipe: TrainingConfig, refiner: Path, out: Path, file: Path) -> None:
    """Fine-tunes an exported *refiner* in the folders ``views`` and ``subjects`` of *out*, and writes the *file*."""
    ViewWriter(Sources(Path(recipe.data)), refiner).write(out / "views", list_pairs(recipe.refine.images))
    torch.manual_seed(recipe.seed)
    network = SubjectDecoder(load_refiner(refiner))
    SubjectsStage(recipe, out / "views").fit(network, out / "subjects")
    export(network, file)
