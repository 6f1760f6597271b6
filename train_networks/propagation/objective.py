"""What the propagation network learns from."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

import torch
from numpy.random import Generator
from torch import Tensor, nn

from train_networks.clips.library import Library, pick
from train_networks.propagation.batch import Batch, augment
from train_networks.propagation.loss import Prediction, losses_of, predict, scores_of
from train_networks.propagation.network import FrozenEncoder
from train_networks.propagation.samples import STYLES, render_frames
from train_networks.ring import Clips, Rendered
from train_networks.tracker.network import Autocast

_VALIDATION_BATCH = 8


class PropagationObjective:
    """An :class:`~train_networks.loop.Objective` with clips of a *library*.

    Args:
        tracker: an exported one. It segments some key frames.
        encoder: on the device.
        held_out: the clips of each validation set.
    """

    names: Sequence[str] = ("propagation",)
    unit = "samples"

    def __init__(
        self,
        library: Library,
        tracker: Path,
        encoder: FrozenEncoder,
        held_out: Mapping[str, Clips[None]],
        autocast: Autocast,
    ) -> None:
        self._library, self._tracker, self._held_out = library, tracker, held_out
        self._encoder, self._autocast = encoder, autocast

    def render(self, rng: Generator) -> Rendered[None]:
        return render_frames(self._library, pick(rng, STYLES), self._tracker, rng)

    def batches(self, rng: Generator, clips: Clips[None], count: int) -> list[Clips[None]]:
        return clips.split(count)

    def losses(self, rng: Generator, networks: nn.ModuleDict, batch: Clips[None]) -> dict[str, Tensor]:
        return losses_of(self._predict(networks, augment(rng, Batch.of(batch))))

    def validate(self, networks: nn.ModuleDict) -> dict[str, float]:
        scores: defaultdict[str, list[Tensor]] = defaultdict(list)
        for name, clips in self._held_out.items():
            for batch in clips.split(-(-len(clips) // _VALIDATION_BATCH)):
                for key, values in scores_of(self._predict(networks, Batch.of(batch))).items():
                    scores[f"{name}/{key}"].append(values)
        return {name: float(torch.cat(values).mean()) for name, values in scores.items()}

    def _predict(self, networks: nn.ModuleDict, batch: Batch) -> Prediction:
        with self._autocast():
            return predict(self._encoder, networks["propagation"], batch)
