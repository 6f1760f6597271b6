"""Loss and validation of the decoder."""

from enum import IntEnum
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.data.prompts import draw_clicks
from gsanet.data.sample import SampleSpec
from gsanet.model.mask_refiner import MaskRefiner, Memory, RefinerOutput, last_block, patch_masks
from gsanet.model.refiner_task import Task
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.training.losses import mask_loss, outline_importance, score_loss
from gsanet.utils.types import ImageArray
from train_networks.clips.layers import Size
from train_networks.clips.library import pick
from train_networks.precision import lower_precision, mixed_precision
from train_networks.samples import Samples
from train_networks.tracker.prompts import Proposals, choose_task, click_on_errors
from train_networks.tracker.samples import Batch, make_sample, make_segment_sample
from train_networks.tracker.segments import Segments
from train_networks.views import StoredViews, ViewStage, group_by_size, size_of

HIDDEN = 0.12
"""Share of the pairs whose second view is of another clip."""

OWNERS = 0.17
"""Share of the samples that are drawn among the subjects with belongings. Without them, the decoder drops half."""

MISLED, FALSE_AREA = 0.13, 0.1
"""Share of those among the subjects to which GSA-Net adds background, and its least area relative to them."""

NOISE = 0.2
"""Standard deviation of the noise in the features, which have 1. The same views come again in each epoch."""

REMEMBERED_IOU = 0.6
"""The network's own mask joins the memory from this IoU on. The engine remembers only good masks, too."""


class Source(IntEnum):
    """What the object of a sample is. It is the first item of a :class:`SampleSpec`; the numbers of clips follow."""

    THING = 0
    SEGMENT = 1
    SUBJECT = 2


class TrackerStage(ViewStage):
    """Trains on the *views*, with the *proposals* of the trained detector.

    The first clips have *segments* of the background, too. A user shows one in the *segment_share* of the samples.
    """

    def __init__(
        self,
        recipe: TrainingConfig,
        views: Samples[StoredViews],
        proposals: Samples[Proposals],
        segments: Samples[Segments],
        segment_share: float,
    ) -> None:
        super().__init__(recipe, views)
        self._proposals, self._segments, self._segment_share = proposals, segments, segment_share
        numbers = range(self.validation_parts, len(segments))
        self._with_segments = group_by_size([number for number in numbers for _ in segments[number].masks])
        """The number of the clip of each segment."""
        with_belongings, misled = [], []
        for number in self.sample_names:
            stored = views[number]
            if _has_belongings(stored):
                with_belongings.append(number)
            if _has_false_positives(stored):
                misled.append(number)
        self._with_belongings, self._misled = group_by_size(with_belongings), group_by_size(misled)

    def draw(self, rng: np.random.Generator, step: int, index: int, size: Size) -> SampleSpec:
        """A segment, a subject with belongings or with a misleading map, or two clips with things."""
        spec, choice = super().draw(rng, step, index, size), rng.random()
        for share, source, numbers in (
            (self._segment_share, Source.SEGMENT, self._with_segments[spec.size]),
            (OWNERS, Source.SUBJECT, self._with_belongings[spec.size]),
            (MISLED, Source.SUBJECT, self._misled[spec.size]),
        ):
            if numbers and 0 <= choice < share:
                return SampleSpec(spec.seed, (source, pick(rng, numbers)), spec.size)
            choice -= share
        return SampleSpec(spec.seed, (Source.THING, *spec.items), spec.size)

    def describe(self, spec: SampleSpec) -> str:
        return f"{Source(spec.items[0]).name.lower()} of clip {spec.items[1]}"

    def __getitem__(self, spec: SampleSpec) -> Batch:
        rng, source, number, other = np.random.default_rng(spec.seed), *spec.items[:2], spec.items[-1]
        clip = (self.samples[number], self._proposals[number])
        if source == Source.SEGMENT:
            return make_segment_sample(rng, clip, self._segments[number])
        if source == Source.SUBJECT:
            return make_sample(rng, Task.SUBJECT, clip, clip)
        is_hidden = other != number and rng.random() < HIDDEN
        second = (self.samples[other], self._proposals[other]) if is_hidden else clip
        return make_sample(rng, choose_task(rng), clip, second)

    def loss(self, model: Any, batch: Any) -> tuple[Tensor, dict[str, Tensor]]:
        """The mean loss of both views."""
        if batch.has_second_pass.any():
            _prepare_second_pass(model, batch)
        noise = NOISE * torch.randn(batch.features.shape[1:], device=batch.features.device)
        outputs = segment_pairs(model, batch._replace(features=batch.features + lower_precision(noise)))
        first, second = map(self._loss_of, outputs, batch.truth.unbind(1), batch.weights.unbind(1), strict=True)
        return (first + second) / 2, {"without_memory": first.detach(), "with_memory": second.detach()}

    def _loss_of(self, output: RefinerOutput, truth: Tensor, weights: Tensor) -> Tensor:
        mask = mask_loss(output.mask, truth, weights * outline_importance(truth, self.config.outline))
        patches = mask_loss(output.patches, F.interpolate(truth, output.patches.shape[2:], mode="area"))
        return mask + patches / 2 + score_loss(output.scores, output.mask > 0, truth > 0.5) / 4

    def validate_part(self, model: Any, part: int) -> dict[str, float]:
        """IoU by task without a memory, and with it. The photographs of these clips are also in others."""
        batch = self._held_out(part)
        first, second = (
            float(own) for own in map(_iou, segment_pairs(model, batch), batch.truth.unbind(1), strict=True)
        )
        scores = {"score": (first + second) / 2, Task(int(batch.task[0, 0])).name.lower(): first, "memory": second}
        if part < len(self._segments) and len(self._segments[part].masks):
            batch = self[SampleSpec((part,), (Source.SEGMENT, part), size_of(part))]
            scores["segment"] = float(_iou(_segment(model, batch, 0, batch.clicks), batch.truth[:, 0]))
        return scores

    def image_grid(self, model: Any) -> ImageArray:
        """Image, soft mask, true mask and result of both views."""
        rows = []
        for batch in map(self._held_out, range(min(8, self.validation_parts))):
            row = []
            for image, truth, output in zip(batch.image[0], batch.truth[0], segment_pairs(model, batch), strict=True):
                row += [image[:3].permute(1, 2, 0), image[3], truth[0], output.mask[0, 0].sigmoid()]
            rows.append([values.contiguous().numpy() for values in row])
        return image_grid(rows)

    def _held_out(self, part: int) -> Batch:
        return self[SampleSpec((part,), (Source.THING, part), size_of(part))]


def _has_belongings(stored: StoredViews) -> bool:
    """Whether the thing in the middle of the crop has belongings."""
    return any(thing.owner == stored.focus for thing in stored.things.values())


def _has_false_positives(stored: StoredViews) -> bool:
    """Whether GSA-Net adds much background to the thing in the middle of the crop, unless that is held."""
    ids = stored.ids[:, ::2, ::2]
    false_area = np.count_nonzero(stored.found[ids == 0] > 127)
    return not stored.things[int(stored.focus)].owner and bool(false_area > FALSE_AREA * np.sum(ids == stored.focus))


def segment_pairs(model: MaskRefiner, batch: Batch) -> tuple[RefinerOutput, RefinerOutput]:
    """Segments the first views from their prompts, and the second ones with the memory of the first."""
    first = _segment(model, batch, 0, batch.clicks)
    is_own = batch.has_own_memory & (_iou(first, batch.truth[:, 0]) > REMEMBERED_IOU)
    remembered = torch.where(is_own[:, None, None, None], first.logits.detach().sigmoid(), batch.remembered)
    memory = Memory(last_block(batch.features[:, 0]), patch_masks(remembered))
    return first, _segment(model, batch, 1, None, memory)


def _segment(
    model: MaskRefiner, batch: Batch, view: int, clicks: Tensor | None, memory: Memory | None = None
) -> RefinerOutput:
    """Without clicks and without a memory, their layers add zeros. So they can be left out."""
    inputs = model.normalize(batch.image[:, view]).contiguous(memory_format=torch.channels_last)
    clicks = None if clicks is None else clicks.float()
    with mixed_precision():
        output = model.segment(
            inputs, batch.features[:, view], clicks, memory, batch.detected[:, view], batch.task[:, view]
        )
    return RefinerOutput._make(logits.float() for logits in output)


def _iou(output: RefinerOutput, truth: Tensor) -> Tensor:
    """(B,). It is 1 for two empty masks."""
    mask, true_mask = output.mask > 0, truth > 0.5
    return ((mask & true_mask).sum((1, 2, 3)) + 1) / ((mask | true_mask).sum((1, 2, 3)) + 1)


@torch.no_grad()
def _prepare_second_pass(model: MaskRefiner, batch: Batch) -> None:
    """Replaces soft masks by the model's predictions, and mostly adds clicks on their errors, in place.

    Users click where the network is certain and wrong. Random errors do not teach it to give way there (Sofiiuk et al.,
    "Reviving Iterative Training with Mask Guidance for Interactive Segmentation", 2021).
    """
    rng, rows = np.random.default_rng(int(torch.randint(2**31, ()))), batch.has_second_pass.nonzero()[:, 0]
    chosen = Batch._make(tensor[rows] for tensor in batch)
    maps = _segment(model, chosen, 0, chosen.clicks).logits.sigmoid()[:, 0].cpu().numpy()
    truths = (F.interpolate(chosen.truth[:, 0], scale_factor=2.0, mode="bilinear")[:, 0] > 0.5).cpu().numpy()
    for row, mask, truth in zip(rows, maps, truths, strict=True):
        clicks = batch.clicks[row, 0].cpu().numpy()
        if rng.random() < 0.6:
            mask = np.rint(mask)
            added = click_on_errors(rng, mask, truth)
            clicks = np.where(added == 0, clicks, added)
        batch.clicks[row, 0] = torch.from_numpy(clicks)
        batch.image[row, 0, 3] = torch.from_numpy(255 * draw_clicks(mask, clicks))
