"""Settings of one training stage: the tables ``pretrain`` and ``train`` of a recipe."""

from dataclasses import field
from typing import Annotated, Literal

from pydantic import Field

from gsanet.data.augment import Augmentation
from gsanet.data.sample import FlowVariation
from gsanet.data.synthetic import SyntheticMotion
from gsanet.model.input_size import SMALLEST
from gsanet.utils.config import (
    Name,
    NonNegativeFloat,
    NonNegativeInt,
    PositiveFloat,
    PositiveInt,
    Probability,
    config_dataclass,
)
from gsanet.utils.limits import MAX_INPUT_SIDE

ONLY_IN_TRAIN = ("group", "references", "synthetic", "sampler", "flow", "videos", "held_out", "motion", "distractor")
"""Settings without an effect in the table ``pretrain``."""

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
    """Stage 2: datasets, ``[[train.videos]]``. A path alone is a dataset, too. The first one contains the held-out
    sequences and sets the length of an epoch."""
    sampler: Literal["weighted", "epoch"] = "weighted"
    """Stage 2: ``weighted`` samples every group independently. ``epoch``, as published, uses every frame of the first
    dataset once per epoch. From each other dataset, an epoch has a new random subset of the same size."""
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
    """Number of augmented images or groups, at each size, that the run repeats. All encoders are then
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
