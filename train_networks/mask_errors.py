"""Random regions of a mask."""

import cv2
import numpy as np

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
