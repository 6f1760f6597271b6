"""Imitates the clicks and boxes of users. Masks have half the size of their images."""

from collections.abc import Iterable
from typing import NamedTuple

import torch
from torch import Tensor

from train_networks.maps import Point, box_blur, chance, dilated, grid, offsets, peak, random_point, uniform, values_at

_MAX_CLICKS, _MIN_DISTANCE = 3, 30
"""Of the clicks that correct a mask, and the pixels between them."""

_MIN_DEPTH = 0.75
"""Of an error that gets a click. A thin line along the outline has less."""

_SECOND_CLICK, _CLICK_BESIDE = 0.25, 0.2
"""Shares of the new objects with a second click on them, and with one beside them."""

_RADIUS, _IN_BOX = 0.015, 0.6
"""Of a click relative to the mean side of its image, and the soft mask in a box, as in :mod:`gsanet.data.prompts`."""


class Click(NamedTuple):
    """At most one click in each image."""

    point: Point
    sign: Tensor
    """1 on the object, -1 beside it, and 0 without a click."""


def clicks_on_errors(mask: Tensor, truth: Tensor) -> list[Click]:
    """Clicks in the middle of the largest errors of a *mask*."""
    error = (truth > 0.5).float() - (mask > 0.5).float()
    both = torch.cat([error, -error], 1).relu()
    depth = (both * (box_blur(both, 2) + box_blur(box_blur(both, 5), 5))).sum(1, keepdim=True)
    wanted, clicks = uniform(mask, 0, _MAX_CLICKS), []
    for number in range(_MAX_CLICKS):
        point = random_point((depth > 0.8 * peak(depth)).float())
        clicks.append(
            Click(point, values_at(error, point) * (values_at(depth, point) > _MIN_DEPTH) * (wanted > number))
        )
        down, right = offsets(mask, point)
        depth = depth * (down.square() + right.square() > _MIN_DISTANCE**2)
    return clicks


def clicks_on_object(main: Tensor, truth: Tensor) -> list[Click]:
    """Clicks that show a new object: on its *main* thing and away from the outline, or beside its *truth*."""
    depth = main * (box_blur(box_blur(main, 5), 5) + 0.3 * box_blur(main, 2))
    first, second = (random_point((depth > uniform(main, 0.5, 0.95) * peak(depth)).float()) for _ in range(2))
    beside, is_visible = 1 - dilated(truth, 6), peak(main)
    return [
        Click(first, is_visible),
        Click(second, is_visible * chance(main, _SECOND_CLICK)),
        Click(random_point(beside), -(chance(main, _CLICK_BESIDE) & (peak(beside) > 0.9)).float()),
    ]


def draw_clicks(drawn: Tensor, clicks: Iterable[Click], where: Tensor) -> Tensor:
    """Adds *clicks* to those maps of the full size for which *where* is true."""
    radius = max(2, round(_RADIUS * sum(drawn.shape[2:]) / 2))
    for (row, column), sign in clicks:
        down, right = offsets(drawn, (2 * row, 2 * column))
        drawn = torch.where((down.square() + right.square() <= radius**2) & (where & (sign != 0)), sign, drawn)
    return drawn


def box_around(truth: Tensor) -> Tensor:
    """The soft mask of a box that is a little too large or too small."""
    rows, columns = grid(truth.shape[2:], truth.device)
    return (
        _IN_BOX * _rough_range(rows, truth.amax(3, keepdim=True)) * _rough_range(columns, truth.amax(2, keepdim=True))
    )


def _rough_range(steps: Tensor, shown: Tensor) -> Tensor:
    """Whether the *steps* along one axis lie between about the first and the last one that is *shown*."""
    low, high = -peak(torch.where(shown > 0.5, -steps, -1e4)), peak(torch.where(shown > 0.5, steps, -1e4))
    before, after = ((0.04 + 0.05 * torch.randn_like(low)) * (high - low).abs() for _ in range(2))
    return (steps >= low - before) & (steps <= high + after)
