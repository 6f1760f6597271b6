"""Limbs that swing: those of a cut-out, and rendered arms. Optical flow loses both."""

from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import distance_to, random_pixel
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize
from train_networks.clips.layers import Layer, Sprite, multiply
from train_networks.clips.motion import Motion, Vector, Wave

_SKINS = np.array([[240, 200, 175], [205, 150, 115], [160, 115, 80], [90, 58, 42]])

_GLOVES = 0.15
"""Share of the gesturing hands that have any color."""


def split_limbs(rng: Generator, sprite: Sprite, body: Layer, speed: float) -> list[Layer]:
    """Splits the *sprite* of a *body* into layers: its limbs, and last its trunk."""
    layers, trunk = [], np.ones(sprite.rgba.shape[:2], bool)
    for limb, joint in _find_limbs(rng, sprite.rgba[..., 3] > 127):
        trunk[limb] = False
        motion = Motion(joint, joint, Wave(rng, (0, 0, 0.8, 0), speed), parent=body.motion)
        layers.append(replace(body, sprite=_masked(sprite, distance_to(limb) < 4), motion=motion))
    return [*layers, replace(body, sprite=_masked(sprite, trunk))]


def _masked(sprite: Sprite, mask: Mask) -> Sprite:
    factors = mask * np.uint8(255)
    alphas = {id: multiply(alpha, factors) for id, alpha in sprite.alphas.items()}
    return Sprite(multiply(sprite.rgba, cv2.merge([factors] * 4)), alphas)


def camouflage(rng: Generator, limb: Layer, backdrop: ImageArray) -> Layer:
    """The *limb* with about the color that the *backdrop* (H,W,3) has behind it, like a white shoe at a pale wall."""
    assert isinstance(limb.sprite, Sprite)
    rendered = limb.render(0, (backdrop.shape[0], backdrop.shape[1]), 0)
    if rendered is None or not (covered := rendered[1].rgba[..., 3] > 127).any():
        return limb
    place, shown = rendered
    color = np.median(backdrop[place][covered], axis=0) * rng.normal(1, 0.1) + rng.normal(0, 6, 3)
    texture = cv2.cvtColor(limb.sprite.rgba, cv2.COLOR_mRGBA2RGBA)[..., :3] - shown.rgba[covered][:, :3].mean(0)
    recolored = (color + rng.uniform(0.3, 1) * texture).clip(0, 255).astype(np.uint8)
    return replace(limb, sprite=limb.sprite._replace(rgba=Sprite.of(recolored, limb.sprite.rgba[..., 3]).rgba))


def _find_limbs(rng: Generator, mask: Mask) -> Iterator[tuple[Mask, Vector]]:
    """Parts that stick out of an object, such as legs and tails, each with the point at which it is attached."""
    depth = distance_to(~mask)
    radius = depth.max() * rng.uniform(0.25, 0.6)
    from_trunk = distance_to(depth > radius) - radius
    _, labels, stats, _ = cv2.connectedComponentsWithStats((mask & (from_trunk > 2)).view(np.uint8))
    for label in 1 + np.argsort(-stats[1:, cv2.CC_STAT_AREA])[:4]:
        limb = labels == label
        base = np.argwhere(limb & (from_trunk < 4))
        if len(base) and from_trunk[limb].max() > max(8, 0.7 * np.ptp(base, axis=0).max()):
            yield (distance_to(limb) < 3) & (from_trunk > 2), base.mean(0)[::-1]


def render_arm(rng: Generator, sprite: Sprite, id: int, body: Motion, speed: float) -> list[Layer]:
    """Upper arm, forearm and a hand with fingers, as parts of the thing *id* in a *sprite*."""
    color, mask = sprite.rgba[..., :3], sprite.alphas[id] > 127
    depth, unit = distance_to(~mask), sprite.extent.max() / 180
    joint = np.array(random_pixel(rng, (depth >= min(4, float(depth.max()))) & (depth < 12))[::-1], float)
    radius = max(2, unit * rng.uniform(3, 11))
    length = unit * rng.uniform(14, 28) + 2.5 * radius
    row, column = random_pixel(rng, depth >= 0.7 * depth.max())
    reach = max(1, int(0.5 * depth.max()))
    cloth = color[max(0, row - reach) : row + reach, max(0, column - reach) : column + reach]
    skin = _mottled(rng, _skin_tone(rng) if rng.random() < 0.6 else color[random_pixel(rng, mask)])
    sleeves = rng.integers(4)
    shapes = ((length, radius, False), (length, 0.8 * radius, False), (1.2 * radius, 0.8 * radius, True))
    down, right = joint[::-1] - np.argwhere(mask).mean(0)
    angles = (np.arctan2(down, right) + rng.normal(0, 1.2), rng.normal(0, 0.8), 0)
    layers, motion = [], body
    for number, (shape, angle) in enumerate(zip(shapes, angles, strict=True)):
        part, alpha, pivot = _render_segment(rng, cloth if number < sleeves else skin, *shape)
        motion = Motion(pivot, joint, Wave(rng, (0, 0, 1.1, 0), speed), angle=angle, parent=motion)
        layers.append(Layer(Sprite.of(part, alpha, id), motion))
        joint = pivot + np.array([shape[0], 0])
    return layers


def render_gesture(rng: Generator, sprite: Sprite, id: int, body: Motion) -> list[Layer]:
    """A forearm and a fast hand before the torso of the person *id* in a *sprite*. Both are parts of that person."""
    depth = distance_to(sprite.alphas[id] <= 127)
    if (half_width := float(depth.max())) < 8:
        return []
    chest = np.array(random_pixel(rng, depth >= 0.6 * half_width)[::-1], float)
    radius, length = half_width * rng.uniform(0.16, 0.3), half_width * rng.uniform(0.7, 1.2)
    angle, speed = -np.pi / 2 + rng.uniform(-1.3, 1.3), rng.uniform(0.3, 1)
    elbow = chest - length * np.array([np.cos(angle), np.sin(angle)])
    row, column = int(chest[1]), int(chest[0])
    skin, sleeve = _mottled(rng, _skin_tone(rng)), _mottled(rng, sprite.rgba[row, column, :3])
    color, alpha, pivot = _render_segment(rng, sleeve if rng.random() < 0.5 else skin, length, radius, False)
    motion = Motion(pivot, elbow, Wave(rng, (radius, radius, 0.6, 0), speed), angle=angle, parent=body)
    forearm, wrist = Layer(Sprite.of(color, alpha, id), motion, is_blurred=True), pivot + np.array([length, 0])
    texture = _mottled(rng, rng.uniform(0, 255, 3)) if rng.random() < _GLOVES else skin
    color, alpha, pivot = _render_segment(rng, texture, 1.5 * radius, 1.15 * radius, True)
    motion = Motion(pivot, wrist, Wave(rng, (0, 0, 0.7, 0.15), speed), parent=motion)
    return [forearm, Layer(Sprite.of(color, alpha, id), motion, is_blurred=True)]


def _skin_tone(rng: Generator) -> Vector:
    return np.asarray(_SKINS[rng.integers(len(_SKINS))] * rng.uniform(0.7, 1.05))


def _mottled(rng: Generator, color: np.ndarray) -> ImageArray:
    """A small texture (h,w,3) of about one *color*."""
    return np.asarray(color * (1 + rng.normal(0, 0.07, (5, 7, 1)))).clip(0, 255).astype(np.uint8)


def _render_segment(
    rng: Generator, texture: ImageArray, length: float, radius: float, has_fingers: bool
) -> tuple[ImageArray, ImageArray, Vector]:
    """Color, alpha and pivot of a round segment that points to the right."""
    margin = int(3 * radius) + 2
    size, pivot = (2 * margin, int(length) + 2 * margin), np.array([margin, margin], float)
    large = np.zeros((3 * size[0], 3 * size[1]), np.uint8)
    bulge = rng.uniform(0, 0.2)
    for share in np.linspace(0, 1, int(length) + 2):
        width = radius * (1 - 0.25 * share + bulge * np.sin(np.pi * share))
        cv2.circle(large, (round(3 * (margin + share * length)), 3 * margin), round(3 * width), 255, -1)
    if has_fingers:
        palm = pivot + np.array([0.8 * length, 0])
        for angle in np.array([-2.8, -1, 0, 1, 2]) * rng.uniform(0.1, 0.42):
            tip = palm + radius * rng.uniform(1.5, 2.7) * np.array([np.cos(angle), np.sin(angle)])
            cv2.line(large, (3 * palm).astype(int).tolist(), (3 * tip).astype(int).tolist(), 255, round(1.2 * radius))
    across = ((np.arange(size[0]) - margin) / radius).clip(-1, 1)[:, None, None]
    light = 1 + rng.normal(0, 0.15) * across - rng.uniform(0, 0.35) * across**2
    color = (resize(texture, size) * light).clip(0, 255).astype(np.uint8)
    return color, resize(large, size), pivot
