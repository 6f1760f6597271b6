"""What the matting network learns from. It computes in float32, because its estimates need small differences."""

from collections import defaultdict
from collections.abc import Sequence

import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor, nn

from gsanet.model_files.models import Model
from train_networks.clips.library import Library
from train_networks.matting.loss import Batch, losses_of, scores_of
from train_networks.matting.samples import render_crops
from train_networks.ring import Clips, Rendered

VALIDATION_CROPS = 16
"""Of each held-out clip."""


class MattingObjective:
    """An :class:`~train_networks.loop.Objective` with clips of a *library*. Each use of a clip has its own crop.

    Args:
        model: its tracker and its propagation network make the maps.
        uses: of a clip.
        held_out: clips with :data:`VALIDATION_CROPS`.
    """

    names: Sequence[str] = ("matting",)
    unit = "pairs"

    def __init__(self, library: Library, model: Model, uses: int, held_out: Clips[None]) -> None:
        self._library, self._model, self._uses, self._held_out = library, model, uses, held_out

    def render(self, rng: Generator) -> Rendered[None]:
        return render_crops(self._library, self._model, self._uses, rng)

    def batches(self, rng: Generator, clips: Clips[None], count: int) -> list[Clips[None]]:
        return clips.split(count)

    def losses(self, rng: Generator, networks: nn.ModuleDict, batch: Clips[None]) -> dict[str, Tensor]:
        return losses_of(networks["matting"], Batch.of(batch, batch.turns))

    def validate(self, networks: nn.ModuleDict) -> dict[str, float]:
        scores: defaultdict[str, list[Tensor]] = defaultdict(list)
        for crop in range(VALIDATION_CROPS):
            batch = Batch.of(self._held_out, np.full(len(self._held_out), crop))
            for name, value in scores_of(networks["matting"], batch).items():
                scores[f"rendered/{name}"].append(value)
        return {name: float(torch.stack(values).mean()) for name, values in scores.items()}
