"""Renders rods, strings and wheels onto an object. The tracker sees them in blotches, or not at all."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray, ProbMap

Line = tuple[NDArray[np.float64], float]
"""Points (n,2) as x and y, and the width, in pixels."""


def add_thin_parts(
    rng: np.random.Generator, color: ImageArray, alpha: ProbMap, unit: float
) -> tuple[ImageArray, ProbMap]:
    """Color (h,w,3) and alpha (h,w) of the object with parts that start at its outline. *unit* is the widest one."""
    outline = np.argwhere((alpha > 0.2) & (alpha < 0.8))[:, ::-1]
    if not len(outline):
        return color, alpha
    smooth, own_colors = cv2.blur(alpha, (21, 21)), color[alpha > 0.2]
    for x, y in outline[rng.integers(len(outline), size=rng.integers(5, 12))]:
        outward = np.arctan2(-cv2.Sobel(smooth, -1, 0, 1)[y, x], -cv2.Sobel(smooth, -1, 1, 0)[y, x])
        draw = _wheel if rng.random() < 0.25 else _rod
        part = _coverage(draw(rng, np.array([x, y]), outward + rng.normal(0, 0.5), unit), alpha.shape)
        tone = (own_colors[rng.integers(len(own_colors))], rng.uniform(10, 60), rng.uniform(150, 250))[rng.integers(3)]
        light = 1 + rng.normal(0, 0.1) * cv2.Sobel(part, -1, 0, 1)  # round parts are lit from one side
        paint = np.clip((tone + rng.normal(0, 8, 3)) * light[..., None], 0, 255).astype(np.uint8)
        color = np.asarray(cv2.blendLinear(color, paint, alpha + 1e-3, part * (1 - alpha)))
        alpha = alpha + part * (1 - alpha)
    return color, alpha


def _rod(rng: np.random.Generator, start: NDArray[np.int64], angle: float, unit: float) -> list[Line]:
    """A straight rod or a curved string."""
    angles = angle + np.linspace(0, rng.normal(0, 1.2) * rng.integers(2), 24)
    steps = unit * rng.uniform(3, 16) / len(angles) * _directions(angles)
    return [(start + np.cumsum(steps, 0) - 2 * steps[0], unit * np.exp(rng.uniform(-2, 0)))]


def _wheel(rng: np.random.Generator, start: NDArray[np.int64], angle: float, unit: float) -> list[Line]:
    """A tire with its spokes, seen at an angle."""
    radii = unit * rng.uniform(3, 8) * np.array([rng.uniform(0.4, 1), 1])
    center = start + rng.uniform(0, 0.8) * radii * _directions(np.array(angle))
    tire = center + radii * _directions(np.linspace(0, 2 * np.pi, 49))
    spokes = [(np.stack([center, end]), unit / 12) for end in tire[:: rng.choice([3, 4, 8, 48])]]
    return [(tire, unit * rng.uniform(0.3, 1)), *spokes]


def _directions(angles: NDArray[np.float64]) -> NDArray[np.float64]:
    return np.stack([np.cos(angles), np.sin(angles)], -1)


def _coverage(lines: list[Line], size: tuple[int, ...]) -> ProbMap:
    """The part of each pixel (h,w) that the *lines* cover."""
    large = np.zeros((2 * size[0], 2 * size[1]), np.uint8)
    for points, width in lines:
        cv2.polylines(large, [np.rint(32 * points).astype(np.int32)], False, 255, round(2 * width), cv2.LINE_AA, 4)
    return cv2.resize(large, size[::-1], interpolation=cv2.INTER_AREA).astype(np.float32) / 255
