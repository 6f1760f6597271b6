"""Imitates the errors of the soft masks that the tracker gets. Maps have half the size of their images.

GSA-Net and the flow lose parts of an object, and include parts of its surroundings. Such regions often look alike.
"""

import torch
import torch.nn.functional as F
from torch import Tensor

from gsanet.model.mask_refiner import PATCH, last_block
from train_networks.maps import (
    Point,
    area,
    chance,
    closed,
    dilated,
    eroded,
    gaussian_blur,
    opened,
    random_ellipse,
    random_point,
    resized,
    smooth_noise,
    uniform,
    values_at,
    warp,
)

_LOST_PARTS, _ADDED_PARTS = (0.65, 0.3, 0.12), (0.5, 0.15)
"""The probability of each lost part, and of each added one."""

_LIMBS, _PLAIN_ELLIPSES = 0.4, 0.15
"""Shares of the lost parts. The others look alike."""

_MAX_LOST = 0.75
"""Area of a lost part, relative to its object."""

_BY_COLOR, _GAPS = 0.4, 0.4
"""Share of the regions that have one color instead of similar features, and of the pieces of a room that are gaps."""


class Appearance:
    """Finds the pixels that resemble a point, in images (N,3,H,W) with their *features* (N,H/14,W/14,C)."""

    def __init__(self, rgb: Tensor, features: Tensor) -> None:
        self._colors = F.avg_pool2d(F.avg_pool2d(rgb, 2), 3, 1, 1, count_include_pad=False)
        self._keys = F.normalize(last_block(features), dim=-1).permute(0, 3, 1, 2)

    def like(self, point: Point) -> Tensor:
        """A mask of the pixels with about the color or the features of a *point*."""
        colors, keys = self._colors, self._keys
        by_color = (colors - values_at(colors, point)).abs().sum(1, keepdim=True) < uniform(colors, 0.12, 0.45)
        patch = (point[0] // (PATCH // 2), point[1] // (PATCH // 2))
        similarity = (keys * values_at(keys, patch)).sum(1, keepdim=True)
        by_features = resized(similarity, colors.shape[2:]) > uniform(colors, 0.45, 0.75)
        return torch.where(chance(colors, _BY_COLOR), by_color, by_features).float()


def side_of(masks: Tensor) -> Tensor:
    """The side of a square with the area of each mask, at least 1."""
    return area(masks).sqrt() + 1


def with_errors(soft: Tensor, appearance: Appearance) -> Tensor:
    """*soft* masks with lost and added parts, and with a rough outline."""
    mask = (soft > 0.5).float()
    soft = _add_parts(_lose_parts(soft, mask, appearance), mask, appearance)
    return _roughen(soft, side_of(mask))


def _lose_parts(soft: Tensor, mask: Tensor, appearance: Appearance) -> Tensor:
    side, small = side_of(mask), F.avg_pool2d(mask, 2)
    trunk = torch.where(side * uniform(mask, 0.06, 0.25) > 9, opened(small, 6), opened(small, 3))
    limbs = mask * (resized(trunk, mask.shape[2:]) < 0.5)
    for probability in _LOST_PARTS:
        kind = uniform(mask)
        is_limb, is_plain = kind < _LIMBS, kind > 1 - _PLAIN_ELLIPSES
        point = random_point(torch.where(is_limb, limbs + 1e-3 * mask, mask))
        radius = side * torch.where(is_plain, uniform(mask, 0.1, 0.5), uniform(mask, 0.3, 1.1))
        part = torch.where(is_limb, limbs, torch.where(is_plain, mask, mask * appearance.like(point)))
        lost = part * random_ellipse(mask, point, radius)
        lost = lost * (chance(mask, probability) & (area(lost) < _MAX_LOST * area(mask)))
        soft = torch.lerp(soft, uniform(mask, 0, 0.45), lost)
    return soft


def _add_parts(soft: Tensor, mask: Tensor, appearance: Appearance) -> Tensor:
    """Most of the parts lie near the object."""
    near = _near(mask, 7)
    for probability in _ADDED_PARTS:
        point = random_point((1 - mask) * (near | chance(mask, 0.3)))
        part = random_ellipse(mask, point, side_of(mask) * uniform(mask, 0.1, 0.55))
        part = part * torch.where(chance(mask, 0.7), appearance.like(point), 1)
        soft = torch.lerp(soft, uniform(mask, 0.5, 1), part * (1 - mask) * chance(mask, probability))
    return soft


def _roughen(soft: Tensor, side: Tensor) -> Tensor:
    """Loses thin parts or fills gaps, moves the outline, bends it as a wrong flow does, and blurs it."""
    kind = uniform(soft)
    without_thin_parts = torch.minimum(soft, opened(soft, 2) + uniform(soft, 0, 0.3))
    soft = torch.where(kind < 0.4, without_thin_parts, torch.where(kind > 0.8, closed(soft, 4), soft))
    kind = uniform(soft)
    soft = torch.where(kind < 0.2, dilated(soft, 1), torch.where(kind > 0.8, eroded(soft, 1), soft))
    soft = warp(soft, smooth_noise(soft, 7, channels=2) * side * uniform(soft, 0, 0.025))
    soft = gaussian_blur(soft, uniform(soft, 0.4, 2.2) * (side / 60).clamp(0.5, 1.5))
    return (soft + smooth_noise(soft, 20) * uniform(soft, 0, 0.1)).clamp(0, 1)


def piece_of_room(subject: Tensor, room: Tensor, appearance: Appearance) -> Tensor:
    """A part of the *room* at a *subject*: a gap, as between an arm and the body, or a region that looks alike."""
    gaps = room * (resized(closed(F.avg_pool2d(subject, 2), 9), subject.shape[2:]) > 0.5)
    is_gap = chance(subject, _GAPS)
    point = random_point(gaps * is_gap + 1e-3 * room * _near(subject, 5))
    region = random_ellipse(subject, point, side_of(subject) * uniform(subject, 0.35, 0.9))
    return room * region * torch.where(is_gap, gaps, appearance.like(point))


def _near(mask: Tensor, radius: int) -> Tensor:
    """The pixels within twice the *radius* of a *mask*."""
    return resized(dilated(F.avg_pool2d(mask, 2), radius), mask.shape[2:]) > 0.5
