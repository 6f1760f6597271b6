"""Four-stage encoders: a feature pyramid at strides 4, 8, 16 and 32 (docs/method.md, section 2.1)."""

import math
from collections.abc import Sequence
from contextlib import suppress
from difflib import get_close_matches
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import install_hint

STRIDES = (4, 8, 16, 32)

TESTED = (
    "resnet101",
    "tf_efficientnet_lite2",
    "convnext_tiny",
    "swin_tiny_patch4_window7_224",
    "vit_small_patch14_dinov2",
    "vit_small_patch16_dinov3",
)
"""timm models that the tests run, one per family. Larger models of a family work in the same way."""

_ANY_SIZE: tuple[dict[str, bool], ...] = (
    {"dynamic_img_size": True, "dynamic_img_pad": True},
    {"strict_img_size": False},
)
"""Options that let timm's vision transformers and Swin models accept any input size."""


class BackboneError(GsanetError, ValueError):
    """Error for an unknown backbone, or a model without feature maps."""


class Backbone(nn.Module):
    """Encoder with a common interface: (B,3,H,W) -> four features at strides 4/8/16/32.

    Args:
        encoder: returns a list of feature maps. Only the last four are used.
        channels: of these four.
        resize: whether to resize the features to the four strides. Encoders with other strides need it. In vision
            transformers, for example, all features have the stride of the patches.
    """

    channels: tuple[int, ...]

    def __init__(self, encoder: nn.Module, channels: tuple[int, ...], resize: bool = False) -> None:
        super().__init__()
        self.encoder = encoder
        self.channels = channels
        self.resize = resize
        self.channels_last = str(getattr(encoder, "output_fmt", "NCHW")).endswith("NHWC")

    def forward(self, x: Tensor) -> list[Tensor]:
        """Features at strides 4/8/16/32. Their sizes are rounded up if the stride does not divide the input."""
        features = list(self.encoder(x))[-4:]
        if self.channels_last:
            features = [feature.permute(0, 3, 1, 2) for feature in features]
        if not self.resize:
            return features
        sizes = [feature_size(x, stride) for stride in STRIDES]
        return [
            feature if feature.shape[-2:] == size else F.interpolate(feature, size=size, mode="bilinear")
            for feature, size in zip(features, sizes, strict=True)
        ]


def feature_size(x: Tensor, stride: int) -> tuple[int, int]:
    """Size (h,w) of a feature map of the images *x* (B,3,H,W) at this *stride*, rounded up."""
    height, width = x.shape[-2:]
    return -(-height // stride), -(-width // stride)


def build_shallow_backbone(name: str) -> Backbone:
    """Creates stages 1 and 2 of a convolutional timm model. Its ``channels`` are still those of all four stages.

    Raises:
        BackboneError: the model does not exist, or is a transformer.
    """
    import timm

    whole = build_backbone(name)
    if name.startswith("mit_b") or whole.resize or whole.channels_last:
        raise BackboneError(f"frozen encoders need a convolutional backbone such as tf_efficientnet_lite2, got {name}")
    encoder: Any = whole.encoder
    encoder = timm.create_model(name, features_only=True, out_indices=encoder.feature_info.out_indices[:2])
    last = encoder.feature_info.get_dicts()[-1]
    if "stage" in last and hasattr(encoder, "blocks"):  # timm keeps the unused blocks of EfficientNets and MobileNets
        encoder.blocks = encoder.blocks[: last["stage"]]
    return Backbone(encoder, whole.channels)


def build_backbone(name: str, norm_eps: float | None = None) -> Backbone:
    """Creates an encoder with random weights. :func:`gsanet.model_files.imagenet.load_imagenet` loads trained ones.

    Args:
        name: ``mit_b0`` .. ``mit_b5`` (SegFormer's encoder) or a timm model with feature maps. Tested families are in
            :data:`TESTED`.
        norm_eps: epsilon of all its LayerNorms. None keeps their own.

    Raises:
        BackboneError: the model does not exist, or has no feature maps.
    """
    backbone = _mit(name) if name.startswith("mit_b") else _timm(name)
    for module in backbone.modules():
        if norm_eps is not None and isinstance(module, nn.LayerNorm):
            module.eps = norm_eps
    return backbone


def _mit(name: str) -> Backbone:
    # Imported here, because it takes seconds and only MiT needs it.
    try:
        from segmentation_models_pytorch.encoders import get_encoder
    except ImportError:
        raise GsanetError(f"{name} needs segmentation-models-pytorch: {install_hint('mit')}") from None

    try:
        encoder = get_encoder(name, weights=None)
    except KeyError:
        raise BackboneError(f"unknown backbone {name!r}: choose one of mit_b0 to mit_b5") from None
    return Backbone(encoder, tuple(encoder.out_channels[-4:]))


def _timm(name: str) -> Backbone:
    import timm

    if ":" not in name and not timm.is_model(name.partition(".")[0]):  # a colon names a model on a hub
        similar = get_close_matches(name, timm.list_models(), 3)
        hint = f"did you mean {' or '.join(similar)}?" if similar else f"choose mit_b2 or one of {', '.join(TESTED)}"
        raise BackboneError(f"unknown backbone {name!r}: {hint}")
    try:
        probe, options = _feature_model(name)
        strides = list(probe.feature_info.reduction())
        complete = all(stride in strides for stride in STRIDES)
        if complete:
            indices = tuple(strides.index(stride) for stride in STRIDES)
        else:
            indices = _nearest_features([info["reduction"] for info in probe.feature_info.info])
        encoder = timm.create_model(name, pretrained=False, features_only=True, out_indices=indices, **options)
        backbone = Backbone(encoder, tuple(encoder.feature_info.channels()), resize=not complete)
        if options:  # models with attention may accept only some sizes
            with torch.no_grad():
                backbone.eval()(torch.zeros(1, 3, 64, 96))
            backbone.train()
    except (AssertionError, AttributeError, IndexError, KeyError, RuntimeError, TypeError, ValueError) as error:
        raise BackboneError(
            f"backbone {name!r} does not return feature maps for every input size ({error_reason(error)}): choose "
            f"mit_b2 or one of {', '.join(TESTED)}"
        ) from None
    return backbone


def _feature_model(name: str) -> tuple[Any, dict[str, bool]]:
    """Creates a timm model that returns features. Also returns the options with which it accepts any input size."""
    import timm

    for options in _ANY_SIZE:
        with suppress(TypeError):  # the model has no such option
            return timm.create_model(name, pretrained=False, features_only=True, **options), options
    return timm.create_model(name, pretrained=False, features_only=True), {}


def _nearest_features(strides: Sequence[int]) -> tuple[int, ...]:
    """Selects four features, in order, which are then resized to strides 4 to 32.

    A vision transformer has one stride. Four evenly spaced blocks are selected, including the last. Otherwise the last
    feature with the nearest stride is selected.
    """
    count = len(strides)
    if len(set(strides)) == 1:
        return tuple((i + 1) * count // 4 - 1 for i in range(4))
    order = sorted(range(count), reverse=True)
    indices = [min(order, key=lambda i: abs(math.log2(strides[i] / stride))) for stride in STRIDES]
    if len(set(indices)) < 4:
        raise BackboneError(f"it only has features at strides {', '.join(map(str, sorted(set(strides))))}")
    return tuple(indices)
