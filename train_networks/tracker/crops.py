"""Crops a batch of frames on the device. All crops of a batch have one size."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
import torch.nn.functional as F
from numpy.random import Generator
from numpy.typing import NDArray
from torch import Tensor

from train_networks.clips.layers import Size
from train_networks.maps import grid, per_map
from train_networks.ring import Clips, Indices
from train_networks.tracker.canvas import CANVAS, PairLabels

Vectors = NDArray[np.float64]
"""Their last axis has x and y."""

_MAX_STRETCH = 1.25
"""Of a crop whose frame is too narrow for its aspect ratio."""


class Boxes(NamedTuple):
    """In pixels of their frames."""

    centers: Vectors
    sides: Vectors

    def fit(self, extents: Vectors, size: Size) -> Boxes:
        """The boxes with about the aspect ratio of a *size*, inside frames with these *extents*."""
        ratios = np.array([size[1] / size[0], size[0] / size[1]])
        sides = np.minimum(np.maximum(self.sides, self.sides[..., ::-1] * ratios), extents)
        sides = np.minimum(sides, _MAX_STRETCH * sides[..., ::-1] * ratios)
        return Boxes(self.centers.clip(sides / 2, extents - sides / 2), sides)


def extents_of(clips: Clips[PairLabels]) -> Vectors:
    """Width and height of the frames of each clip, (N,2)."""
    return np.array([labels.size[::-1] for labels in clips.labels], float)


def log_aspects(sides: Vectors) -> NDArray[np.float64]:
    """Logarithm of the width over the height."""
    return np.log(sides[..., 0] / sides[..., 1])


def group_by_aspect(rng: Generator, aspects: NDArray[np.float64], count: int) -> list[Indices]:
    """So many groups of the indices of similar *aspects*. The groups and their members have a random order."""
    groups = np.array_split(np.argsort(aspects, kind="stable"), count)
    return [rng.permutation(groups[number]) for number in rng.permutation(count)]


def nearest_size(sizes: Sequence[Size], aspects: NDArray[np.float64]) -> Size:
    """The one of the *sizes* that suits crops with these :func:`log_aspects`."""
    return min(sizes, key=lambda size: abs(np.log(size[1] / size[0]) - np.median(aspects)))


class Crops:
    """The *boxes* (N,2) in one of the two *frames* (N,) of each of the *clips*, at a *size*.

    Args:
        flips: (N,), whether each crop is mirrored.
        angles: (N,), in radians.
    """

    def __init__(
        self,
        clips: Clips[PairLabels],
        frames: Indices,
        boxes: Boxes,
        size: Size,
        flips: NDArray[np.bool_],
        angles: NDArray[np.float64],
    ) -> None:
        self._clips, self._frames = clips, frames
        self._ids = clips.take("ids", frames)[:, None]
        across = np.stack([np.cos(angles), np.sin(angles)], -1) * boxes.sides[:, :1] * np.where(flips, -1, 1)[:, None]
        down = np.stack([-np.sin(angles), np.cos(angles)], -1) * boxes.sides[:, 1:]
        axes = np.stack([across, down, 2 * boxes.centers])
        is_transposed = log_aspects(extents_of(clips))[:, None] < 0
        axes = np.where(is_transposed, axes[..., ::-1], axes) / CANVAS[::-1]
        x_axis, y_axis, center = clips.put(axes)[:, :, None, None]
        rows, columns = (
            (2 * own[0, 0, ..., None] + 1) / side - 1 for own, side in zip(grid(size, clips.device), size, strict=True)
        )
        self._points = columns * x_axis + rows * y_axis + (center - 1)
        """Of each pixel on the canvas, from -1 to 1, (N,H,W,2)."""
        self._quarter_pixel = (x_axis / size[1] + y_axis / size[0]) / 2

    def rgb(self) -> Tensor:
        """(N,3,H,W), from 0 to 1. Two samples in each pixel stand in for the area average of the engine."""
        canvas = self._clips.take("rgb", self._frames).permute(0, 3, 1, 2).float()
        first, second = (_sample(canvas, self._points + sign * self._quarter_pixel) for sign in (-1, 1))
        return (first + second) / (2 * 255)

    def ids(self, stride: int) -> Tensor:
        """(N,1,H/stride,W/stride)"""
        return _sample(self._ids.float(), self._points[:, ::stride, ::stride], "nearest").int()

    def soft_mask(self, bits: Tensor) -> Tensor:
        """The share of each pixel that shows the IDs in the *bits* (N,), (N,1,H/2,W/2)."""
        return F.avg_pool2d(_sample(mask_of(bits, self._ids), self._points), 2)


def mask_of(bits: Tensor, ids: Tensor) -> Tensor:
    """1 where the *ids* (N,1,H,W) are among the *bits* (N,), and 0 elsewhere."""
    return ((per_map(bits) >> ids) & 1).float()


def _sample(canvas: Tensor, points: Tensor, mode: str = "bilinear") -> Tensor:
    return F.grid_sample(canvas, points, mode, "reflection", align_corners=False)
