"""The motion of a layer. Points are x and y in pixels, and times are in frames."""

from dataclasses import dataclass, field, replace

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import ArrayLike, NDArray

from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

Vector = NDArray[np.float64]

_GRID = 24
"""Cells along each side of a :class:`Bend`."""


class Wave:
    """Values that swing around 0, up to their *amplitudes*. The *speed* is in radians per frame."""

    def __init__(self, rng: Generator, amplitudes: ArrayLike, speed: float) -> None:
        shape = np.shape(amplitudes)
        self._amplitudes = np.asarray(amplitudes) * rng.uniform(0.3, 1, shape)
        self._speeds, self._phases = speed * rng.uniform(0.4, 1.3, shape), rng.uniform(0, 2 * np.pi, shape)

    def __call__(self, time: float) -> Vector:
        """The values at a *time*."""
        return np.asarray(self._amplitudes * np.sin(self._speeds * time + self._phases))


@dataclass(frozen=True)
class Motion:
    """Rigid motion of a sprite, relative to that of its *parent*, or to the frame."""

    pivot: Vector
    """The point of the sprite around which it turns."""
    position: Vector
    """The same point in the parent."""
    sway: Wave | None = None
    """Changes of x, y, the angle and the size."""
    velocity: Vector = field(default_factory=lambda: np.zeros(2))
    angle: float = 0
    scale: tuple[float, float] = (1, 1)
    shear: float = 0
    """Shift along x for each pixel along y."""
    parallax: float = 0
    """Change of the shear per frame. The near ground passes a traveling camera faster than the horizon."""
    parent: Motion | None = None

    def pose(self, time: float) -> Vector:
        """Matrix (3,3) from the sprite to the frame."""
        x, y, turn, zoom = self.sway(time) if self.sway else np.zeros(4)
        cos, sin = np.cos(self.angle + turn), np.sin(self.angle + turn)
        shape = np.array([[self.scale[0], self.shear + time * self.parallax], [0, self.scale[1]]])
        linear = (1 + zoom) * np.array([[cos, -sin], [sin, cos]]) @ shape
        shift = self.position + time * self.velocity + (x, y) - linear @ self.pivot
        own = np.vstack([np.column_stack([linear, shift]), [0, 0, 1]])
        return own if self.parent is None else self.parent.pose(time) @ own

    def under(self, root: Motion) -> Motion:
        """This motion followed by another one, such as that of the camera."""
        return replace(self, parent=root if self.parent is None else self.parent.under(root))


class Bend:
    """Smooth displacement inside a sprite, by up to *distance* pixels.

    Args:
        weights: (h,w), of any size. The sprite rests where they are 0.
    """

    def __init__(self, rng: Generator, distance: float, speed: float, weights: ProbMap | None = None) -> None:
        self._waves = [
            Wave(rng, np.full((side, side, 2), share * distance), pace * speed)
            for side, share, pace in ((1, 0.7, 0.7), (5, 0.7, 1), (14, rng.uniform(0, 0.2), 2))
        ]
        self._weights = 1 if weights is None else resize(weights, (_GRID, _GRID))[..., None]

    def __call__(self, time: float) -> NDArray[np.float32]:
        """The displacement (n,n,2) on a grid that covers the sprite."""
        grids = (cv2.resize(wave(time), (_GRID, _GRID), interpolation=cv2.INTER_CUBIC) for wave in self._waves)
        return np.asarray(self._weights * np.sum([*grids], axis=0), np.float32)


def transform(matrix: Vector, point: Vector) -> Vector:
    """A *point* after a *matrix* (3,3)."""
    return matrix[:2, :2] @ point + matrix[:2, 2]
