"""What the tracker and the detector learn from."""

from collections.abc import Mapping, Sequence
from typing import cast

import numpy as np
import torch
from numpy.random import Generator
from torch import Tensor, nn

from gsanet.model.mask_refiner import MaskRefiner
from train_networks.clips.library import Library
from train_networks.detector.loss import detector_loss
from train_networks.detector.network import Detector
from train_networks.detector.views import WholePlan, crop_whole_views, plan_whole_views
from train_networks.held_out import Frames
from train_networks.ring import Clips, Rendered
from train_networks.tracker.canvas import PairLabels
from train_networks.tracker.encoder import open_encoder
from train_networks.tracker.loss import tracker_loss
from train_networks.tracker.network import Autocast, KeyframeNetworks
from train_networks.tracker.pairs import PairPlan, crop_pairs, plan_pairs
from train_networks.tracker.samples import render_pair
from train_networks.tracker.validation import score_pairs, stack_pairs

WHOLE_VIEWS = 0.75
"""Views of the detector for each pair of the tracker. They come from the same clips."""


class TrackerObjective:
    """An :class:`~train_networks.loop.Objective` with clips of a *library*.

    Args:
        held_out: the pairs of each validation set.
        validation: samples of each set.
    """

    names: Sequence[str] = ("tracker", "detector")
    unit = "pairs"

    def __init__(
        self,
        library: Library,
        held_out: Mapping[str, Sequence[Frames]],
        validation: int,
        device: torch.device,
        autocast: Autocast,
    ) -> None:
        self._library, self._validation, self._autocast = library, validation, autocast
        self._encoder = open_encoder(device)
        self._held_out = {name: stack_pairs(pairs, device) for name, pairs in held_out.items()}

    def render(self, rng: Generator) -> Rendered[PairLabels]:
        return render_pair(self._library, rng)

    def batches(self, rng: Generator, clips: Clips[PairLabels], count: int) -> list[tuple[PairPlan, WholePlan]]:
        with_kinds_first = np.argsort([not labels.has_kinds for labels in clips.labels], kind="stable")
        whole = clips.select(with_kinds_first[: max(count, round(WHOLE_VIEWS * len(clips)))])
        return [*zip(plan_pairs(rng, clips, count, augment=True), plan_whole_views(rng, whole, count), strict=True)]

    def losses(self, rng: Generator, networks: nn.ModuleDict, batch: tuple[PairPlan, WholePlan]) -> dict[str, Tensor]:
        (pairs, whole), own = batch, self._with_encoder(networks)
        return {
            "tracker": tracker_loss(own, crop_pairs(rng, pairs, augment=True)),
            "detector": detector_loss(own, crop_whole_views(rng, whole, augment=True)),
        }

    def validate(self, networks: nn.ModuleDict) -> dict[str, float]:
        scores = {}
        for name, pairs in self._held_out.items():
            torch.manual_seed(0)  # the prompts of a set do not depend on the other sets
            for key, value in score_pairs(self._with_encoder(networks), pairs, self._validation).items():
                scores[f"{name}/{key}"] = value
        return scores

    def _with_encoder(self, networks: nn.ModuleDict) -> KeyframeNetworks:
        decoder, detector = cast(MaskRefiner, networks["tracker"]), cast(Detector, networks["detector"])
        return KeyframeNetworks(self._encoder, decoder, detector, self._autocast)
