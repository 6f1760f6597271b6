"""The trainer of ``gsanet refiner``. It serves the recipes and run folders of that command.

``bundled_weights/tracker`` trains the bundled decoder, and gets all new work. It cannot continue these runs: it has
other samples, and learns from non-commercial weights.
"""

from collections import defaultdict
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from torch import Tensor

from gsanet.compat.data_refiner_dataset import RefinerDataset, RefinerSample
from gsanet.compat.data_refiner_views import ViewGroup, ViewStore
from gsanet.data.datasets import DistractorSet
from gsanet.data.layout import Video, sequences
from gsanet.data.mask_file import list_masks
from gsanet.data.prompts import click_on_errors, draw_clicks
from gsanet.data.sample import SampleSpec
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.mask_refiner import MaskRefiner, Memory, RefinerOutput, last_block, patch_masks
from gsanet.runtime.onnx.weights import read_refiner
from gsanet.runtime.precision import choose_precision
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.training.config import TrainingConfig, model_of_run
from gsanet.training.loop import run_stage
from gsanet.training.losses import mask_loss, outline_importance, score_loss
from gsanet.training.pretrain import ImageStage
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import Progress
from gsanet.video.color.brightness import brighten_shadows
from gsanet.weights.checkpoint import AnyModel, load_any, load_saliency
from gsanet.weights.file_hash import hash_weights
from gsanet.weights.packaged import REFINER, find_refiner
from gsanet.weights.transfer import init_from_imagenet

_OWN_ERRORS = 4
"""Every fourth sample without earlier frames has the model's own errors (:func:`_click_on_predictions`)."""

_NOISE = 0.2
"""Standard deviation of the noise in the features, which have 1. The same views come again in each epoch."""


class RefineStage(ImageStage):
    """Stage 3.

    Args:
        image_model: weights of stage 1, whose predictions are masks to correct.

    Raises:
        GsanetError: an input size of the recipe does not suit the network.
    """

    name = "refine"

    def __init__(
        self, image_model: Path, recipe: TrainingConfig, cache: Path, progress: Progress | None = None
    ) -> None:
        if any(side % REFINER_MULTIPLE for size in recipe.refine.sizes for side in size):
            raise GsanetError(f"refine.sizes must be multiples of {REFINER_MULTIPLE}, got {recipe.refine.sizes}")
        super().__init__(recipe, cache, progress)
        self._image_model = load_saliency(image_model)
        config = self.config
        segments = list_masks(recipe.data_set(config.segments)) if config.segments else {}
        files = [segments.get(name) for name in self.images.item_names]
        order = sorted(np.random.default_rng(recipe.seed).permutation(len(files)), key=lambda number: not files[number])
        groups = [
            ViewGroup(int(number), config.sizes[i % len(config.sizes)], files[number])
            for i, number in enumerate(order[: config.images or None])
        ]
        if config.video_share:
            for source in config.videos:
                videos = sequences(recipe.data_set(source.path))  # runs with other held-out videos share the views
                groups += [ViewGroup(video, size) for video in videos for size in dict.fromkeys(config.sizes)]
                self.data.append(f"{source.path}: {sum(v.name not in config.held_out for v in videos)} videos")
        self._encoder = MaskRefiner(recipe.model).eval()
        init_from_imagenet(self._encoder, recipe.backbone_weights)
        self._in_bfloat16 = recipe.precision != "float32" and choose_precision("auto", torch.device("cpu")) != "float32"
        distractors = DistractorSet(self.images, config.distractor, config.motion)
        stamp: tuple[object, ...] = (recipe.backbone_weights, recipe.model.backbone, hash_weights(image_model))
        stamp += tuple(file.stat().st_mtime_ns for file in files if file)
        self.views = ViewStore(groups, distractors, config.augmentation, self._encode, cache, stamp, progress)
        self.dataset = RefinerDataset(self.views, only_clicks=config.only_clicks)
        self._numbers: dict[tuple[tuple[int, int], bool], list[int]] = defaultdict(list)
        for number, group in enumerate(groups):
            if isinstance(group.source, int) or group.source.name not in config.held_out:
                self._numbers[group.size, isinstance(group.source, Video)].append(number)

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """Sample spec of two groups of views: that of the object, and another one."""
        numbers = self._numbers[size, bool(rng.random() < self.config.video_share)]
        return SampleSpec((self.recipe.seed, step, index), tuple(int(i) for i in rng.choice(numbers, 2)), size)

    def describe(self, spec: SampleSpec) -> str:
        source = self.views.groups[spec.items[0]].source
        return self.images.item_names[source] if isinstance(source, int) else source.name

    def loss(self, model: MaskRefiner, batch: RefinerSample) -> tuple[Tensor, dict[str, Tensor]]:
        """Sum of the losses of the mask, its patches and its scores."""
        if not batch.memory_masks.shape[1]:
            _click_on_predictions(model, RefinerSample(*(tensor[::_OWN_ERRORS] for tensor in batch)))
        output = _segment(model, batch._replace(features=batch.features + _NOISE * torch.randn_like(batch.features[0])))
        truth = batch.mask.float() / 255

        def loss_of(logits: Tensor) -> Tensor:
            target = F.adaptive_avg_pool2d(truth, (logits.shape[-2], logits.shape[-1]))
            return mask_loss(logits.float(), target, outline_importance(target, self.config.outline))

        mask, patches = loss_of(output.mask), loss_of(output.patches)
        scores = score_loss(output.scores.float(), output.mask > 0, truth > 0.5)
        terms = {"mask": mask.detach(), "patches": patches.detach(), "scores": scores.detach()}
        return mask + patches / 2 + scores / 4, terms

    def inputs(self, model: MaskRefiner, images: Tensor) -> Tensor:
        """Normalized images with the masks that the image model predicts."""
        brighter = [brighten_shadows(image) for image in images.permute(0, 2, 3, 1).cpu().numpy()]
        images = torch.from_numpy(np.stack(brighter)).permute(0, 3, 1, 2).to(images.device)
        return model.normalize(torch.cat([images, self._predict_masks(images)], dim=1))

    @torch.no_grad()
    def _predict_masks(self, images: Tensor) -> Tensor:
        """Masks of *images* (B,3,H,W) at half the size, where the image model makes more errors: uint8 (B,1,H,W)."""
        model = self._image_model.to(images.device)
        small = F.interpolate(model.normalize(images), scale_factor=0.5, mode="area")
        masks = F.interpolate(model(small).logits.float().sigmoid(), images.shape[-2:], mode="bilinear")
        return (255 * masks).round().to(torch.uint8)

    @torch.no_grad()
    def _encode(self, images: NDArray[np.uint8]) -> tuple[NDArray[np.uint8], NDArray[np.float16]]:
        """Predicted masks (V,h,w) and features (V,n,C) of *images* (V,h,w,3), for the stored views."""
        batch = torch.from_numpy(images).permute(0, 3, 1, 2)
        with torch.autocast("cpu", enabled=self._in_bfloat16):
            masks = self._predict_masks(batch)
            features = self._encoder.encode(self._encoder.normalize(torch.cat([batch, masks], dim=1))[:, :3])
        return masks[:, 0].numpy(), features.half().numpy()


def _segment(model: MaskRefiner, batch: RefinerSample) -> RefinerOutput:
    inputs = model.normalize(batch.image).contiguous(memory_format=torch.channels_last)
    return model.segment(inputs, batch.features.float(), batch.clicks.float(), _memory(batch))


@torch.no_grad()
def _click_on_predictions(model: MaskRefiner, batch: RefinerSample) -> None:
    """Replaces the masks of *batch* by the model's predictions, and adds clicks on their errors, in place.

    Users click where the network is certain and wrong. Random errors do not teach it to give way there (Sofiiuk et al.,
    "Reviving Iterative Training with Mask Guidance for Interactive Segmentation", 2021).
    """
    rng = np.random.default_rng(int(torch.randint(2**31, ())))
    predicted = (_segment(model, batch).logits > 0).float().cpu().numpy()
    truths = (F.interpolate(batch.mask.float(), scale_factor=2.0, mode="bilinear") > 127).cpu().numpy()
    for image, (clicks,), (mask,), (truth,) in zip(batch.image, batch.clicks, predicted, truths, strict=True):
        added = click_on_errors(rng, mask, truth)
        drawn = np.where(added == 0, clicks.cpu().numpy(), added)
        clicks.copy_(torch.from_numpy(drawn))
        image[3].copy_(torch.from_numpy(255 * draw_clicks(mask, drawn)))


def _memory(batch: RefinerSample) -> Memory:
    """The earlier frames of the samples. It may be empty: with several processes, each step must use all weights."""
    masks = patch_masks(batch.memory_masks.flatten(0, 1)[:, None].float() / 255)
    return Memory(last_block(batch.memory.float()), masks.reshape(*batch.memory.shape[:2], 4))


def train_refiner(
    recipe: TrainingConfig,
    out: Path,
    *,
    image_model: Path,
    pretrained: Path | None = None,
    quiet: bool = False,
    progress: Progress | None = None,
    stage: type[RefineStage] = RefineStage,
) -> Path:
    """Run stage 3 (:func:`gsanet.training.loop.run_stage`). Its best weights are for ``gsanet export``.

    Args:
        image_model: weights of stage 1.
        pretrained: weights of another stage 3, an exported network, or ``lite``. None starts from those of DINOv2.
        stage: a subclass with other samples or another optimizer.
    """
    load: Callable[[Path], AnyModel] = load_any
    if pretrained is not None and (pretrained.suffix == ".onnx" or str(pretrained) == REFINER):
        # The export has folded the statistics of the batch norms into the convolutions.
        pretrained, recipe, load = find_refiner(pretrained), replace(recipe, norm="frozen"), load_refiner
        # A run keeps its own heads: the packaged network of another release may have had others.
        start = model_of_run(out) or read_refiner(pretrained)[0]
        recipe = replace(recipe, model=replace(recipe.model, heads=start.heads))
    open_stage = partial(stage, image_model)
    return run_stage(open_stage, MaskRefiner, recipe, out, pretrained, quiet=quiet, progress=progress, load=load)
