"""Objects with their own edges, to train matting. Before a plain background, closed-form matting finds their alpha.

Rendered edges lack the light and shade of real ones, and their thin parts.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray, ProbMap
from train_networks.matting.closed_form import estimate_foreground, solve_alpha
from train_networks.matting.rendered_edges import Layer

MIN_CONTRAST = 2.2
"""Difference of the colors of object and background, relative to the variation of the background."""

MIN_AREA = 0.06
"""Of the object, relative to the image."""


def has_plain_background(image: ImageArray, mask: NDArray[np.bool_]) -> bool:
    """Whether four fifths of the outline of the *mask* (h,w) have :data:`MIN_CONTRAST` in the *image* (h,w,3)."""
    if not MIN_AREA < mask.mean() < 1:
        return False
    outside, inside, colors = distance_to(mask), distance_to(~mask), image.astype(np.float32)
    beside = (outside > 3) & (outside < 12)
    background, foreground = _local_mean(colors, beside), _local_mean(colors, (inside > 1) & (inside < 6))
    deviation = np.sqrt(np.maximum(_local_mean(colors**2, beside) - background**2, 0).sum(2))
    contrast = np.linalg.norm(foreground - background, axis=2) / (deviation + 8)
    return bool(np.quantile(contrast[(outside > 0) & (outside < 1.5)], 0.2) > MIN_CONTRAST)


def cut_out(image: ImageArray, mask: NDArray[np.bool_]) -> Layer:
    """The object of an *image* (h,w,3), by closed-form matting around its *mask* (h,w)."""
    colors, unknown = np.divide(image, 255, dtype=np.float32), (distance_to(~mask) <= 3) & (distance_to(mask) <= 5)
    alpha = solve_alpha(colors, mask.astype(np.float32), unknown)
    color = estimate_foreground(colors, alpha)
    alpha = np.clip(1.1 * alpha - 0.05, 0, 1)  # the method leaves a faint haze on both sides
    return Layer(cv2.convertScaleAbs(color, alpha=255), cv2.convertScaleAbs(alpha, alpha=255))


def _local_mean(values: ProbMap, where: NDArray[np.bool_]) -> ProbMap:
    weight = where.astype(np.float32)
    return cv2.blur(values * weight[..., None], (21, 21)) / (cv2.blur(weight, (21, 21))[..., None] + 1e-6)
