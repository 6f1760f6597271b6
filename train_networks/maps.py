"""Operations on batches of maps (N,1,H,W). They run on the device of their input, and never wait for it.

A value of each map, such as a radius, has the shape (N,1,1,1).
"""

import math
from collections.abc import Sequence

import torch
import torch.nn.functional as F
from torch import Tensor

Point = tuple[Tensor, Tensor]
"""A row and a column in each map."""


def uniform(like: Tensor, low: float = 0, high: float = 1) -> Tensor:
    """A random number for each map of *like*."""
    return torch.empty(len(like), 1, 1, 1, device=like.device).uniform_(low, high)


def chance(like: Tensor, probability: float | Tensor) -> Tensor:
    """A random truth value for each map of *like*."""
    return uniform(like) < probability


def per_map(values: Tensor) -> Tensor:
    """(N,) -> (N,1,1,1)"""
    return values.view(-1, 1, 1, 1)


def area(maps: Tensor) -> Tensor:
    """The sum of each map."""
    return maps.sum((2, 3), keepdim=True)


def peak(maps: Tensor) -> Tensor:
    """The maximum of each map."""
    return maps.amax((2, 3), keepdim=True)


def iou(first: Tensor, second: Tensor) -> Tensor:
    """Intersection over union, with a threshold of 0.5. It is 1 for two empty masks."""
    first, second = first > 0.5, second > 0.5
    return (area(first & second) + 1) / (area(first | second) + 1)


def grid(size: Sequence[int], device: torch.device) -> Point:
    """The rows (1,1,H,1) and the columns (1,1,1,W) of a map of this *size*."""
    rows, columns = (torch.arange(side, dtype=torch.float32, device=device) for side in size)
    return rows.view(1, 1, -1, 1), columns.view(1, 1, 1, -1)


def offsets(like: Tensor, point: Point) -> Point:
    """The rows and columns of the maps *like*, counted from a *point*."""
    rows, columns = grid(like.shape[2:], like.device)
    return rows - point[0], columns - point[1]


def values_at(maps: Tensor, point: Point) -> Tensor:
    """The values (N,C,1,1) of *maps* (N,C,H,W) at a *point*."""
    index = (point[0] * maps.shape[3] + point[1]).flatten(2).expand(-1, maps.shape[1], -1)
    return maps.flatten(2).gather(2, index)[..., None]


def resized(maps: Tensor, size: Sequence[int]) -> Tensor:
    """Bilinear interpolation."""
    return F.interpolate(maps, tuple(size), mode="bilinear")


def warp(maps: Tensor, flow: Tensor, padding: str = "border") -> Tensor:
    """Warps *maps* (N,C,H,W) along a *flow* (N,2,h,w) in their pixels."""
    height, width = maps.shape[2:]
    (rows, columns), (right, down) = grid((height, width), maps.device), resized(flow, (height, width)).chunk(2, 1)
    points = torch.cat([(columns + right) * (2 / (width - 1)), (rows + down) * (2 / (height - 1))], 1) - 1
    return F.grid_sample(maps, points.permute(0, 2, 3, 1), padding_mode=padding, align_corners=True)


def dilated(maps: Tensor, radius: int) -> Tensor:
    """The maximum in a square around each pixel."""
    side = 2 * radius + 1
    return F.max_pool2d(F.max_pool2d(maps, (1, side), 1, (0, radius)), (side, 1), 1, (radius, 0))


def eroded(maps: Tensor, radius: int) -> Tensor:
    """The minimum in a square around each pixel."""
    return -dilated(-maps, radius)


def opened(maps: Tensor, radius: int) -> Tensor:
    """The maps without their thin parts."""
    return dilated(eroded(maps, radius), radius)


def closed(maps: Tensor, radius: int) -> Tensor:
    """The maps without their narrow gaps."""
    return eroded(dilated(maps, radius), radius)


def outline_band(masks: Tensor) -> Tensor:
    """1 within two pixels of the outline of *masks*, and 0 elsewhere."""
    return dilated(masks, 2) - eroded(masks, 2)


def box_blur(maps: Tensor, radius: int) -> Tensor:
    """The mean in a square around each pixel, with zeros beyond the border."""
    side = 2 * radius + 1
    return F.avg_pool2d(F.avg_pool2d(maps, (1, side), 1, (0, radius)), (side, 1), 1, (radius, 0))


def gaussian_blur(maps: Tensor, sigma: Tensor) -> Tensor:
    """Blurs each map with its own *sigma*, by two matrix products."""

    def weights(side: int) -> Tensor:
        steps = torch.arange(side, device=maps.device)
        return (-0.5 * ((steps[:, None] - steps) / sigma).square()).softmax(-1)

    return weights(maps.shape[2]) @ maps @ weights(maps.shape[3]).mT


def smooth_noise(like: Tensor, cells: int, channels: int = 1) -> Tensor:
    """Normal noise with so many *cells* along each side, enlarged to the size of *like*."""
    return resized(torch.randn(len(like), channels, cells, cells, device=like.device), like.shape[2:])


def random_point(weights: Tensor) -> Point:
    """A random pixel among those with the highest *weights*, or with nearly the highest."""
    index = per_map((weights * torch.rand_like(weights)).flatten(1).argmax(1))
    return index // weights.shape[3], index % weights.shape[3]


def random_ellipse(like: Tensor, center: Point, radius: Tensor) -> Tensor:
    """Maps of the size of *like* that are 1 in an ellipse. Its semi-axes are 0.5 to 1.5 times the *radius*."""
    (down, right), angle = offsets(like, center), uniform(like, 0, math.pi)
    first, second = (radius * uniform(like, 0.5, 1.5) + 1 for _ in range(2))
    along = right * (angle.cos() / first) + down * (angle.sin() / first)
    across = down * (angle.cos() / second) - right * (angle.sin() / second)
    return (along.square() + across.square() < 1).float()
