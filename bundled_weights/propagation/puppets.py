"""Turns the object of a photograph into a puppet with exact alpha: it bends, and its limbs swing with motion blur."""

from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_errors import random_pixel
from gsanet.flow.warping import warp
from gsanet.utils.masks import bounding_box, distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

SIDE = 224
"""Of the rendered frames."""

Vector = NDArray[np.float64]

_SKINS = np.array([[240, 200, 175], [205, 150, 115], [160, 115, 80], [90, 58, 42]])


class Wave:
    """Random values of a *shape* that swing around 0. *speed* is in radians per frame."""

    def __init__(self, rng: np.random.Generator, amplitude: float, speed: float, shape: tuple[int, ...] = ()) -> None:
        self._amplitude = amplitude * rng.uniform(0.3, 1, shape)
        self._speed, self._phase = speed * rng.uniform(0.4, 1.3, shape), rng.uniform(0, 2 * np.pi, shape)

    def __call__(self, time: float) -> Vector:
        """The values at a *time* in frames."""
        return np.asarray(self._amplitude * np.sin(self._speed * time + self._phase))

    def field(self, time: float) -> NDArray[np.float32]:
        """A grid of values, interpolated for each pixel of a frame."""
        return np.asarray(cv2.resize(self(time).astype(np.float32), (SIDE, SIDE), interpolation=cv2.INTER_CUBIC))


class Part(NamedTuple):
    """A rigid part of a puppet."""

    sprite: ImageArray
    """RGBA, multiplied by alpha."""
    pivot: Vector
    """x and y in the sprite."""
    joint: Vector
    """The same point in the sprite of its parent."""
    rest: float
    """Angle to its parent, in radians."""
    swing: Wave
    parent: "Part | None" = None

    def pose(self, time: float) -> Vector:
        """Matrix (3,3) from the sprite to the puppet."""
        own = similarity(self.pivot, self.joint, self.rest + float(self.swing(time)))
        return own if self.parent is None else self.parent.pose(time) @ own


def similarity(source: Vector, target: Vector, angle: float, scale: float = 1) -> Vector:
    """Matrix (3,3) that moves the point *source* to *target*, and rotates and scales around it."""
    linear = scale * np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    return np.vstack([np.column_stack([linear, target - linear @ source]), [0, 0, 1]])


def premultiply(color: ImageArray, alpha: ImageArray) -> ImageArray:
    """RGBA (h,w,4) of a *color* (h,w,3) that is multiplied by *alpha* (h,w)."""
    return np.asarray(cv2.cvtColor(np.dstack([color, alpha]), cv2.COLOR_RGBA2mRGBA))


def over(front: ImageArray, back: ImageArray) -> ImageArray:
    """Composites two premultiplied images (h,w,4)."""
    return np.asarray(cv2.add(front, cv2.multiply(back, cv2.merge([255 - front[..., 3]] * 4), scale=1 / 255)))


class Puppet:
    """An object with a *color* (h,w,3) and an *alpha* (h,w), which moves around the point *center* of the frame.

    Args:
        speed: of its limbs, in radians of their swing per frame.
        held: a sprite that a hand may hold.
    """

    def __init__(
        self,
        rng: np.random.Generator,
        color: ImageArray,
        alpha: ImageArray,
        center: Vector,
        speed: float,
        held: ImageArray,
    ) -> None:
        mask = alpha > 127
        self._center, self._middle = center, np.argwhere(mask).mean(0)[::-1]
        pace = speed * rng.choice([0.1, 0.5, 0.8, 1, 1])
        self._shift = Wave(rng, rng.uniform(5, 55), 0.6 * pace, (2,))
        self._turn = Wave(rng, rng.uniform(0, 0.3), 0.6 * pace, (2,))
        self._bend = Wave(rng, rng.uniform(2, 11), pace, (5, 5, 2))
        self._flutter = Wave(rng, rng.uniform(0, 2.5), 2 * pace, (14, 14, 2))
        self._light = Wave(rng, rng.uniform(0, 0.25), pace, (8, 8))
        self._shutter = rng.uniform(0, 0.8)
        trunk, self._parts = alpha.copy(), []
        for limb, joint in _find_limbs(rng, mask):
            trunk[limb] = 0
            with_joint = alpha * (distance_to(limb) < 4)
            self._parts.append(Part(premultiply(color, with_joint), joint, joint, 0, Wave(rng, 0.8, speed)))
        self._parts.append(Part(premultiply(color, trunk), self._middle, self._middle, 0, Wave(rng, 0, 0)))
        for _ in range(rng.choice(4, p=[0.2, 0.15, 0.4, 0.25])):
            arm = _render_arm(rng, color, mask, speed, held)
            self._parts = self._parts + arm if rng.random() < 0.6 else arm + self._parts

    def render(self, time: float) -> ImageArray:
        """The puppet at a *time* in frames: premultiplied RGBA."""
        canvas = np.zeros((SIDE, SIDE, 4), np.uint8)
        for part in self._parts:
            _draw(canvas, part.sprite, *(self._pose(own) @ part.pose(own) for own in (time, time + self._shutter)))
        light = 1 + self._light.field(time)
        lit = cv2.multiply(canvas, cv2.merge([light, light, light, np.ones_like(light)]), dtype=cv2.CV_8U)
        return warp(np.asarray(lit, np.uint8), self._bend.field(time) + self._flutter.field(time))

    def _pose(self, time: float) -> Vector:
        angle, zoom = self._turn(time)
        return similarity(self._middle, self._center + self._shift(time), angle, 1 + zoom / 2)


def _draw(canvas: ImageArray, sprite: ImageArray, pose: Vector, next_pose: Vector) -> None:
    """Draws a sprite onto the *canvas*, blurred by its motion to the *next_pose*."""
    layer = np.asarray(cv2.warpAffine(sprite, pose[:2], (SIDE, SIDE)))
    if (place := bounding_box(layer[..., 3] > 0, margin=6)) is None:
        return
    middle = np.array([(place[1].start + place[1].stop) / 2, (place[0].start + place[0].stop) / 2, 1])
    x, y, _ = np.rint((next_pose @ np.linalg.solve(pose, middle) - middle).clip(-10, 10) / 2).astype(int).tolist()
    kernel = np.zeros((2 * abs(y) + 1, 2 * abs(x) + 1), np.float32)
    cv2.line(kernel, (abs(x) - x, abs(y) - y), (abs(x) + x, abs(y) + y), 1)
    canvas[place] = over(np.asarray(cv2.filter2D(layer[place], -1, kernel / kernel.sum())), canvas[place])


def _find_limbs(rng: np.random.Generator, mask: Mask) -> Iterator[tuple[Mask, Vector]]:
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


def _render_arm(rng: np.random.Generator, color: ImageArray, mask: Mask, speed: float, held: ImageArray) -> list[Part]:
    """Upper arm, forearm and a hand with fingers. The hand may hold a pole or a thing."""
    depth = distance_to(~mask)
    shoulder = np.array(random_pixel(rng, (depth >= min(4, depth.max())) & (depth < 12))[::-1], float)
    radius = rng.uniform(3, 11)
    length = rng.uniform(14, 28) + 2.5 * radius
    row, column = random_pixel(rng, depth >= 0.7 * depth.max())
    reach = max(1, int(0.5 * depth.max()))
    cloth = color[max(0, row - reach) : row + reach, max(0, column - reach) : column + reach]
    tone = _SKINS[rng.integers(4)] * rng.uniform(0.7, 1.05) if rng.random() < 0.6 else color[random_pixel(rng, mask)]
    skin = (tone * (1 + rng.normal(0, 0.07, (5, 7, 1)))).clip(0, 255).astype(np.uint8)
    sleeves = rng.integers(4)
    shapes = ((length, radius, False), (length, 0.8 * radius, False), (1.2 * radius, 0.8 * radius, True))
    down, right = shoulder[::-1] - np.argwhere(mask).mean(0)
    angles = (np.arctan2(down, right) + rng.normal(0, 1.2), rng.normal(0, 0.8), 0)
    parts: list[Part] = []
    joint = shoulder
    for number, (shape, rest) in enumerate(zip(shapes, angles, strict=True)):
        sprite, pivot = _render_segment(rng, cloth if number < sleeves else skin, *shape)
        parts.append(Part(sprite, pivot, joint, rest, Wave(rng, 1.1, speed), parts[-1] if parts else None))
        joint = pivot + np.array([shape[0], 0])
    if rng.random() < 0.25:
        if rng.random() < 0.5:
            paint = (rng.uniform(30, 225) + rng.uniform(-30, 30, (1, 2, 3))).astype(np.uint8)
            held, _ = _render_segment(rng, paint, rng.uniform(40, 120), rng.uniform(1.2, 3.5), False)
        parts.insert(
            2, Part(held, np.array(held.shape[1::-1]) / 2, joint, rng.uniform(0, 6), Wave(rng, 0, 0), parts[-1])
        )
    return parts


def _render_segment(
    rng: np.random.Generator, texture: ImageArray, length: float, radius: float, has_fingers: bool
) -> tuple[ImageArray, Vector]:
    """Sprite of a round segment that points to the right, and its pivot."""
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
    return premultiply(color, resize(large, size)), pivot
