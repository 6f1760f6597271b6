"""Trains the weights for subjects, and exports them."""

import math
from dataclasses import replace
from pathlib import Path

import torch

from bundled_weights.subjects.network import SubjectDecoder, export
from bundled_weights.subjects.sources import Sources
from bundled_weights.subjects.stage import SubjectsStage
from bundled_weights.subjects.styles import PHASES
from bundled_weights.subjects.views import ViewWriter, list_pairs
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.training.config import TrainingConfig

RECIPE = Path(__file__).with_name("recipe.toml")

FINE_TUNED = 0.7
"""Share of the trained weights in their average with the decoder. Alone, they keep more of all that moves."""

SECOND_PHASE = 0.2
"""Its pairs and steps, relative to those of the recipe. It has half the learning rate."""


def train_subjects(recipe: TrainingConfig, refiner: Path, out: Path, file: Path) -> None:
    """Fine-tunes an exported *refiner* in folders below *out*, and writes the *file*."""
    writer = ViewWriter(Sources(Path(recipe.data)), refiner)
    torch.manual_seed(recipe.seed)
    network = SubjectDecoder(load_refiner(refiner))
    recipes = {"subjects": recipe, "subjects-finetune": _second_phase(recipe)}
    for (name, own), styles in zip(recipes.items(), PHASES, strict=True):
        pairs = list_pairs(styles, own.refine.images)
        writer.write(out / "views", pairs)
        SubjectsStage(own, out / "views", pairs).fit(network, out / name)
    network.average_with(load_refiner(refiner), FINE_TUNED)
    export(network, file)


def _second_phase(recipe: TrainingConfig) -> TrainingConfig:
    first = recipe.refine
    images, steps = (math.ceil(SECOND_PHASE * count) for count in (first.images, first.steps))
    held_out = int(SECOND_PHASE * first.validate_frames)
    return replace(recipe, refine=replace(first, images=images, steps=steps, validate_frames=held_out, lr=first.lr / 2))
