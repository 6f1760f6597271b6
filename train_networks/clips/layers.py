"""A clip is a stack of moving layers. Each frame has the exact alpha of each thing."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.resize import resize
from train_networks.clips.motion import Bend, Motion, Vector, transform
from train_networks.labels.photographs import UNLABELLED, Ids, Instance, Photograph, with_belongings

Size = tuple[int, int]

Alphas = dict[int, ImageArray]
"""Alpha (h,w) from 0 to 255, by the ID of a thing."""

_MARGIN = 24
"""Pixels around a layer that its bend and its blur may reach."""

_SHORT_BLUR, _LONG_BLUR = 10, 36
"""Limits of the motion blur, in pixels."""

_LONG_EXPOSURE = 2
"""In frames. Real hands are faster than rendered ones."""


class Sprite(NamedTuple):
    """The image of a layer."""

    rgba: ImageArray
    """(h,w,4), multiplied by alpha."""
    alphas: Alphas

    @classmethod
    def of(cls, color: ImageArray, alpha: ImageArray, id: int | None = None) -> Sprite:
        """A sprite of a *color* (h,w,3) and an *alpha* (h,w). All of it shows the thing *id*, if there is one."""
        rgba = np.asarray(cv2.cvtColor(np.dstack([color, alpha]), cv2.COLOR_RGBA2mRGBA))
        return cls(rgba, {} if id is None else {id: alpha})

    @classmethod
    def of_photograph(cls, photograph: Photograph) -> Sprite:
        """An opaque sprite with all its things."""
        masks = {id: photograph.ids == id for id in (*photograph.things, UNLABELLED)}
        alphas = {id: soft_alpha(mask) for id, mask in masks.items() if mask.any()}
        return cls(np.asarray(cv2.cvtColor(photograph.rgb, cv2.COLOR_RGB2RGBA)), alphas)

    @property
    def extent(self) -> Vector:
        """Width and height."""
        return np.array(self.rgba.shape[1::-1], float)

    def map(self, function: Callable[[ImageArray], np.ndarray]) -> Sprite:
        """Applies a *function* to the image and to each alpha."""
        return Sprite(function(self.rgba), {id: function(alpha) for id, alpha in self.alphas.items()})

    def scaled(self, scale: float) -> Sprite:
        """The sprite with its sides multiplied by *scale*."""
        width, height = np.rint(scale * self.extent).clip(1).astype(int).tolist()
        return self.map(lambda values: resize(values, (height, width)))


@dataclass(frozen=True)
class Layer:
    """A moving sprite."""

    sprite: Sprite | Callable[[int], Sprite]
    """A video has one for each time."""
    motion: Motion
    bend: Bend | None = None
    fills_frame: bool = False
    """Whether mirrored copies of the sprite continue it."""
    only_colors: bool = False
    """Whether it is a shadow, a reflection or a caption. These change colors, and hide nothing."""
    is_blurred: bool = False
    """Whether its motion blur is long, whatever the shutter is. A hand near the camera has such a blur."""

    def render(self, time: int, size: Size, shutter: float) -> tuple[Place, Sprite] | None:
        """The part of a frame that the layer covers, and its content. None if the layer is outside the frame.

        Args:
            shutter: the exposure time in frames, for motion blur.
        """
        sprite, pose = self.sprite if isinstance(self.sprite, Sprite) else self.sprite(time), self.motion.pose(time)
        corners = np.array([transform(pose, sprite.extent * (x, y)) for x in (0, 1) for y in (0, 1)])
        margin = np.inf if self.fills_frame else _MARGIN
        left, top = (corners.min(0) - margin).clip(0, size[::-1]).astype(int).tolist()
        right, bottom = (corners.max(0) + margin).clip(0, size[::-1]).astype(int).tolist()
        if left == right or top == bottom:
            return None
        to_sprite = np.linalg.inv(pose) @ np.array([[1, 0, left], [0, 1, top], [0, 0, 1]])
        x, y = self._sources(time, to_sprite, sprite.extent, (bottom - top, right - left))
        border = cv2.BORDER_REFLECT if self.fills_frame else cv2.BORDER_CONSTANT
        moved = sprite.map(lambda values: cv2.remap(values, x, y, cv2.INTER_LINEAR, borderMode=border))
        middle = sprite.extent / 2
        exposure, longest = (_LONG_EXPOSURE, _LONG_BLUR) if self.is_blurred else (shutter, _SHORT_BLUR)
        path = transform(self.motion.pose(time + exposure), middle) - transform(pose, middle)
        return np.s_[top:bottom, left:right], _blur_along(moved, path.clip(-longest, longest))

    def _sources(self, time: int, to_sprite: Vector, extent: Vector, size: Size) -> Sequence[ProbMap]:
        """x and y in the sprite for each pixel of a part of the frame."""
        rows, columns = (np.arange(side, dtype=np.float32) for side in size)
        x, y = (a * columns + (b * rows + c)[:, None] for a, b, c in to_sprite[:2].tolist())
        if self.bend is None:
            return x, y
        grid = self.bend(time)
        to_grid = len(grid) / extent[:, None] * to_sprite[:2] - [0, 0, 0.5]
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        shifts = cv2.warpAffine(grid, to_grid, size[::-1], flags=flags, borderMode=cv2.BORDER_REPLICATE)
        return x + shifts[..., 0], y + shifts[..., 1]


class Frame(NamedTuple):
    """A rendered frame."""

    image: ImageArray
    alphas: Alphas
    """Of the visible part of each thing."""

    def alpha(self, ids: Iterable[int]) -> ProbMap:
        """Alpha (H,W) of several things together, from 0 to 1."""
        total = np.zeros(self.image.shape[:2], np.float32)
        for id in self.alphas.keys() & set(ids):
            total += self.alphas[id]
        return np.minimum(total / 255, 1)

    def ids(self) -> Ids:
        """The thing that covers most of each pixel, (H,W)."""
        ids, highest = np.zeros((2, *self.image.shape[:2]), np.uint8)
        for id, alpha in self.alphas.items():
            ids[alpha > highest] = id
            np.maximum(highest, alpha, out=highest)
        return ids * (self.alpha(self.alphas) > 0.5)


@dataclass(frozen=True)
class Clip:
    """A clip of any length. Times are in frames, and may be negative."""

    size: Size
    layers: Sequence[Layer]
    """From back to front."""
    things: dict[int, Instance]
    subject: int
    """ID of the thing that the camera has framed."""
    shutter: float = 0
    record: Callable[[ImageArray, int], ImageArray] = lambda image, time: image
    """Adds the faults of a camera to the image at a time."""

    @property
    def is_composite(self) -> bool:
        """Whether the subject is a cut-out, whose alpha is exact. Otherwise, it is a part of the backdrop."""
        backdrop = self.layers[0].sprite
        return isinstance(backdrop, Sprite) and self.subject not in backdrop.alphas

    @property
    def subject_with_belongings(self) -> list[int]:
        """Their IDs."""
        return with_belongings(self.things, [self.subject])

    def color_changes(self, time: int) -> ProbMap:
        """Opacity (H,W) of the shadows, reflections and captions at a *time*, also where an object hides them."""
        opacity = np.zeros(self.size, np.float32)
        for layer in self.layers:
            if layer.only_colors and (rendered := layer.render(time, self.size, self.shutter)):
                place, sprite = rendered
                opacity[place] = np.maximum(opacity[place], sprite.rgba[..., 3] / 255)
        return opacity

    def render(self, time: int) -> Frame:
        """The frame at a *time*."""
        canvas = np.zeros((*self.size, 4), np.uint8)
        alphas: Alphas = {}
        for layer in self.layers:
            if (rendered := layer.render(time, self.size, self.shutter)) is None:
                continue
            place, sprite = rendered
            clear = 255 - sprite.rgba[..., 3]
            canvas[place] = cv2.add(sprite.rgba, multiply(canvas[place], cv2.merge([clear] * 4)))
            if layer.only_colors:
                continue
            for alpha in alphas.values():
                alpha[place] = multiply(alpha[place], clear)
            for id, own in sprite.alphas.items():
                alpha = alphas.setdefault(id, np.zeros(self.size, np.uint8))
                alpha[place] = cv2.add(alpha[place], own)
        return Frame(self.record(np.asarray(cv2.cvtColor(canvas, cv2.COLOR_RGBA2RGB)), time), alphas)


def soft_alpha(mask: np.ndarray) -> ImageArray:
    """Alpha (h,w) of a *mask*, without steps in its outline."""
    return np.asarray(cv2.GaussianBlur(mask * np.uint8(255), (3, 3), 0.6), np.uint8)


def multiply(values: ImageArray, factors: np.ndarray) -> ImageArray:
    """Product of two arrays of one shape, in which 255 stands for 1."""
    return np.asarray(cv2.multiply(values, factors, scale=1 / 255))


def _blur_along(sprite: Sprite, path: Vector) -> Sprite:
    x, y = np.rint(path / 2).astype(int).tolist()
    if not (x or y):
        return sprite
    kernel = np.zeros((2 * abs(y) + 1, 2 * abs(x) + 1), np.float32)
    cv2.line(kernel, (abs(x) - x, abs(y) - y), (abs(x) + x, abs(y) + y), 1)
    return sprite.map(lambda values: cv2.filter2D(values, -1, kernel / kernel.sum()))
