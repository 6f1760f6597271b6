"""Light that changes from frame to frame: a lamp flashes, or a shadow passes. The subject stays the same."""

from collections.abc import Callable
from colorsys import hsv_to_rgb

import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, ProbMap

_LIT, _SHADOWS = 0.4, 0.2
"""Share of the frames of a clip that the light falls on, and share of the lights that are shadows."""

_LAMPS = 0.5
"""Share of the lights that are small lamps at the subject, such as an LED. Their light does not reach the backdrop."""

_MIN_RADIUS, _MAX_RADIUS = 0.08, 0.5
"""Of the lit ellipse, relative to the frame."""


class FlashingLight:
    """A colored light or a shadow that falls on a part of some frames. Which ones depends only on the time."""

    def __init__(self, rng: Generator) -> None:
        self._is_lamp = rng.random() < _LAMPS
        color = np.array(hsv_to_rgb(rng.random(), min(1, rng.uniform(0.3, 1.3) + self._is_lamp / 2), 1), np.float32)
        if self._is_lamp:  # its glare hides the colors of the subject
            self._gain, self._glare = np.full(3, rng.uniform(-0.7, 0), np.float32), rng.uniform(180, 300) * color
        elif rng.random() < _SHADOWS:
            self._gain, self._glare = np.full(3, rng.uniform(-0.75, -0.3), np.float32), np.zeros(3, np.float32)
        else:  # the camera lowers the exposure of the other colors
            self._gain = rng.uniform(0.3, 1.5) * color - rng.uniform(0, 0.5)
            self._glare = rng.uniform(0, 255) * color
        self._center = rng.normal(0.5, 0.12, 2)
        self._radii = np.exp(rng.uniform(np.log(_MIN_RADIUS), np.log(_MAX_RADIUS), 2))
        self._softness, self._seed = rng.uniform(0.1, 1), int(rng.integers(2**31))

    def __call__(self, image: ImageArray, time: int, subject: Callable[[int], ProbMap]) -> ImageArray:
        """The *image* (H,W,3) of a frame in this light. *subject* returns the alpha (H,W) of the subject at a time."""
        rng = np.random.default_rng((self._seed, time % 2**31))
        if rng.random() >= _LIT:
            return image
        if self._is_lamp and (mask := object_mask(alpha := subject(time))).any():
            distance = self._distance(mask.shape, rng.choice(np.argwhere(mask)) / mask.shape)
            reach = np.maximum(alpha, 1 - 2 * distance)  # the glow around the lamp also covers the backdrop
            core = 255 * (1 - distance / rng.uniform(0.1, 0.5)).clip(0, 1)
        else:
            distance = self._distance(image.shape[:2], self._center + rng.normal(0, 0.05, 2))
            reach, core = np.ones_like(distance), np.zeros_like(distance)
        inside = (0.5 + (1 - distance) / (2 * self._softness)).clip(0, 1)
        strength = (rng.uniform(0.5, 1) * inside * reach)[..., None]
        lit = image + strength * (self._gain * image + self._glare) + core[..., None]
        return np.asarray(lit.clip(0, 255), np.uint8)

    def _distance(self, size: tuple[int, ...], center: np.ndarray) -> ProbMap:
        """Of each pixel (H,W) from a *center* in fractions of the frame. It is 1 on the outline of the lit ellipse."""
        axes = zip(size, center, self._radii, strict=True)
        rows, columns = ((np.linspace(0, 1, count) - middle) / radius for count, middle, radius in axes)
        return np.asarray(np.hypot(rows[:, None], columns), np.float32)
