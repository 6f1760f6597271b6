"""Samples, loss and validation of the head for whole things."""

import math
from collections import defaultdict
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from bundled_weights.muon import Muon
from bundled_weights.stage import ModuleStage
from bundled_weights.things.features import MAX_THINGS, VALIDATION, Sample
from bundled_weights.things.loss import Batch, loss_of
from bundled_weights.things.network import ThingsHead
from gsanet.data.sample import SampleSpec
from gsanet.segment.networks.things import Kind, Thing, suppress_overlaps
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray

MIN_AREA = 0.02
"""Share of a view that a thing must cover to count in the validation."""


class ThingsStage(ModuleStage):
    """Trains on a folder of encoded views (:func:`bundled_weights.things.features.write_views`)."""

    optimizer = Muon

    def __init__(self, recipe: TrainingConfig, features: Path) -> None:
        super().__init__(recipe)
        files = sorted(features.glob("*-*.pt"))
        if not files:
            raise GsanetError(f"{features} has no views: run the stage features first")
        self._views: list[Sample] = [view for file in files for view in torch.load(file, weights_only=True, mmap=True)]
        self._held_out: list[Sample] = torch.load(features / VALIDATION, weights_only=True)
        self._by_size: defaultdict[torch.Size, list[int]] = defaultdict(list)
        for number, view in enumerate(self._views):
            self._by_size[view["features"].shape].append(number)
        self.data, self.sample_names = [f"{len(self._views)} views"], [file.name for file in files]
        self.validation_parts = min(self.config.validate_frames, len(self._held_out))

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """A random view. Views are already encoded, so one of them sets the size of a step."""
        first = int(np.random.default_rng((self.recipe.seed, step, 1)).integers(len(self._views)))
        same_size = self._by_size[self._views[first]["features"].shape]
        return SampleSpec((), (same_size[int(rng.integers(len(same_size)))],), size)

    def describe(self, spec: SampleSpec) -> str:
        return f"view {spec.items[0]}"

    def __getitem__(self, spec: SampleSpec) -> Batch:
        view = self._views[spec.items[0]]
        return Batch(
            features=view["features"].float()[None],
            masks=_padded(view["masks"], 0) / 255,
            valid=1 - view["ignored"][None, None] / 255,
            kinds=_padded(view["kinds"], 0),
            prominent=_padded(view["prominent"], math.nan),
        )

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        return loss_of(model, batch), {}

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        """The mean IoU of a view's things with the best found thing of the same kind, in all and by kind."""
        view, scores = self._held_out[part], defaultdict(list)
        things = _find(model, view)
        for mask, kind in zip(view["masks"].numpy() > 127, view["kinds"].tolist(), strict=True):
            if mask.mean() > MIN_AREA:
                found = [object_mask(thing.probability) for thing in things if thing.kind == kind]
                iou = max(((mask & other).sum() / (mask | other).sum() for other in found), default=0)
                for name in ("score", Kind(kind).name.lower()):
                    scores[name].append(iou)
        return {name: float(np.mean(values)) for name, values in scores.items()}

    def image_grid(self, model: Any) -> ImageArray:
        """All true things of some views, beside all found ones."""
        rows = []
        for view in self._held_out[:6]:
            truth = view["masks"].numpy().sum(0) / 255
            rows.append([truth, sum((thing.probability for thing in _find(model, view)), np.zeros_like(truth))])
        return image_grid(rows)


def _find(head: ThingsHead, view: Sample) -> list[Thing]:
    return suppress_overlaps(*(output[0].float().numpy() for output in head(view["features"].float()[None])))


def _padded(values: Tensor, fill: float) -> Tensor:
    """Values of the things of a view: (k,...) -> (1,K,...)."""
    return torch.cat([values, values.new_full((MAX_THINGS + 1 - len(values), *values.shape[1:]), fill)])[None]
