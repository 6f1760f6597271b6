"""Loss and validation of the weights for subjects."""

from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from bundled_weights.muon import Muon
from bundled_weights.stage import ModuleStage
from bundled_weights.subjects.network import SubjectDecoder
from bundled_weights.subjects.samples import Batch, make_sample
from bundled_weights.subjects.views import Pair, read_pair
from gsanet.data.sample import SampleSpec
from gsanet.evaluation import region_similarity
from gsanet.model.mask_refiner import Memory, RefinerOutput, last_block, patch_masks
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.training.losses import mask_loss, outline_importance, score_loss
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

HIDDEN = 0.04
"""Share of the pairs whose second view is of another subject."""

NOISE = 0.25
"""Standard deviation of the noise in the features, which have 1. The same views come again in each epoch."""


class SubjectsStage(ModuleStage):
    """Trains on the *pairs* in a folder of *views*. The first ones are for validation."""

    name = "refine"
    optimizer = Muon

    def __init__(self, recipe: TrainingConfig, views: Path, pairs: list[Pair]) -> None:
        super().__init__(recipe)
        self._views, self.validation_parts = views, self.config.validate_frames
        self._pairs = pairs
        self.sample_names = [*range(self.validation_parts, len(self._pairs))]
        self.data = [f"{len(self.sample_names)} pairs of views"]

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """The pair of each view. Views are already encoded, so one pair sets the size of a step."""
        size = self._pairs[np.random.default_rng(step).choice(self.sample_names)].size
        same_size = [number for number in self.sample_names if self._pairs[number].size == size]
        first, other = map(int, rng.choice(same_size, 2))
        return SampleSpec((self.recipe.seed, step, index), (first, other if rng.random() < HIDDEN else first), size)

    def describe(self, spec: SampleSpec) -> str:
        return self._pairs[spec.items[0]].file(self._views).name

    def __getitem__(self, spec: SampleSpec) -> Batch:
        rng, (first, second) = np.random.default_rng(spec.seed), spec.items
        pairs = {number: read_pair(self._pairs[number].file(self._views)) for number in {first, second}}
        start = int(rng.integers(2))
        return make_sample(rng, pairs[first][start], pairs[second][1 - start], is_hidden=first != second)

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        """The mean loss of both views."""
        noise = NOISE * torch.randn(batch.features.shape[1:], device=batch.features.device)
        outputs = segment_pairs(model, batch._replace(features=batch.features + noise))
        first, second = map(self._loss_of, outputs, batch.truth.unbind(1), batch.weights.unbind(1))
        return (first + second) / 2, {"without_memory": first.detach(), "with_memory": second.detach()}

    def _loss_of(self, output: RefinerOutput, truth: Tensor, weights: Tensor) -> Tensor:
        mask = mask_loss(output.mask, truth, weights * outline_importance(truth, self.config.outline))
        patches = mask_loss(output.patches, F.interpolate(truth, output.patches.shape[2:], mode="area"))
        counts = weights > 0
        return mask + patches / 2 + score_loss(output.scores, (output.mask > 0) & counts, (truth > 0.5) & counts) / 4

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        return {"score": region_similarity(*self._predict(model, part)[1:])}

    def image_grid(self, model: Any) -> ImageArray:
        return image_grid([self._predict(model, part) for part in range(min(8, len(self._pairs)))])

    def _predict(self, model: SubjectDecoder, number: int) -> tuple[ImageArray, Mask, Mask]:
        """The second view of a pair, its true mask and the predicted one."""
        batch = self[SampleSpec((number,), (number, number), self._pairs[number].size)]
        _, output = segment_pairs(model, batch)
        return batch.rgb[0, 1].numpy(), batch.truth[0, 1, 0].numpy() > 0.5, output.mask[0, 0].numpy() > 0


def segment_pairs(model: SubjectDecoder, batch: Batch) -> tuple[RefinerOutput, RefinerOutput]:
    """Segments the first views without a memory, and the second ones with the memory of the first."""
    features = batch.features.float()

    def segment(view: int, memory: Memory | None) -> RefinerOutput:
        return model.segment(
            batch.rgb[:, view], batch.mask[:, view], features[:, view], batch.evidence[:, view], memory
        )

    first = segment(0, None)
    remembered = torch.where(batch.remembered.isnan(), first.logits.detach().sigmoid(), batch.remembered)
    return first, segment(1, Memory(last_block(features[:, 0]), patch_masks(remembered)))
