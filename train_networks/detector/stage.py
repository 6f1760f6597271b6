"""Samples and validation of the detector."""

import math
from collections import defaultdict
from typing import Any

import numpy as np
import torch
from torch import Tensor

from gsanet.data.sample import SampleSpec
from gsanet.segment.networks.detector import MAX_DETECTIONS, Detection, Kind, suppress_overlaps
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize
from train_networks.detector.loss import Batch, loss_of
from train_networks.detector.network import Detector
from train_networks.detector.validation import EncodedPhotograph, found_things
from train_networks.labels.photographs import UNKNOWN, UNLABELLED, Instance
from train_networks.precision import lower_precision
from train_networks.samples import Samples
from train_networks.views import StoredViews, View, ViewStage

CELL = 7
"""Side of a cell of the masks, in pixels: half a patch."""

MIN_CELLS = 2
"""Smaller things do not count."""

HELD_IMPORTANCE = 2.0
"""Held things are small, but a cut-out without them has a hole."""


class DetectorStage(ViewStage):
    """Trains on the *views*, and validates on other *photographs*."""

    def __init__(
        self, recipe: TrainingConfig, views: Samples[StoredViews], photographs: Samples[EncodedPhotograph]
    ) -> None:
        super().__init__(recipe, views)
        self._photographs, self.validation_parts = photographs, 1
        self.sample_names = [number for number in self.sample_names if _has_labels(views[number])]
        self.data = [f"{len(self.sample_names)} clips"]

    def __getitem__(self, spec: SampleSpec) -> Batch:
        stored = self.samples[spec.items[0]]
        return make_sample(stored.view(int(np.random.default_rng(spec.seed).integers(2))), stored.things)

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        return loss_of(model, batch), {}

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        """The shares of all people and of all held things that the detector finds."""
        found: defaultdict[str, list[bool]] = defaultdict(list)
        for photograph in (self._photographs[number] for number in range(len(self._photographs))):
            for name, values in found_things(photograph, _find(model, photograph)).items():
                found[name] += values
        shares = {name: sum(values) / max(1, len(values)) for name, values in found.items()}
        return {"score": float(np.mean([*shares.values()])), **shares}

    def image_grid(self, model: Any) -> ImageArray:
        """The true things of some photographs, beside the found ones. Each has its own gray."""
        rows = []
        for photograph in (self._photographs[number] for number in range(min(8, len(self._photographs)))):
            things = enumerate(_find(model, photograph), 1)
            found = sum((_gray(id) * thing.probability for id, thing in things), np.zeros((1, 1)))
            rows.append([_gray(photograph.ids) * (photograph.ids > 0), found])
        return image_grid(rows)


def make_sample(view: View, things: dict[int, Instance]) -> Batch:
    """A batch of one *view*, with its largest things. The others do not count."""
    cells = (view.ids.shape[0] // CELL, view.ids.shape[1] // CELL)
    areas = np.bincount(view.ids.ravel(), minlength=UNLABELLED + 1)
    large = [id for id, thing in things.items() if thing.kind != UNKNOWN and areas[id] >= MIN_CELLS * CELL**2]
    chosen = sorted(large, key=lambda id: -areas[id])[:MAX_DETECTIONS]
    masks = np.zeros((MAX_DETECTIONS + 1, *cells), np.float32)
    for mask, id in zip(masks, chosen, strict=False):
        mask[:] = resize((view.ids == id).astype(np.float32), cells)
    valid = resize(np.isin(view.ids, [0, *chosen]).astype(np.float32), cells)
    padded = [things[id] for id in chosen] + [Instance(Kind.OTHER, prominent=math.nan)] * (len(masks) - len(chosen))
    return Batch(
        features=lower_precision(torch.from_numpy(view.features))[None],
        masks=torch.from_numpy(masks)[None],
        valid=torch.from_numpy(valid)[None, None],
        kinds=torch.tensor([[thing.kind for thing in padded]]),
        prominent=torch.tensor([[float(thing.prominent) for thing in padded]]),
        importance=torch.tensor([[HELD_IMPORTANCE if thing.owner else 1.0 for thing in padded]]),
    )


def _has_labels(stored: StoredViews) -> bool:
    return stored.things[int(stored.focus)].kind != UNKNOWN


def _find(detector: Detector, photograph: EncodedPhotograph) -> list[Detection]:
    outputs = detector(torch.from_numpy(photograph.features).float()[None])
    return suppress_overlaps(*(output[0].float().numpy() for output in outputs))


def _gray(id: Any) -> Any:
    return 1 - 0.37 * id % 0.8
