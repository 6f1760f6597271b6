"""Lower precision for the layers that take most of the time."""

import torch
from timm.models.vision_transformer import Attention
from torch import Tensor, nn

from gsanet.runtime.precision import choose_precision


def has_bfloat16() -> bool:
    """Whether the CPU computes in bfloat16."""
    return choose_precision("auto", torch.device("cpu")) == "bfloat16"


def mixed_precision() -> torch.autocast:
    """Context that computes in bfloat16 if the CPU supports it. Distances and losses need float32, outside of it."""
    return torch.autocast("cpu", enabled=has_bfloat16())


def lower_precision(values: Tensor) -> Tensor:
    """The *values* with the type of :func:`mixed_precision`. Large inputs then take half the time to copy."""
    return values.bfloat16() if has_bfloat16() else values


def unfuse_attention(model: nn.Module) -> None:
    """Computes attention by matrix products if the CPU has bfloat16. The fused kernel has a slow backward pass then."""
    for layer in model.modules():
        if isinstance(layer, Attention) and has_bfloat16():
            layer.fused_attn = False
