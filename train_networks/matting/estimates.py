"""Simple estimates of alpha, which the matting network weights. They have no trained weights."""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.segment.matting.network import CELL

FEATURES = CELL**2 + 12


def estimate(pixels: Tensor, probability: Tensor) -> tuple[Tensor, list[Tensor]]:
    """Features of the cells (N,C,h,w), and the coefficients of three estimates of alpha (N,4,h,w).

    These are the place of a color between those of object and background, the guided filter, and the probability.
    """
    means = torch.eye(3, device=pixels.device).repeat(1, CELL**2)[..., None, None] / CELL**2
    cells = F.conv2d(pixels, means)  # faster than mean()
    foreground, background = _near_colors(cells, probability)
    between = _between(foreground, background)
    start = ((probability - 0.5) * 4 + 0.5).clamp(0, 1)
    red, green, blue = torch.split(cells, 1, 1)
    moments = torch.cat([cells, cells * red, cells[:, 1:] * green, blue * blue, start, start * cells], 1)
    pooled = F.avg_pool2d(torch.cat([moments, cells], 1), 2)[:, :-3]  # ONNX Runtime is faster with 16 channels
    filtered = F.interpolate(_local_fit(pooled), scale_factor=2, mode="bilinear")
    fine = (between[:, None, :3] * torch.unflatten(pixels, 1, (-1, 3))).sum(2) + between[:, 3:]
    rough = [(m[:, :3] * cells).sum(1, keepdim=True) + m[:, 3:] for m in (between, filtered)]
    contrast = (foreground - background).square().sum(1, keepdim=True).sqrt()
    alphas = torch.cat([fine, *rough], 1).clamp(-1, 2)
    unused = torch.zeros_like(cells[:, :2])  # ONNX Runtime is faster with a multiple of four channels
    features = torch.cat([alphas, foreground, background, contrast, probability, unused], 1)
    return features, [between, filtered, torch.cat([torch.zeros_like(cells), probability], 1)]


def _local_fit(moments: Tensor, epsilon: float = 1e-3) -> Tensor:
    """Guided filter (He, Sun and Tang, ECCV 2010): slope and intercept of alpha in windows of 3x3 cells (N,4,h,w).

    Args:
        moments: color, products of two channels, alpha, and its products with the color (N,13,h,w).
        epsilon: variance of color below which there is no edge.
    """
    x, y, z, xx, xy, xz, yy, yz, zz, alpha, *products = torch.split(_blur(moments), 1, 1)
    a, b, c = xx - x * x + epsilon, xy - x * y, xz - x * z
    d, e, f = yy - y * y + epsilon, yz - y * z, zz - z * z + epsilon
    p, q, r = (product - color * alpha for product, color in zip(products, (x, y, z), strict=True))
    # Closed-form inverse of [[a, b, c], [b, d, e], [c, e, f]]
    g, h, i = d * f - e * e, c * e - b * f, b * e - c * d
    j, k, m = a * f - c * c, b * c - a * e, a * d - b * b
    slope = [g * p + h * q + i * r, h * p + j * q + k * r, i * p + k * q + m * r]
    slope = [value / (a * g + b * h + c * i) for value in slope]
    return _blur(torch.cat([*slope, alpha - slope[0] * x - slope[1] * y - slope[2] * z], 1))


def _blur(values: Tensor) -> Tensor:
    """Mean of 3x3 cells. In ONNX Runtime, sums are faster than pooling."""
    values = F.pad(values, (1, 1, 1, 1), mode="replicate")
    rows = values[..., :-2, :] + values[..., 1:-1, :] + values[..., 2:, :]
    return (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) / 9


def _near_colors(cells: Tensor, probability: Tensor) -> tuple[Tensor, Tensor]:
    """Mean colors of object and background around each cell (N,3,h,w). The area grows with the distance."""
    weights = torch.cat([probability, 1 - probability]).square().square()
    sums = [torch.cat([torch.cat([cells, cells]) * weights, weights], 1)]
    for _ in range(4):
        sums.append(F.avg_pool2d(sums[-1], 2))
    total = sums[-1] + 1e-5
    for level in sums[-2::-1]:
        total = level + 0.03 * F.interpolate(total / total[:, 3:], size=level.shape[2:], mode="nearest")
    foreground, background = (total[:, :3] / total[:, 3:]).chunk(2)
    return foreground, background


def _between(foreground: Tensor, background: Tensor) -> Tensor:
    """Slope and intercept of alpha between two colors (N,4,h,w)."""
    difference = foreground - background
    slope = difference / (difference.square().sum(1, keepdim=True) + 4e-3)
    return torch.cat([slope, -(slope * background).sum(1, keepdim=True)], 1)
