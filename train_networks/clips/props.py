"""Renders props: things that an object holds or wears, and the same things as a part of the room.

Photographs seldom show a pole across a chest or a picture on a shirt. Without them, a network takes all that looks
foreign for an occluder, and cuts a hole into the body.
"""

from collections.abc import Callable
from string import ascii_letters

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.data.synthetic import blend
from gsanet.utils.masks import bounding_box, distance_to, object_mask, random_pixel
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

Points = NDArray[np.float64]
"""x and y in pixels, (...,2)."""

_SHIFT = 4
"""Fractional bits of the coordinates that OpenCV draws."""


class _Canvas:
    """A transparent layer above the *mask* (h,w) of an object. Parts of a *texture* (h',w',3) may fill its shapes."""

    def __init__(self, rng: Generator, mask: Mask, texture: ImageArray) -> None:
        self.rng, self.mask, self._texture = rng, mask, texture
        self.side = float(np.sqrt(mask.sum()))
        self.depth = distance_to(~mask).clip(max=self.side)
        self.color = np.zeros((*mask.shape, 3), np.uint8)
        self.alpha = np.zeros(mask.shape, np.float32)

    def point_in(self, region: Mask) -> Points:
        """A random point of a *region* (h,w) of the object. Any of its points if the region is empty."""
        return np.array(random_pixel(self.rng, region if region.any() else self.mask)[::-1], float)

    def point_on_outline(self) -> Points:
        return self.point_in(self.mask & (self.depth < 2))

    def stroke(self, points: Points, width: float) -> ProbMap:
        """Alpha (h,w) of a line through *points*."""
        shape = np.zeros(self.mask.shape, np.uint8)
        cv2.polylines(shape, [_fixed_point(points)], False, 255, max(2, round(width)), cv2.LINE_AA, _SHIFT)
        return shape.astype(np.float32) / np.float32(255)

    def polygon(self, points: Points) -> ProbMap:
        """Alpha (h,w) of a filled polygon."""
        shape = np.zeros(self.mask.shape, np.uint8)
        cv2.fillPoly(shape, [_fixed_point(points)], 255, cv2.LINE_AA, _SHIFT)
        return shape.astype(np.float32) / np.float32(255)

    def paint(self, shape: ProbMap, patterned: float = 0.1) -> None:
        """Fills a *shape* (h,w) with a shaded color, or, with the probability *patterned*, with a pattern."""
        rng = np.random.default_rng(self.rng.integers(2**32))
        if (place := bounding_box(shape > 0, margin=2)) is None:
            return
        alpha = shape[place]
        fill = _pattern(rng, self._texture) if rng.random() < patterned else _random_color(rng)[None, None]
        depth = distance_to(alpha < 0.5).clip(max=self.side)
        light = 1 - max(0, rng.uniform(-0.3, 0.6)) * (1 - depth / max(1, float(depth.max()))) ** 2
        light = light * resize(rng.normal(1, rng.uniform(0, 0.2), (4, 4)).astype(np.float32), alpha.shape)
        color = (resize(fill, alpha.shape) * light[..., None]).clip(0, 255).astype(np.uint8)
        self.color[place] = blend(self.color[place], color, np.where(self.alpha[place] > 0, alpha, np.float32(1)))
        self.alpha = np.maximum(self.alpha, shape)


def _fixed_point(points: Points) -> NDArray[np.int32]:
    return np.rint(points * 2**_SHIFT).astype(np.int32)


def _random_color(rng: Generator) -> ImageArray:
    """Black, white, brown or any color."""
    base = ((25, 25, 28), (225, 225, 220), (160, 115, 60), rng.uniform(0, 255, 3))[min(3, int(rng.integers(6)))]
    return (np.array(base) + rng.normal(0, 10, 3)).clip(0, 255).astype(np.uint8)


def _pattern(rng: Generator, texture: ImageArray) -> ImageArray:
    """A picture, stripes, squares or letters."""
    if rng.random() < 0.55:
        return texture
    rows, columns = rng.choice([1, 1, 2, 4, 8], 2)
    colors = np.array([_random_color(rng) for _ in range(rows * columns)]).reshape(rows, columns, 3)
    pattern = np.asarray(cv2.resize(colors, (96, 96), interpolation=cv2.INTER_NEAREST))
    for line in range(rng.choice([0, 0, 2, 3])):
        word = "".join(rng.choice([*ascii_letters], 5))
        cv2.putText(pattern, word, (4, 28 * (line + 1)), cv2.FONT_HERSHEY_SIMPLEX, 0.9, _random_color(rng).tolist(), 2)
    return pattern


def _rotated(points: Points, angle: float) -> Points:
    return points @ np.array([[np.cos(angle), np.sin(angle)], [-np.sin(angle), np.cos(angle)]])


def _oval(radii: Points, roundness: float = 1, end: float = 2 * np.pi) -> Points:
    """An ellipse around the origin, up to the angle *end*. With a *roundness* near 0, it is a rectangle."""
    angles = np.linspace(0, end, 48)
    circle = np.stack([np.cos(angles), -np.sin(angles)], 1)
    return np.sign(circle) * np.abs(circle) ** roundness * radii


def _draw_pole(canvas: _Canvas, turn: float) -> None:
    """A cane or a bat. With a head, it is a racket, a microphone or a guitar."""
    rng, side = canvas.rng, canvas.side
    grip, angle = canvas.point_in(canvas.mask), rng.uniform(0, 2 * np.pi) + turn
    length, width = side * rng.uniform(0.6, 2.0), side * rng.uniform(0.015, 0.07)
    along = length * (np.array([0, 0.5, 1]) - rng.uniform(0.1, 0.7))
    bend = rng.normal(0, 0.15 * length) * (rng.random() < 0.2)
    points = grip + _rotated(np.stack([along, [0, 0, bend]], 1), angle)
    canvas.paint(canvas.stroke(points, width))
    if rng.random() < 0.4:
        radii = side * rng.uniform(0.1, 0.3) * np.array([1, rng.uniform(0.35, 0.8)])
        canvas.paint(canvas.polygon(points[0] + _rotated(_oval(radii, rng.uniform(0.4, 1)), angle)), 0.3)


def _draw_box(canvas: _Canvas, turn: float) -> None:
    """A box, a book or a ball, before the body or across its outline. With a handle, it is a cup or a bag."""
    rng = canvas.rng
    center = canvas.point_on_outline() if rng.random() < 0.6 else canvas.point_in(canvas.mask)
    radii, angle = canvas.side * rng.uniform(0.08, 0.24, 2), rng.normal(0, 0.6) + turn
    shape = canvas.polygon(center + _rotated(_oval(radii, rng.choice([0.05, 0.3, 1])), angle))
    if rng.random() < 0.4:
        handle = _oval(0.65 * radii) + np.array([radii[0], 0])
        shape = np.maximum(shape, canvas.stroke(center + _rotated(handle, angle), 0.2 * radii.min()))
    canvas.paint(shape, 0.4)


def _draw_handle(canvas: _Canvas, turn: float) -> None:
    """A loop at the outline: a handle or a strap."""
    rng = canvas.rng
    radii = canvas.side * rng.uniform(0.15, 0.45) * rng.uniform(0.8, 1.2, 2)
    loop = canvas.point_on_outline() + _rotated(_oval(radii, rng.uniform(0.6, 1)), turn)
    shape = canvas.stroke(loop, canvas.side * rng.uniform(0.025, 0.1))
    canvas.paint(shape * (canvas.depth < 2) if rng.random() < 0.75 else shape)


def _draw_headphones(canvas: _Canvas, turn: float) -> None:
    """A band over the top of the object, with a cup on each side."""
    rng, rows = canvas.rng, np.flatnonzero(canvas.mask.any(1))
    ears = rows[min(len(rows) - 1, int(canvas.side * rng.uniform(0.18, 0.45)))]
    left, right = np.flatnonzero(canvas.mask[ears])[[0, -1]]
    center = np.array([(left + right) / 2, ears])
    radii = np.array([(right - left) / 2, ears - rows[0]]) * rng.uniform(0.95, 1.2, 2)
    band = center + _rotated(_oval(radii, end=np.pi), turn / 4)
    cup = _oval(radii.min() * rng.uniform(0.3, 0.55) * np.array([rng.uniform(0.4, 0.8), 1]), rng.uniform(0.6, 1))
    shapes = [canvas.stroke(band, radii.min() * rng.uniform(0.08, 0.22))]
    canvas.paint(np.max(shapes + [canvas.polygon(end + cup) for end in band[[0, -1]]], axis=0))


def _draw_print(canvas: _Canvas, turn: float) -> None:
    """A picture on the body. It does not turn."""
    rng, deepest = canvas.rng, canvas.depth.max()
    outline = _oval(deepest * rng.uniform(0.25, 0.9, 2), rng.choice([0.02, 0.02, 1]))
    tilt = rng.normal(0, 0.2) * (rng.random() < 0.5)
    shape = canvas.polygon(canvas.point_in(canvas.depth > 0.6 * deepest) + _rotated(outline, tilt))
    canvas.paint(shape * (canvas.depth - deepest * rng.uniform(0, 0.15)).clip(0, 1), 0.9)


_Draw = Callable[[_Canvas, float], None]

_PROPS: dict[_Draw, float] = {
    _draw_pole: 0.32,
    _draw_print: 0.26,
    _draw_box: 0.16,
    _draw_handle: 0.13,
    _draw_headphones: 0.13,
}
"""How often each kind is drawn."""

HELD_PROPS: dict[_Draw, float] = {_draw_pole: 0.65, _draw_box: 0.35}
WORN_PROPS: dict[_Draw, float] = {_draw_print: 0.6, _draw_handle: 0.2, _draw_headphones: 0.2}
"""The same for the props that are things of their own, and for those that are a part of the object."""


def add_belonging(
    rng: Generator,
    image: ImageArray,
    mask: Mask,
    texture: ImageArray,
    turn: float = 0,
    props: dict[_Draw, float] = _PROPS,
) -> tuple[ImageArray, Mask]:
    """Draws a prop that the object holds or wears. The same random numbers give the same prop.

    Args:
        image: (h,w,3)
        mask: of the object, (h,w)
        texture: any other image, (h',w',3)
        turn: rotates the prop, in radians.
        props: the kinds to draw from, such as :data:`WORN_PROPS`.

    Returns:
        The image, and the mask of the prop.
    """
    if not mask.any():
        return image, mask
    canvas = _Canvas(rng, mask, texture)
    [*props][rng.choice(len(props), p=[*props.values()])](canvas, turn)
    return _composite(image, canvas, rng.uniform(0.3, 0.7)), object_mask(canvas.alpha)


def _composite(image: ImageArray, canvas: _Canvas, blur: float) -> ImageArray:
    """The canvas over an *image*, blurred with this standard deviation."""
    alpha = canvas.alpha[..., None]
    layer = cv2.GaussianBlur(np.dstack([canvas.color * alpha, alpha]).astype(np.float32), (0, 0), blur)
    return (layer[..., :3] + image * (1 - layer[..., 3:]) + 0.5).clip(0, 255).astype(np.uint8)
