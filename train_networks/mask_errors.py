"""Random errors like those in the masks of a video model, to train the network that corrects them.

A video model loses parts of an object and includes parts of its surroundings. Such regions often have one color. It
also loses thin parts, and blurs outlines.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.warping import warp
from gsanet.utils.masks import random_pixel
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


def add_mask_errors(rng: np.random.Generator, image: ImageArray, probability: Mask | ProbMap) -> ProbMap:
    """Returns a mask or a map (h,w) of an *image* (h,w,3) as a soft mask with random errors."""
    soft, mask = probability.astype(np.float32), probability > 0.5
    if not mask.any():
        return soft
    side = float(np.sqrt(mask.sum()))
    colors = cv2.GaussianBlur(cv2.cvtColor(image, cv2.COLOR_RGB2YCrCb), (5, 5), 0).astype(np.float32)
    for _ in range(rng.choice(4, p=[0.3, 0.35, 0.2, 0.15])):
        lost = _part_of_object(rng, colors, mask, side) & mask
        if lost.sum() <= 0.75 * mask.sum():
            soft[lost] = rng.uniform(0, 0.45)
    near = cv2.dilate(mask.astype(np.uint8), np.ones((3, 3), np.uint8), iterations=max(1, int(side / 4))) > 0
    for _ in range(rng.choice(3, p=[0.5, 0.35, 0.15])):
        outside = ~mask & (near if rng.random() < 0.7 else True)
        if outside.any():
            center = random_pixel(rng, outside)
            added = random_ellipse(rng, mask.shape, center, side * rng.uniform(0.1, 0.5))
            if rng.random() < 0.6:
                added &= same_color(rng, colors, center)
            soft[added & ~mask] = rng.uniform(0.5, 1)
    return _blur(rng, _change_outline(rng, soft, side), side)


def _part_of_object(rng: np.random.Generator, colors: NDArray[np.float32], mask: Mask, side: float) -> Mask:
    """A region of the object: a limb, an ellipse, a part of similar color, or everything on one side."""
    if rng.random() < 0.4 and (limb := _limb(rng, mask, side)).any():
        return limb
    center = random_pixel(rng, mask)
    kind = rng.random()
    if kind < 0.35:
        return random_ellipse(rng, mask.shape, center, side * rng.uniform(0.1, 0.5))
    if kind < 0.75:
        return same_color(rng, colors, center) & random_ellipse(rng, mask.shape, center, side * rng.uniform(0.3, 1.2))
    angle = rng.uniform(0, 2 * np.pi)
    y, x = np.ogrid[: mask.shape[0], : mask.shape[1]]
    return (y - center[0]) * np.sin(angle) + (x - center[1]) * np.cos(angle) > 0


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


def _limb(rng: np.random.Generator, mask: Mask, side: float) -> Mask:
    """A part that sticks out of the object, such as an arm or an ear; empty if there is none."""
    trunk = cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, _disk(int(side * rng.uniform(0.06, 0.25))))
    limbs: Mask = mask & (trunk == 0)
    if not limbs.any():
        return limbs
    _, labels = cv2.connectedComponents(limbs.view(np.uint8))
    return labels == labels[random_pixel(rng, limbs)]


def same_color(rng: np.random.Generator, colors: NDArray[np.float32], center: tuple[int, int]) -> Mask:
    """The pixels whose *colors* (h,w,3) are within a random distance of the one at *center*."""
    return np.abs(colors - colors[center]) @ np.ones(3, np.float32) < rng.uniform(20, 70)  # faster than sum()


def _change_outline(rng: np.random.Generator, soft: ProbMap, side: float) -> ProbMap:
    """Removes thin parts, moves the outline inward or outward, and bends it as wrong optical flow does."""
    if rng.random() < 0.5:
        opened = cv2.morphologyEx(soft, cv2.MORPH_OPEN, _disk(int(rng.uniform(1, 1 + side * 0.04))))
        soft = np.minimum(soft, opened + np.float32(rng.uniform(0, 0.3)))
    radius = int(rng.integers(-4, 5) * side / 120)
    if radius:
        soft = (cv2.dilate if radius > 0 else cv2.erode)(soft, _disk(abs(radius)))
    moves = rng.normal(0, side * rng.uniform(0, 0.025), (7, 7, 2)).astype(np.float32)
    return warp(soft, resize(moves, (soft.shape[0], soft.shape[1])))


def _disk(radius: int) -> NDArray[np.uint8]:
    return cv2.getStructuringElement(cv2.MORPH_ELLIPSE, (2 * radius + 1, 2 * radius + 1))


def _blur(rng: np.random.Generator, soft: ProbMap, side: float) -> ProbMap:
    """Blurs the outline, and adds smooth noise."""
    blurred = cv2.GaussianBlur(soft, (0, 0), rng.uniform(1, 5) * max(0.5, side / 100))
    h, w = soft.shape
    noise = rng.normal(0, rng.uniform(0, 0.12), (h // 16 + 1, w // 16 + 1)).astype(np.float32)
    return np.clip(blurred + cv2.resize(noise, (w, h)), 0, 1)
