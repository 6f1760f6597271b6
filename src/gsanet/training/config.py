"""Training recipe: all settings of a run, read from a TOML file and changed with ``--set``."""

import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict, field, replace
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field

from gsanet.data.augment import Augmentation
from gsanet.data.sample import FlowVariation
from gsanet.data.synthetic import SyntheticMotion
from gsanet.model.config import VARIANTS, GSANetConfig, variant
from gsanet.model.input_size import SMALLEST
from gsanet.training.recipes import find_recipe
from gsanet.utils.config import (
    ConfigError,
    ConfigProblem,
    Name,
    NonNegativeFloat,
    NonNegativeInt,
    PositiveFloat,
    PositiveInt,
    Probability,
    config_dataclass,
    parse_config,
)
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_INPUT_SIDE
from gsanet.utils.text_files import FileFormatError, parse_toml
from gsanet.weights.imagenet import pretrained_normalization

NORMS = ("batch", "synchronised", "frozen")
"""Deprecated: choices of :attr:`TrainingConfig.norm`."""

RECIPE = "recipe.toml"
"""File in the folder of a run with its recipe."""

Unlimited = Annotated[float, Field(ge=0, allow_inf_nan=True)]
"""Limit that ``inf`` removes."""

Side = Annotated[int, Field(ge=SMALLEST, le=MAX_INPUT_SIDE)]
"""Side of the network's input, in pixels."""


@config_dataclass
class VideoSource:
    """Training dataset of stage 2."""

    path: Name
    """Folder in the data layout, below ``data`` or absolute."""
    weight: PositiveFloat = 1.0
    """Sampling weight relative to the other datasets (``sampler = "weighted"``)."""
    optional: bool = False
    """Whether a run leaves out this dataset, with a warning, if its folder is missing."""


@config_dataclass
class StageConfig:
    """Settings of one training stage. The defaults suit the model ``lite`` on a CPU."""

    steps: NonNegativeInt = 2000
    """Optimizer steps of the whole run; 0 saves the initial weights."""
    batch: PositiveInt = 8
    """Images per step, over all processes. In stage 2: frames to predict."""
    accumulate: PositiveInt = 1
    """Micro-batches per step in each process. More of them need less memory, for the same step."""
    group: PositiveInt = 4
    """Stage 2: frames that are sampled together from one video."""
    references: Literal["shared", "own"] = "shared"
    """Stage 2: reference frames. ``shared``: all frames of a group are predicted and are references of each other, at
    no extra cost. ``own``, as published: the first frame is predicted, and the others are its references, encoded
    without gradient."""
    sizes: Annotated[tuple[tuple[Side, Side], ...], Field(min_length=1)] = ((256, 256),)
    """Input sizes (height, width). Each step uses a random size."""
    lr: NonNegativeFloat = 1e-3
    """Peak learning rate, after the warmup."""
    lr_end: NonNegativeFloat = 1e-5
    """Final learning rate, at the end of a cosine decay."""
    warmup: NonNegativeInt = 100
    """Steps of linear warmup."""
    backbone_lr: NonNegativeFloat = 0.3
    """Learning rate of the backbones, as a fraction of ``lr``."""
    weight_decay: NonNegativeFloat = 1e-2
    """Weight decay of AdamW; 0 gives plain Adam."""
    clip: Unlimited = 5.0
    """Maximum norm of the gradient; 0 turns clipping off."""
    ema: NonNegativeFloat = 0.998
    """Decay of the moving average of the weights. The average is validated and saved; 0 saves the last weights. From 1
    on, the average covers a constant fraction of the run (:class:`gsanet.training.checkpoint.ModelEma`)."""
    loss_stride: PositiveInt = 2
    """Stride of the masks in the loss, relative to the input. The output of an edge head is compared at full input
    size."""
    outline: NonNegativeFloat = 0.0
    """Extra weight of pixels at outlines and in thin parts; 0 as published, 5 in F3Net."""
    synthetic: Probability = 0.0
    """Stage 2: probability that a group is a DUTS image with synthetic motion instead of a video."""
    videos: Annotated[tuple[VideoSource, ...], Field(min_length=1)] = (VideoSource("DAVIS_train"),)
    """Stage 2: datasets, ``[[train.videos]]``. The first one contains the held-out sequences and sets the length of an
    epoch."""
    sampler: Literal["weighted", "epoch"] = "weighted"
    """Stage 2: ``weighted`` samples every group independently. ``epoch``, as published, uses every frame of the first
    dataset once per epoch. From each other dataset, an epoch has a new random subset of the same size."""
    images: NonNegativeInt = 0
    """Stage 3: number of DUTS images; 0: all."""
    segments: str = ""
    """Stage 3: folder with label images of further things in DUTS images, below ``data`` or absolute. The network then
    learns to segment any thing, and not only prominent ones. These images come first in ``images``."""
    only_clicks: bool = False
    """Stage 3: all samples have clicks or a box. This trains the weights for clicks."""
    video_share: Probability = 0.0
    """Stage 3: share of the samples that are from ``videos``."""
    held_out: tuple[Name, ...] = ()
    """Stage 2: sequences of the first dataset that are held out for validation. Their score selects the best
    checkpoint."""
    validate_every: PositiveInt = 500
    """Steps between validations."""
    validate_frames: NonNegativeInt = 100
    """Images in each validation; in stage 2, frames over all held-out sequences. With 0, stage 1 has no validation
    score and its last weights are the best. Stage 2 uses at least one frame of each sequence."""
    long_side: PositiveInt = 320
    """Maximum side of the decoded images, in pixels."""
    cache: bool = True
    """Whether to store decoded images on disk beside the run (0.4 MB per frame at 480 pixels). ``false`` decodes them
    for each step."""
    augmentation: Augmentation = field(default_factory=Augmentation)
    flow: FlowVariation = field(default_factory=FlowVariation)
    motion: SyntheticMotion = field(default_factory=SyntheticMotion)
    """Stage 2: motion of synthetic groups."""
    distractor: Probability = 0.0
    """Stage 2: probability of pasting the object of a DUTS image into the frames of a video, as a static distractor.
    Each further distractor, up to three, has the same probability."""
    cached_samples: NonNegativeInt = 0
    """Stages 1 and 2: number of augmented images or groups, at each size, that the run repeats. All encoders are then
    frozen, and their features are stored on disk beside the run. With 0, every sample is new."""
    cached_layers: tuple[Name, ...] = ()
    """With ``cached_samples``: further modules that are frozen and cached, such as ``rgb.fusion.0``. Their inputs must
    come from frozen modules."""

    def __post_init__(self) -> None:
        if self.references == "own" and self.group < 2:
            raise ValueError(
                f"group must be at least 2 with references own: a frame and its references, got {self.group}"
            )
        if self.references == "shared" and self.batch % self.group:
            raise ValueError(f"batch must be a multiple of group ({self.group}), got {self.batch}")
        if self.sampler == "epoch" and self.synthetic:
            raise ValueError(f"synthetic must be 0 with sampler epoch, got {self.synthetic}")
        for h, w in self.sizes:
            if h % self.loss_stride or w % self.loss_stride:
                raise ValueError(f"sizes must be divisible by loss_stride ({self.loss_stride}), got {h}x{w}")


@config_dataclass
class TrainingConfig:
    """Training recipe: the model, the data, the three stages and the hardware."""

    model: GSANetConfig = field(default_factory=lambda: VARIANTS["lite"])
    data: str = "data"
    """Folder that contains ``DUTS_train``, ``DUTS_val`` and ``DAVIS_train``; empty: the current folder."""
    backbone_weights: str = ""
    """Pretrained weights of the backbone: a file, or a repository on the hub (``facebook/dinov2-small``). A model of
    gsanet, such as ``lite``, gives the backbone of each stream. Empty: from an installed package or the hub. ``none``:
    random initial weights."""
    seed: Annotated[int, Field(ge=0, lt=2**44)] = 0
    """Seed of all random numbers. PyTorch's seeds are a million times larger and must fit in 64 bits."""
    precision: Literal["auto", "float32", "bfloat16", "float16"] = "auto"
    """``float32``, ``bfloat16``, ``float16`` (GPU) or ``auto``: bfloat16 if the processor supports it."""
    accelerator: Literal["auto", "cpu", "cuda", "mps"] = "auto"
    """``cpu``, ``cuda``, ``mps`` or ``auto``: a GPU if there is one."""
    devices: Name = "1"
    """Number of devices of each machine (``2``), or indices of GPUs (``0``, ``0,1``, ``cuda:1``); on a CPU, number of
    processes."""
    nodes: PositiveInt = 1
    """Number of machines."""
    norm: Literal["batch", "synchronised", "frozen"] = "batch"
    """Statistics of batch norms: ``batch``, separate in each process; ``synchronised`` between processes; or ``frozen``
    at their initial values."""
    threads: NonNegativeInt = 0
    """CPU threads of the network; 0 uses PyTorch's default."""
    workers: NonNegativeInt = 1
    """Loader processes; 0 loads in the training process."""
    log_every: PositiveInt = 25
    """Steps between entries of ``metrics.csv`` and TensorBoard."""
    checkpoint_minutes: Unlimited = 5.0
    """Maximum minutes between checkpoints; ``inf`` saves only when the run stops or ends."""
    pretrain: StageConfig = field(default_factory=lambda: StageConfig(group=1))
    train: StageConfig = field(
        default_factory=lambda: StageConfig(long_side=480, sizes=((224, 384),), flow=FlowVariation(global_motion=0.5))
    )
    refine: StageConfig = field(default_factory=lambda: StageConfig(group=1, long_side=400, sizes=((280, 280),)))

    def data_set(self, name: str) -> Path:
        """Folder of a dataset, below ``data`` or absolute.

        Raises:
            GsanetError: the folder does not exist.
        """
        folder = Path(self.data) / name  # an absolute path replaces ``data``
        if not folder.is_dir():
            raise GsanetError(
                f"no folder {folder}: set --data to the folder that contains {name}, or create it with `gsanet prepare`"
            )
        return folder

    def to_dict(self) -> dict[str, Any]:
        """Convert to plain types, for JSON or TOML."""
        return asdict(self)


def load_config(
    recipe: str | os.PathLike[str] | None = None,
    changes: Sequence[str] = (),
    options: Mapping[str, str | int] | None = None,
) -> TrainingConfig:
    """Load a recipe and change single settings.

    Args:
        recipe: TOML file with the fields of :class:`TrainingConfig`, or the name of a packaged recipe
            (:func:`gsanet.training.recipes.find_recipe`). Its ``model.variant`` names the variant to start from. None:
            all defaults.
        changes: ``key=value`` with a dotted key (``train.lr=3e-4``) and a TOML value. Quotes are needed only in lists.
        options: values of fields that have their own command-line option, by field name.

    Raises:
        GsanetError: the recipe does not exist or is not TOML, or a setting is unknown or invalid. The message is one
            line and names the source of the setting: the recipe, ``--set`` or the option.
    """
    values: dict[str, Any] = {}
    recipe_name = "the default recipe"
    if recipe is not None:
        recipe_file = find_recipe(recipe)
        recipe_name = recipe_file.name
        values = parse_toml(recipe_file.text, recipe_name)
    sources: dict[str, str] = {}
    for change in changes:
        sources[apply_change(values, change)] = "--set"
    for name, value in (options or {}).items():
        values[name] = value
        sources[name] = f"--{name}"
    try:
        base = TrainingConfig(model=_variant(values))
        return parse_config(TrainingConfig, merged(base.to_dict(), values))
    except ConfigError as error:
        raise ConfigError(_with_sources(error.problems, sources, recipe_name)) from None


def apply_change(values: dict[str, Any], change: str) -> str:
    """Apply a ``key=value`` to *values* and return the key."""
    name, equals, text = change.partition("=")
    name = name.strip()
    if not name or not equals:
        raise GsanetError(f"--set takes key=value, got {change!r}")
    *path, last = name.split(".")
    for key in path:
        values = values.setdefault(key, {})
        if not isinstance(values, dict):
            raise GsanetError(f"--set {change}: {key} is not a table of settings")
    try:
        values[last] = parse_toml(f"value = {text}", name)["value"]
    except FileFormatError:
        if text.lstrip().startswith(("[", "{")):
            # The shell removes unprotected quotes: train.held_out=["bear"] arrives as train.held_out=[bear].
            raise GsanetError(
                f"--set {change}: put text in lists into double quotes, and the whole setting into single quotes, "
                "as in --set 'train.held_out=[\"bear\"]'"
            ) from None
        values[last] = text
    return name


def _variant(values: dict[str, Any]) -> GSANetConfig:
    """Model variant of the recipe. Removes its name from *values*, because it is not a field of the model.

    Another backbone brings its own normalization.
    """
    model = values.get("model")
    if not isinstance(model, dict):
        return VARIANTS["lite"]
    name = model.pop("variant", "lite")
    try:
        config = variant(str(name))
    except ValueError:
        allowed = f"must be one of {', '.join(VARIANTS)}, got {name!r}"
        raise ConfigError([ConfigProblem("model.variant", allowed)]) from None
    backbone = model.get("backbone")
    if isinstance(backbone, str) and backbone != config.backbone:
        return replace(config, **pretrained_normalization(backbone))
    return config


def keep_normalization(recipe: TrainingConfig, run: Path, pretrained: GSANetConfig | None) -> TrainingConfig:
    """Recipe with the mean and deviation of the run that it continues, or of its initial weights.

    They replace only the values of the encoder's pretraining. Earlier versions gave every encoder those of the variant.
    """
    model = recipe.model
    if {"mean": model.mean, "std": model.std} != pretrained_normalization(model.backbone):
        return recipe
    previous = load_config(run / RECIPE).model if (run / RECIPE).is_file() else pretrained
    return recipe if previous is None else replace(recipe, model=replace(model, mean=previous.mean, std=previous.std))


def merged(base: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Merge *values* into *base*. Tables are merged recursively; other values are replaced."""
    tables = {k: v for k, v in values.items() if isinstance(v, dict) and isinstance(base.get(k), dict)}
    return {**base, **values, **{name: merged(base[name], table) for name, table in tables.items()}}


def _with_sources(
    problems: Sequence[ConfigProblem], sources: Mapping[str, str], recipe_name: str
) -> list[ConfigProblem]:
    """Add the source of each invalid setting to its message: ``--set``, an option, or the recipe."""
    result: list[ConfigProblem] = []
    previous = ""
    for setting, message in problems:
        matches = [source for name, source in sources.items() if _part_of(setting, name) or _part_of(name, setting)]
        source = matches[-1] if matches else recipe_name
        result.append(ConfigProblem(setting if source == previous else f"{source}: {setting}", message))
        previous = source
    return result


def _part_of(setting: str, prefix: str) -> bool:
    return setting == prefix or setting.startswith((f"{prefix}.", f"{prefix}["))
