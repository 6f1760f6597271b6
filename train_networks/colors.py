"""Changes the colors of a batch of images (N,3,H,W), from 0 to 1."""

import math
from collections.abc import Callable

import torch
import torch.nn.functional as F
from torch import Tensor

from train_networks.maps import resized, uniform

_ANY_HUE, _GRAY, _DARK = 0.12, 0.04, 0.15
"""Shares of the images with any hue, without colors, and with little light."""

_SHIFTED, _BLURRED, _SHARPENED, _NOISY = 0.4, 0.25, 0.15, 0.3
"""Shares of the images with another black level, and with these faults."""


def recolor(rgb: Tensor, strength: float = 1, alike: Tensor | None = None) -> Tensor:
    """Gives each image random colors, sharpness and noise.

    Args:
        strength: of the changes of hue, saturation and white balance.
        alike: (N/2,1,1,1). Where it is true, an image of the second half changes like its partner in the first half.
    """

    def random(low: float = 0, high: float = 1) -> Tensor:
        values = uniform(rgb, low, high)
        if alike is None:
            return values
        first, second = values.chunk(2)
        return torch.cat([first, torch.where(alike, first, second)])

    rgb = (_color_matrix(random, strength, rgb.device)[:, 0] @ rgb.flatten(2)).view_as(rgb)
    rgb = (rgb + random(-0.13, 0.07) * (random() < _SHIFTED)).clamp(1e-4, 1) ** random(0.75, 1.35)
    kind = random()
    softness = random() * ((kind < _BLURRED).float() - (kind > 1 - _SHARPENED).float())
    rgb = torch.lerp(rgb, resized(F.avg_pool2d(rgb, 2), rgb.shape[2:]), softness)
    return (rgb + torch.randn_like(rgb[:, :1]) * (random(0, 0.025) * (random() < _NOISY))).clamp(0, 1)


def _color_matrix(random: Callable[..., Tensor], strength: float, device: torch.device) -> Tensor:
    """(N,1,3,3). It turns the colors around the gray axis, and scales them."""
    identity, gray = torch.eye(3, device=device), 1 / 3
    quarter_turn = (identity.roll(1, 0) - identity.roll(1, 1)) / math.sqrt(3)
    hue = strength * random(-1, 1) * torch.where(random() < _ANY_HUE, math.pi, 0.25)
    saturation = (1 + strength * random(-0.45, 0.45)) * (random() >= _GRAY)
    balance = 1 + strength * torch.cat([random(-0.125, 0.125) for _ in range(3)], 2)
    exposure = torch.where(random() < _DARK, random(0.3, 1), random(0.8, 1.25))
    return exposure * balance * (gray + saturation * (hue.cos() * (identity - gray) + hue.sin() * quarter_turn))


def brighten_shadows(rgb: Tensor) -> Tensor:
    """Like :func:`gsanet.video.color.brightness.brighten_shadows`, which the engine applies before the encoder."""
    level = rgb.mean((1, 2, 3), keepdim=True).clamp(0.01, 0.399)
    return ((255 * rgb).round() / 255) ** (math.log(0.4) / level.log()).clamp(0.4, 0.6)
