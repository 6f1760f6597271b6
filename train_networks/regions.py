"""Random regions of an image."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.video.images.io import Mask


def random_ellipse(
    rng: np.random.Generator,
    size: tuple[int, ...],
    center: tuple[int, int],
    radius: float,
    factors: tuple[float, float] = (0.5, 1.5),
) -> Mask:
    """A filled ellipse in a mask of this *size* (h,w). Its semi-axes are *radius* times random *factors*."""
    axes = [max(1, int(radius * factor)) for factor in rng.uniform(*factors, 2)]
    drawn = np.zeros(size, np.uint8)
    cv2.ellipse(drawn, center[::-1], axes, rng.uniform(0, 180), 0, 360, 1, -1)
    return drawn > 0


def same_color(rng: np.random.Generator, colors: NDArray[np.float32], center: tuple[int, int]) -> Mask:
    """The pixels whose *colors* (h,w,3) are within a random distance of the one at *center*."""
    return np.abs(colors - colors[center]) @ np.ones(3, np.float32) < rng.uniform(20, 70)  # faster than sum()
