"""Stage 2: trains both streams and the slots on videos (docs/method.md, section 8.3)."""

import logging
from collections.abc import Collection, Iterator, Sequence
from copy import copy
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import torch
from torch import Tensor

from gsanet.data.datasets import DistractorSet, MixedDataset, SaliencyDataset, SyntheticDataset, VideoDataset
from gsanet.data.flow_info import describe_flow, dis_methods, flow_command, method_of
from gsanet.data.layout import FLOW, GT, Video, image_pairs, sequences
from gsanet.data.sample import FlowVariation, Sample, SampleSpec, collate
from gsanet.evaluation.metrics import boundary_accuracy, region_similarity
from gsanet.flow.dis import DIS_METHODS
from gsanet.model.input_size import network_size
from gsanet.model.network import GSANet
from gsanet.segment.networks.references import reference_indices
from gsanet.segment.options import Options
from gsanet.training.cluster import is_first
from gsanet.training.config import TrainingConfig
from gsanet.training.log import image_grid
from gsanet.training.loop import run_stage
from gsanet.training.losses import total_loss
from gsanet.training.sampling import EpochSampler, GroupSampler, WeightedSampler
from gsanet.training.stage import Stage
from gsanet.training.stage_config import VideoSource
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask
from gsanet.utils.processes import Progress
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_size
from gsanet.video.inputs.image_sequence import RGB, shorten_list

log = logging.getLogger("gsanet")

_TRAINING_VIDEOS, _TRAINING_FRAMES = 4, 8
"""Videos, and frames of each, that a run without held-out data scores. They only show whether it has learned."""


def _available_flow(variation: FlowVariation, datasets: Sequence[Path]) -> FlowVariation:
    """Flow settings of the recipe. Switches to computed DIS flow if the datasets have no ``FLOW/`` folder.

    ``gaps`` and ``require_folder`` turn this off.
    """
    has_flow = any((folder / FLOW).is_dir() or any(folder.glob(f"*/{FLOW}")) for folder in datasets)
    if variation.gaps or variation.require_folder or has_flow:
        return variation
    if is_first():
        log.warning(
            "no %s in %s: training on DIS flow (%s writes RAFT flow)", FLOW, datasets[0], flow_command(datasets[0])
        )
    return replace(variation, gaps=(1,))


def _takes_part(source: VideoSource, recipe: TrainingConfig) -> bool:
    """Whether a run uses this dataset. Logs a warning for an optional one that is missing."""
    folder = Path(recipe.data) / source.path
    is_left_out = source.optional and not folder.is_dir()
    if is_left_out and is_first():
        log.warning("no folder %s: training without this dataset", folder)
    return not is_left_out


class TrainStage(Stage):
    """Stage 2."""

    name = "train"

    def __init__(self, recipe: TrainingConfig, cache: Path, progress: Progress | None = None) -> None:
        super().__init__(recipe)
        config, cache_folder = self.config, cache if self.config.cache else None
        if config.references == "shared":
            self.samples_per_step //= config.group
        sources = [config.videos[0], *(source for source in config.videos[1:] if _takes_part(source, recipe))]
        folders = [recipe.data_set(source.path) for source in sources]
        variation = _available_flow(config.flow, folders)
        videos_of = [videos_with_masks(folder, need_flow=not variation.gaps) for folder in folders]
        videos_of[0], held_out = split_videos(videos_of[0], config.held_out)
        self.data = [
            describe_videos(folder, videos, variation) for folder, videos in zip(folders, videos_of, strict=True)
        ]
        self._flow_methods = dis_methods(variation.dis)
        if not variation.gaps:
            flow_folders = [path for videos in videos_of for path in _flow_folders(videos)]
            self._flow_methods = list(dict.fromkeys(method_of(path) for path in flow_folders))
        images: SaliencyDataset | None = None
        if config.synthetic or config.distractor:
            pairs = image_pairs(recipe.data_set("DUTS_train"), check_sizes=False)
            images = SaliencyDataset(pairs, cache_folder, long_side=recipe.pretrain.long_side, progress=progress)
        distractors = DistractorSet(images, config.distractor, config.motion) if images else None
        video_sets = [
            VideoDataset(
                videos, cache_folder, long_side=config.long_side, augmentation=config.augmentation,
                variation=variation, distractors=distractors, stride=self.mask_stride, progress=progress,
            )
            for videos in videos_of
        ]  # fmt: skip
        frames_of = [data.masked_of for data in video_sets]
        self.sampler: GroupSampler
        if config.sampler == "epoch":
            self.sampler = EpochSampler(frames_of, config.group, recipe.seed, shared=config.references == "shared")
        else:
            self.sampler = WeightedSampler(frames_of, [source.weight for source in sources], config.group)
        self.sets: list[VideoDataset | SyntheticDataset] = [*video_sets]
        self.sample_names = [(data.names, data.masked_of) for data in video_sets]
        if config.synthetic and images:
            self.sets.append(SyntheticDataset(
                images, augmentation=config.augmentation, variation=variation,
                motion=config.motion, stride=self.mask_stride,
            ))  # fmt: skip
            self.sample_names.append(images.item_names)
        self.dataset = MixedDataset(*self.sets)
        # Validation and image grids use flow without augmentation: the images in FLOW/, or the default DIS flow to the
        # next frame.
        plain_flow = FlowVariation(gaps=(1,) if variation.gaps else (), dis=(DIS_METHODS[Options().flow],))
        self.validation_set = VideoDataset(
            held_out or videos_of[0], cache_folder, long_side=config.long_side, variation=plain_flow, progress=progress
        )
        self.validation_parts = len(held_out)
        if not held_out and config.validate_frames:
            self.training_parts = min(len(videos_of[0]), _TRAINING_VIDEOS)
        self._first_images = [video.frames[0].rgb for video in held_out or videos_of[0]]

    def draw(self, rng: np.random.Generator, step: int, index: int, size: tuple[int, int]) -> SampleSpec:
        """Sample spec of a group: frames of a video, or one image with synthetic motion."""
        seed = (self.recipe.seed, step, index)
        if self.config.synthetic and rng.random() < self.config.synthetic:
            source = len(self.sets) - 1
            image = int(rng.integers(len(self.sets[source].item_names)))
            return SampleSpec(seed, (image,) * self.config.group, size, source)
        source, frames = self.sampler(rng, step * self.samples_per_step + index)
        return SampleSpec(seed, frames, size, source)

    def describe(self, spec: SampleSpec) -> str:
        data, prefix = self.sets[spec.source], ""
        if isinstance(data, VideoDataset):
            prefix = next(
                f"{name}/" for name, frames in zip(data.names, data.frames_of, strict=True) if spec.items[0] in frames
            )
        return ", ".join(dict.fromkeys(prefix + data.item_names[i] for i in spec.items))

    def loss(self, model: GSANet, batch: Sample) -> tuple[Tensor, dict[str, Tensor]]:
        """Sum of the losses of the ten supervised maps."""
        rgb, flow = (model.normalize(x).contiguous(memory_format=torch.channels_last) for x in (batch.rgb, batch.flow))
        group, mask = self.config.group, batch.mask.float() / 255
        if self.config.references == "shared":
            output = model.forward_groups(rgb, flow, group)
        else:
            grouped = [x.view(-1, group, *x.shape[1:]) for x in (rgb, flow)]
            bank = model.encode_references(grouped[0][:, 1:], grouped[1][:, 1:])
            # Convolutions are slow on a slice of a batch, because its memory is not contiguous.
            first = [x[:, 0].contiguous(memory_format=torch.channels_last) for x in grouped]
            output, mask = model(first[0], first[1], bank), mask[::group]
        return total_loss(output.float(), mask, self.config.outline, self.config.loss_stride)

    def validate_part(self, model: GSANet, part: int) -> dict[str, float]:
        """Mean J and F of one sequence, over evenly spaced frames. J is the score.

        A comparison with the initial weights has the input size, flow size and references of ``gsanet segment``. At the
        training size, a step could beat these weights only because they never saw that size.
        """
        data, size = self.validation_set, self.config.sizes[0]
        frames, references = data.masked_of[part], self.reference_frames(part)
        if self.compares_with_start:
            data = copy(data)
            data.variation = replace(data.variation, long_side=model.config.flow_size or Options().flow_size)
            size = network_size(*read_size(self._first_images[part]), model.config)
        count = self.config.validate_frames // self.validation_parts if self.validation_parts else _TRAINING_FRAMES
        predictions = self._predict(model, data, references, frames[:: max(1, len(frames) // max(1, count))], size)
        pairs = [(object_mask(probability), truth) for _, _, probability, truth, _ in predictions]
        j, f = (float(np.mean([metric(*pair) for pair in pairs])) for metric in (region_similarity, boundary_accuracy))
        return {"score": j, "F": f, self.validation_set.names[part]: j}

    def reference_frames(self, part: int) -> Sequence[int]:
        """The frames among which the validation of one sequence chooses its references."""
        return (self.validation_set.frames_of if self.compares_with_start else self.validation_set.masked_of)[part]

    def image_grid(self, model: GSANet) -> ImageArray:
        """Image grid with two frames of each of four videos.

        Each row has the frame, flow, ground truth, prediction, and the fine foreground maps of both streams.
        """
        rows = []
        for frames in self.validation_set.masked_of[:4]:
            selected = frames[:: max(1, len(frames) // 2)][:2]
            for rgb, flow, p, gt, maps in self._predict(
                model, self.validation_set, frames, selected, self.config.sizes[0]
            ):
                fine = [maps[name] for name in ("fine_fg_rgb", "fine_fg_flow") if name in maps]  # none without slots
                rows.append([rgb, flow, gt, p, *fine])
        return image_grid(rows)

    def save(self, model: GSANet, path: Path, info: dict[str, Any]) -> None:
        super().save(model, path, {**info, "flow": self._flow_methods})

    def _predict(
        self, model: GSANet, data: VideoDataset, frames: Sequence[int], selected: Sequence[int], size: tuple[int, int]
    ) -> Iterator[tuple[Any, ...]]:
        """Image, flow, prediction, mask and slot maps of the *selected* frames. The references come from *frames*."""
        device = next(model.parameters()).device

        def load(numbers: Sequence[int]) -> Sample:
            return collate([data[SampleSpec((0,), (n,), size)] for n in numbers])

        references = load([frames[i] for i in reference_indices(len(frames), model.config.references)])
        bank = model.encode_references(
            *(model.normalize(x.to(device)).unsqueeze(0) for x in (references.rgb, references.flow))
        )
        for number in selected:
            sample = load([number])
            output = model(model.normalize(sample.rgb.to(device)), model.normalize(sample.flow.to(device)), bank)
            p = output.probability[0, 0].cpu().numpy()
            maps = {k: m.float()[0, 0].cpu().numpy() for k, m in output.slot_maps().items()}
            rgb, flow = (x[0].permute(1, 2, 0).numpy() for x in (sample.rgb, sample.flow))
            yield rgb, flow, p, sample.mask[0, 0].numpy() > 127, maps


def videos_with_masks(folder: Path, need_flow: bool) -> list[Video]:
    """List the videos of *folder* with at least one mask. Logs the number of frames without a mask.

    Raises:
        GsanetError: there is no mask, or as :func:`gsanet.data.layout.sequences`.
    """
    videos = sequences(folder, need_flow=need_flow, check_sizes=False)
    masked = [bool(frame.gt) for video in videos for frame in video.frames]
    if not any(masked):
        raise GsanetError(f"no masks in {folder}: put them into {GT} beside {RGB}, each with the name of its image")
    if unmasked := masked.count(False):
        log.warning("%s: %d of %d frames have no mask; training learns from the others", folder, unmasked, len(masked))
    return [video for video in videos if any(frame.gt for frame in video.frames)]


def _flow_folders(videos: Sequence[Video]) -> list[Path]:
    return list(dict.fromkeys(frame.flow.parent for video in videos for frame in video.frames if frame.flow))


def describe_videos(folder: Path, videos: Sequence[Video], variation: FlowVariation) -> str:
    """Describe a dataset for the log of a run: name, size and optical flow."""
    frames = sum(len(video.frames) for video in videos)
    flow = f"DIS ({', '.join(variation.dis)}), computed during training"
    if not variation.gaps:
        flow = " and ".join(dict.fromkeys(describe_flow(path) for path in _flow_folders(videos)))
    count = f"{len(videos):,} sequence{'s' if len(videos) > 1 else ''}"
    return f"{folder.name}: {count}, {frames:,} frames; flow: {flow}"


def split_videos(videos: Sequence[Video], held_out: Sequence[str]) -> tuple[list[Video], list[Video]]:
    """Split videos into those for training and those for validation.

    Raises:
        GsanetError: a held-out name is not a sequence, or no sequence is left for training.
    """
    names = [video.name for video in videos]
    unknown = [name for name in held_out if name not in names]
    if unknown:
        raise GsanetError(
            f"train.held_out has unknown sequences: {', '.join(unknown)}; there are {shorten_list(names, 30)}. "
            "Use --set train.held_out= to train on all of them"
        )
    training = [video for video in videos if video.name not in held_out]
    if not training:
        raise GsanetError("train.held_out contains every sequence: remove some of them to train on")
    return training, [video for video in videos if video.name in held_out]


def train(
    recipe: TrainingConfig,
    out: Path,
    *,
    pretrained: Path | None,
    quiet: bool = False,
    progress: Progress | None = None,
    fixed: Collection[str] = (),
) -> Path:
    """Run stage 2 (:func:`gsanet.training.loop.run_stage`).

    Args:
        pretrained: weights of stage 1 or of a video model. None starts both streams from ImageNet weights.
    """
    if pretrained is None and is_first() and not (out / "last.pt").is_file():
        encoder = "random" if recipe.backbone_weights == "none" else recipe.backbone_weights or "ImageNet"
        log.warning(
            "no --pretrained: both streams start from %s weights, without stage 1. To use stage 1, pass "
            "best.safetensors of `gsanet pretrain`",
            encoder,
        )
    return run_stage(TrainStage, GSANet, recipe, out, pretrained, quiet=quiet, progress=progress, fixed=fixed)
