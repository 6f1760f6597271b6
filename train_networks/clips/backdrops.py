"""Rendered surroundings: plain backdrops, documents, posts and fences."""

from string import ascii_lowercase

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize
from train_networks.clips.layers import Size, Sprite

_SCREENS = ((0, 190, 60), (20, 240, 20), (0, 70, 190), (250, 250, 250), (245, 245, 245), (200, 200, 200), (15, 15, 15))


def plain_backdrop(rng: Generator, size: Size) -> ImageArray:
    """A green screen or a studio wall, in uneven light."""
    color = rng.uniform(0, 255, 3) if rng.random() < 0.2 else _SCREENS[rng.integers(len(_SCREENS))]
    light = resize(1 - rng.choice([0, 0.25]) * rng.random((2, 2), np.float32), size)[..., None]
    return (light * (color + rng.normal(0, 6, 3))).clip(0, 255).astype(np.uint8)


def document(rng: Generator, size: Size) -> ImageArray:
    """Lines of text, as in a screen recording."""
    paper, spacing = int(rng.choice([30, 235, 255])), int(rng.integers(10, 30))
    image = np.full((*size, 3), paper, np.uint8)
    for row in range(spacing, size[0], spacing):
        text = "".join(rng.choice([*ascii_lowercase, *"     "], rng.integers(5, 70)))
        cv2.putText(image, text, (8, row), cv2.FONT_HERSHEY_SIMPLEX, spacing / 36, [255 - paper] * 3, 1, cv2.LINE_AA)
    return image


def posts(rng: Generator, size: Size, texture: ImageArray) -> Sprite:
    """A few posts, or a fence, with the colors of a *texture* (h,w,3). They are no things."""
    height, width = size
    alpha, is_fence = np.zeros(size, np.uint8), rng.random() < 0.25
    columns = np.arange(0, width, rng.integers(25, 70)) if is_fence else rng.integers(width, size=rng.integers(1, 4))
    top, lean = int(rng.uniform(-height, height / 2)), int(rng.normal(0, 30))
    thickness = int(rng.integers(2, 6) if is_fence else rng.integers(4, 24))
    for x in columns.tolist():
        cv2.line(alpha, (x, height), (x + lean, top), 255, thickness, cv2.LINE_AA)
    return Sprite.of(resize(texture[: max(1, len(texture) // 8)], size), alpha)


def with_mean_color(rng: Generator, image: ImageArray, color: np.ndarray) -> ImageArray:
    """The *image* with less contrast, and with about this mean *color*. It camouflages a subject of that color."""
    contrast = rng.uniform(0.3, 1)
    shift = color - contrast * image.mean((0, 1)) + rng.normal(0, 10, 3)
    return np.asarray(cv2.transform(image, np.column_stack([contrast * np.eye(3), shift])))
