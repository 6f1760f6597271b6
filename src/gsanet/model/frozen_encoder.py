"""Frozen pretrained encoders of the RGB stream (docs/method.md, section 2). The paper has none."""

from collections.abc import Sequence
from typing import Any

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model.backbone import STRIDES, feature_size
from gsanet.model.config import ENCODER_ARCHITECTURES, IMAGENET_MEAN, IMAGENET_STD, PACKAGED_DINOV2, GSANetConfig
from gsanet.model.input_size import TOKEN_STRIDE
from gsanet.model.layers import conv_bn

_PACKAGED_NORMALIZATION = ((0.5, 0.5, 0.5), (0.5, 0.5, 0.5))
"""Mean and standard deviation that are built into the ONNX file of the packaged encoder."""


class FrozenEncoder(nn.Module):
    """Pretrained network that training never changes. Checkpoints store its name, and not its weights.

    It starts with random weights. :func:`gsanet.model_files.frozen.load_frozen_encoders` loads the pretrained ones.

    Args:
        name: in :data:`~gsanet.model.config.ENCODER_ARCHITECTURES`.
        options: for timm.
    """

    channels: Sequence[int]
    """Of each feature map."""
    feature_of_stage: dict[int, int]
    """Index of the feature map that each stage gets. Stages count from 0."""
    scale: Tensor
    shift: Tensor

    def __init__(self, name: str, config: GSANetConfig, **options: Any) -> None:
        import timm

        super().__init__()
        self.name = name
        self.encoder: Any = timm.create_model(ENCODER_ARCHITECTURES[name], features_only=True, **options)
        self.requires_grad_(False)
        own = _PACKAGED_NORMALIZATION if name == PACKAGED_DINOV2 else (IMAGENET_MEAN, IMAGENET_STD)
        mean, std, own_mean, own_std = torch.tensor([config.mean, config.std, *own]).view(4, 3, 1, 1)
        self.register_buffer("scale", std / own_std, persistent=False)
        self.register_buffer("shift", (mean - own_mean) / own_std, persistent=False)

    def encode(self, x: Tensor, size: Sequence[int]) -> list[Tensor]:
        """Feature maps of images (B,3,H,W), which have the backbone's normalization, at the input *size*.

        Each feature vector gets zero mean and unit variance, because their scales differ widely between blocks.
        """
        images = F.interpolate(x * self.scale + self.shift, size=tuple(size), mode="bilinear")
        features = [feature.permute(0, 2, 3, 1) for feature in self.encoder(images)]
        return [F.layer_norm(feature, feature.shape[-1:]).permute(0, 3, 1, 2) for feature in features]


class DINOv2(FrozenEncoder):
    """Vision transformer with a single resolution. The tokens of its blocks 9 and 12 feed stages 2 to 4."""

    def __init__(self, name: str, config: GSANetConfig) -> None:
        super().__init__(name, config, out_indices=(8, 11), dynamic_img_size=True)
        self.channels = [sum(self.encoder.feature_info.channels())]
        self.feature_of_stage = {1: 0, 2: 0, 3: 0}

    def forward(self, x: Tensor) -> list[Tensor]:
        """(B,3,H,W) -> one feature map at stride 16. The images shrink, because a patch has 14 pixels."""
        return [torch.cat(self.encode(x, [14 * side for side in feature_size(x, TOKEN_STRIDE)]), dim=1)]


class Hiera(FrozenEncoder):
    """Image encoder of SAM 2.1. It has four stages, like the paper's MiT."""

    def __init__(self, name: str, config: GSANetConfig) -> None:
        super().__init__(name, config)
        self.channels = self.encoder.feature_info.channels()
        self.feature_of_stage = {0: 0, 1: 1, 2: 2, 3: 3}

    def forward(self, x: Tensor) -> list[Tensor]:
        """(B,3,H,W) -> feature maps at strides 4/8/16/32. Its windows need sides that are multiples of 32."""
        return self.encode(x, [32 * side for side in feature_size(x, 32)])


class Adapter(nn.Module):
    """Frozen encoder with trained 1x1 convolutions, which map its features to the backbone's stages.

    Args:
        channels: of the four stages.
    """

    def __init__(self, name: str, config: GSANetConfig, channels: Sequence[int]) -> None:
        super().__init__()
        self.frozen = DINOv2(name, config) if name.startswith("dinov2") else Hiera(name, config)
        self.projections = nn.ModuleList(
            conv_bn(self.frozen.channels[index], channels[stage], kernel=1)
            for stage, index in self.frozen.feature_of_stage.items()
        )

    def forward(self, x: Tensor, features: Sequence[Tensor]) -> dict[int, Tensor]:
        """Projects the *features* of :attr:`frozen` for the images *x* (B,3,H,W).

        Returns:
            features by the index of their stage, with that stage's channels and size.
        """
        return {
            stage: F.interpolate(project(features[index]), size=feature_size(x, STRIDES[stage]), mode="bilinear")
            for (stage, index), project in zip(self.frozen.feature_of_stage.items(), self.projections, strict=True)
        }


def is_frozen(name: str) -> bool:
    """Whether the tensor *name* of a model belongs to a frozen encoder."""
    return ".frozen." in name
