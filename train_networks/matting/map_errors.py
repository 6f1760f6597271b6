"""Errors that the maps of real clips have, and those of rendered clips lack."""

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import random_pixel
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import limit_size, resize
from train_networks.regions import random_ellipse, same_color

MAX_REDUCTION = 8
"""Of the resolution of a map. In real clips, subjects are larger than here, so their maps have wider outlines.

Without the reduction, the network takes each wide outline for fur.
"""

FALSE_GAPS = 0.4
"""Share of the maps with a hole in the subject. Real maps have such holes at a blurred hand, or in the shade of an arm.

Without them, the network widens each hole.
"""

GAP_RADII = (9, 30)
"""Range, in pixels, of the ellipse that limits a hole."""


def add_map_errors(rng: Generator, images: ImageArray, probabilities: ImageArray) -> ImageArray:
    """The maps (N,H,W) of *images*, from 0 to 255, with one lower resolution. Each may have its own false gap."""
    size, maps = (images.shape[1], images.shape[2]), []
    reduced = round(max(size) / rng.uniform(1, MAX_REDUCTION))
    for image, probability in zip(images, probabilities / np.float32(255), strict=True):
        changed = with_false_gap(rng, image, probability) if rng.random() < FALSE_GAPS else probability
        maps.append(cv2.convertScaleAbs(resize(limit_size(changed, reduced), size), alpha=255))
    return np.stack(maps)


def with_false_gap(rng: Generator, image: ImageArray, probability: ProbMap) -> ProbMap:
    """The map (H,W) with a hole. Its pixels have similar colors in the *image*."""
    if not (inside := probability > 0.9).any():
        return probability
    center, colors = random_pixel(rng, inside), cv2.blur(image, (3, 3)).astype(np.float32)
    is_similar = same_color(rng, colors, center)
    gap = is_similar & random_ellipse(rng, inside.shape, center, rng.uniform(*GAP_RADII), (0.1, 1.2))
    depth = cv2.blur(gap * np.float32(rng.uniform(0.5, 1)), (3, 3))
    return np.asarray(probability * (1 - depth), np.float32)
