"""Configuration of the network, and its packaged variants."""

from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Annotated, Any, Literal, NamedTuple

from pydantic import Field

from gsanet.utils.config import Name, NonNegativeFloat, PositiveFloat, PositiveInt, config_dataclass, parse_config
from gsanet.utils.limits import MAX_CHANNELS, MAX_FLOW_SIDE, MAX_INPUT_SIDE, MAX_ITERATIONS

Width = Annotated[int, Field(ge=1, le=MAX_CHANNELS)]
OptionalWidth = Annotated[int, Field(ge=0, le=MAX_CHANNELS)]

IMAGENET_MEAN = (0.485, 0.456, 0.406)
IMAGENET_STD = (0.229, 0.224, 0.225)


class EncoderSource(NamedTuple):
    """A pretrained encoder's name in timm, and the repository and commit of its weights on the hub."""

    architecture: str
    repository: str
    revision: str


FROZEN_ENCODERS = {
    "dinov2-small": EncoderSource(
        "vit_small_patch14_dinov2", "facebook/dinov2-small", "ed25f3a31f01632728cabb09d1542f84ab7b0056"
    ),
    "dinov2-base": EncoderSource(
        "vit_base_patch14_dinov2", "facebook/dinov2-base", "f9e44c814b77203eaa57a6bdbbd535f21ede1415"
    ),
    "hiera-small": EncoderSource(
        "sam2_hiera_small", "facebook/sam2.1-hiera-small", "ee5bba1d82bb8749febdf90f45e84b687142ba03"
    ),
    "hiera-base-plus": EncoderSource(
        "sam2_hiera_base_plus", "facebook/sam2.1-hiera-base-plus", "b7320756a13354e7530a63935656d35b2f91a290"
    ),
}
"""Frozen encoders that are downloaded. All weights are under Apache-2.0."""

PACKAGED_DINOV2 = "dinov2-packaged"
"""The frozen encoder inside the package: ``dinov2-small`` in 8 bits. The tracker has the same one."""

ENCODER_ARCHITECTURES = {
    PACKAGED_DINOV2: FROZEN_ENCODERS["dinov2-small"].architecture,
    **{name: source.architecture for name, source in FROZEN_ENCODERS.items()},
}
"""Choices of :attr:`GSANetConfig.frozen_encoders`, with their names in timm."""


@config_dataclass
class GSANetConfig:
    """Configuration of a :class:`~gsanet.model.network.GSANet`. Every checkpoint contains it.

    The defaults are the published model (docs/method.md, symbols). Some fields exist only to load published
    checkpoints, or to compare with them. Their descriptions say so.
    """

    backbone: Name = "mit_b2"
    """``mit_b0`` .. ``mit_b5`` or a timm model (:data:`gsanet.model.backbone.TESTED`)."""
    channels: Width = 128
    """C: width of every feature map after the multi-scale fusion."""
    detail_channels: OptionalWidth = 0
    """Width at stride 4, where a light network spends most of its time. 0 means C. Otherwise the deeper decoder
    steps run at stride 8 (:class:`~gsanet.model.fusion.TopDownDecoder`)."""
    edge_channels: OptionalWidth = 0
    """Width of the edge head (:class:`~gsanet.model.edges.EdgeHead`). 0 for none, as in the paper."""
    slots: Annotated[int, Field(ge=2, le=MAX_CHANNELS)] = 2
    """S: slot 0 is the foreground, slot 1 the background."""
    clusters: Width = 64
    """D: k-means clusters of the local extractor."""
    neighbours: Width = 16
    """N: nearest features that the KNN filter selects for each slot."""
    iterations: Annotated[int, Field(ge=1, le=MAX_ITERATIONS)] = 3
    """T: slot-attention iterations."""
    references: Width = 4
    """R: reference frames per video at test time (paper 3, published code 4)."""
    kmeans_iterations: Annotated[int, Field(ge=0, le=MAX_ITERATIONS)] = 10
    """Lloyd iterations of the local extractor."""
    dilations: tuple[PositiveInt, PositiveInt, PositiveInt] = (6, 12, 18)
    """Dilations of the three context branches of the multi-scale fusion."""
    heads: Width = 2
    """Heads of the transformer blocks inside the feature aggregation transformer."""
    head_dim: Width = 32
    """Width of each head."""
    dropout: Annotated[float, Field(ge=0, le=1)] = 0.3
    """Dropout of the transformer blocks, in training only."""
    pooling: Literal["mean", "sum"] = "mean"
    """Pooling of pixels to slots and cluster features. ``sum`` is only for published checkpoints, whose code does
    not divide by the weight of the mask (docs/paper.md, correction 1)."""
    size: Annotated[int, Field(ge=1, le=MAX_INPUT_SIDE)] = 512
    """Input size at test time: the long side, or both sides when :attr:`square`."""
    square: bool = True
    """Whether to resize frames to a square, as the paper does. Otherwise they keep their aspect ratio."""
    slot_init: Literal["guided", "random"] = "guided"
    """Ablation. With ``random``, each slot starts from a learned Gaussian (in eval mode from its mean), as in
    standard slot attention. Otherwise it starts from the pixels under its soft mask. Random slots have no coarse
    slot maps."""
    knn_filter: bool = True
    """Ablation. If false, every slot attends to all D features instead of its N nearest."""
    aggregation: Literal["fat", "standard"] = "fat"
    """Ablation. With ``standard``, both feature aggregation transformers are replaced by the standard slot-attention
    update (softmax over the slots, GRU, MLP)."""
    slot_attention: bool = True
    """Ablation. If false, the network has no slots, clusters or references (the baseline of docs/paper.md).
    The stage-3 features of both streams go directly to the decoder."""
    backbone_norm_eps: NonNegativeFloat | None = None
    """Epsilon of the backbone's LayerNorms. None keeps their own. Published checkpoints were trained with 1e-5, as
    in ``transformers``; SegFormer's own code has 1e-6."""
    mean: tuple[float, float, float] = IMAGENET_MEAN
    """Mean for the normalization of RGB and flow images in [0, 1], as in the backbone's pretraining."""
    std: tuple[PositiveFloat, PositiveFloat, PositiveFloat] = IMAGENET_STD
    """Standard deviation for the same normalization."""
    frozen_encoders: tuple[Name, ...] = ()
    """Pretrained encoders of the RGB stream, from :data:`ENCODER_ARCHITECTURES`. They replace stages 3 and 4 of its
    backbone. The flow stream keeps the whole backbone. The paper has none."""
    vote: bool = False
    """Whether the references vote on the prediction (:mod:`gsanet.model.vote`). The first frozen encoder must then be a
    DINOv2. The paper has no vote."""
    flow_size: Annotated[int, Field(ge=0, le=MAX_FLOW_SIDE)] = 0
    """Long side of the frames for optical flow at test time. 0 is the default of the option ``flow_size``."""
    free_weights: bool = False
    """Whether the other networks of the engine are those of the model ``free``. Training from weights keeps this."""

    def __post_init__(self) -> None:
        if len(ENCODER_ARCHITECTURES.keys() & self.frozen_encoders) != len(self.frozen_encoders):
            raise ValueError(
                f"frozen_encoders must be different names out of {', '.join(ENCODER_ARCHITECTURES)}, "
                f"got {', '.join(self.frozen_encoders)}"
            )
        if self.vote and not (self.frozen_encoders and self.frozen_encoders[0].startswith("dinov2")):
            raise ValueError("vote needs a DINOv2 as the first of the frozen_encoders")
        if self.knn_filter and self.neighbours > self.clusters:
            raise ValueError(f"neighbours must not exceed clusters ({self.clusters}), got {self.neighbours}")

    @property
    def widths(self) -> tuple[int, int, int, int]:
        """Channels of stages 1 to 4 after the multi-scale fusion."""
        return (self.detail_channels or self.channels, self.channels, self.channels, self.channels)

    @property
    def token_channels(self) -> int:
        """K: width of the tokens that the vote compares. They join two blocks of DINOv2."""
        return 2 * (768 if self.frozen_encoders[:1] == ("dinov2-base",) else 384)

    @property
    def can_share_encoder(self) -> bool:
        """Whether the detector's features can replace those of its encoder. They are too coarse for a large input."""
        return self.frozen_encoders == (PACKAGED_DINOV2,) and self.size <= _LITE.size

    def to_dict(self) -> dict[str, Any]:
        """Dictionary of plain types, for JSON."""
        return asdict(self)

    @classmethod
    def from_dict(cls, values: Mapping[str, Any]) -> GSANetConfig:
        """Inverse of :meth:`to_dict`. Missing fields of older files get their defaults.

        Raises:
            ConfigError: a value is invalid or a name is unknown. It is a ``ValueError``.
        """
        return parse_config(cls, values)


_LITE = GSANetConfig(
    backbone="tf_efficientnet_lite2",
    channels=48,
    detail_channels=32,
    edge_channels=24,
    references=3,
    size=448,
    square=False,
    mean=(0.5, 0.5, 0.5),
    std=(0.5, 0.5, 0.5),
)

VARIANTS: dict[str, GSANetConfig] = {
    "lite": _LITE,
    "base": replace(_LITE, frozen_encoders=(PACKAGED_DINOV2,), vote=True, references=8, size=672, flow_size=672),
    "mit_b0": GSANetConfig(backbone="mit_b0"),
    "mit_b2": GSANetConfig(),
    "resnet101": GSANetConfig(backbone="resnet101"),
}
"""Configurations of the model variants, by name."""


def variant(name: str, **changes: Any) -> GSANetConfig:
    """Configuration of the model variant *name*, with some fields changed.

    Args:
        name: from :data:`VARIANTS`. ``gsanet-mit-b2`` works too.

    Raises:
        ValueError: the variant does not exist.
        ConfigError: a field does not exist, or its value is invalid.
    """
    key = name.removeprefix("gsanet-").replace("-", "_")
    if key not in VARIANTS:
        raise ValueError(f"unknown model variant {name!r}: choose one of {', '.join(VARIANTS)}")
    return replace(VARIANTS[key], **changes)
