"""Batches of the propagation network. Each use of a clip changes it on the device."""

from typing import NamedTuple

import torch
from numpy.random import Generator
from torch import Tensor

from gsanet.segment.propagation.inputs import PLATE_MASK
from gsanet.segment.propagation.memory import STRIDE
from train_networks.colors import recolor
from train_networks.maps import box_blur, chance, random_ellipse, random_point, uniform
from train_networks.propagation.samples import SIDE
from train_networks.ring import Clips

COLOR_STRENGTH = 0.7

CHANGES = 0.15
"""Share of the samples whose subject changes."""

_COLORS = 3
"""The first planes of the network. :attr:`Batch.rgb` has them."""


class Batch(NamedTuple):
    """N clips of T frames."""

    rgb: Tensor
    """The frames, and then the two remembered ones, (T+2,N,3,H,W) from 0 to 1."""
    planes: Tensor
    """The other inputs, (T,N,C,H,W) from 0 to 255."""
    flow: Tensor
    """(T,N,2,H/2,W/2), in pixels of the frame."""
    start: Tensor
    """The map of the frame before the clip, with errors, (N,1,H,W)."""
    truth: Tensor
    """Of that frame and of the clip, (T+1,N,1,H,W)."""
    cells: Tensor
    """Column and row of each remembered cell, (2,N,2,CELLS,2)."""
    positions: Tensor
    """(T,N,2,2,CELLS,2)"""

    @classmethod
    def of(cls, clips: Clips[None]) -> Batch:
        """The *clips* of :func:`~train_networks.propagation.samples.render_frames`, as they are."""

        def take(name: str) -> Tensor:
            return clips.take(name).float().transpose(0, 1)

        planes, truth = take("planes"), take("truth") / 255
        rgb = torch.cat([planes[:, :, :_COLORS], take("remembered")]) / 255
        return cls(
            rgb, planes[:, :, _COLORS:], take("flow"), take("start")[0] / 255, truth, take("cells"), take("positions")
        )


def augment(rng: Generator, batch: Batch) -> Batch:
    """The *batch*, mirrored or not, with other colors. All frames of a clip change alike."""
    batch = mirrored(batch) if rng.random() < 0.5 else batch
    stacked = batch.rgb.permute(1, 2, 0, 3, 4).flatten(2, 3)
    rgb = torch.unflatten(recolor(stacked, COLOR_STRENGTH), 2, (-1, SIDE)).permute(2, 0, 1, 3, 4)
    return change_subjects(batch._replace(rgb=rgb))


def mirrored(batch: Batch) -> Batch:
    """The *batch* with left and right swapped."""
    rgb, planes, flow, start, truth = (maps.flip(-1) for maps in batch[:5])
    cells, positions = batch.cells.clone(), batch.positions.clone()
    flow[:, :, 0] *= -1
    cells[..., 0], positions[..., 0] = SIDE // STRIDE - 1 - cells[..., 0], SIDE - positions[..., 0]
    return Batch(rgb, planes, flow, start, truth, cells, positions)


def change_subjects(batch: Batch) -> Batch:
    """Adds a large part to some maps of earlier frames, or removes one. The key frame says what the subject is."""
    start, planes = batch.start, batch.planes.clone()
    region = random_ellipse(start, random_point(0.3 + box_blur(start, 8)), uniform(start, 12, 70)) * chance(
        start, CHANGES
    )
    value = chance(start, 0.5).float()
    planes.narrow(2, PLATE_MASK - _COLORS, 1).lerp_(255 * value, region * chance(start, 0.5))
    return batch._replace(start=torch.lerp(start, value, region), planes=planes)
