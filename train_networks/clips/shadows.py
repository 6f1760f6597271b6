"""Changes the light at the outline of an object, so that colors do not show where it ends."""

import cv2
import numpy as np

from gsanet.utils.masks import distance_to, random_pixel
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from train_networks.regions import random_ellipse


def add_shadow(rng: np.random.Generator, image: ImageArray, mask: Mask) -> tuple[ImageArray, Mask]:
    """Darkens a random part of the background that touches the object, as in a cave or under a car.

    The object gets darker towards it. A video model often takes such a place for a part of the object.

    Args:
        image: (h,w,3)
        mask: of the object, (h,w)

    Returns:
        The image, and the mask of the dark part.
    """
    distance = distance_to(mask)
    outline = (distance > 0) & (distance < 1.5)
    if not outline.any():
        return image, np.zeros_like(mask)
    side = float(np.sqrt(mask.sum()))
    ellipse = random_ellipse(rng, mask.shape, random_pixel(rng, outline), side, (0.15, 0.8))
    dark = ellipse & ~mask & (distance < side * rng.uniform(0.05, 0.5))
    shading = np.clip(distance_to(dark) / (side * rng.uniform(0.05, 0.6)), rng.uniform(0.05, 0.8), 1)
    light = np.where(dark, rng.uniform(0, 0.15), np.where(mask, shading, 1)).astype(np.float32)
    light = cv2.GaussianBlur(light, (0, 0), rng.uniform(0.5, 1.5))
    return (image * light[..., None]).astype(np.uint8), dark


def match_colors(rng: np.random.Generator, image: ImageArray, mask: Mask) -> ImageArray:
    """Gives a part of the object the mean color of the background beside it, as shade does, or the other way around.

    Args:
        image: (h,w,3)
        mask: of the object, (h,w)
    """
    side = float(np.sqrt(mask.sum()))
    changed = mask if rng.random() < 0.7 else ~mask
    near_outline = changed & (distance_to(~changed) < side * rng.uniform(0.05, 0.3))
    if not near_outline.any():
        return image
    center = random_pixel(rng, near_outline)
    part = random_ellipse(rng, mask.shape, center, side * rng.uniform(0.1, 0.5))
    inside, beside = part & changed, part & ~changed
    if not beside.any():
        return image
    tint = np.clip((image[beside].mean(0) + 1) / (image[inside].mean(0) + 1), 0.1, 3) ** rng.uniform(0.5, 1)
    weight = cv2.GaussianBlur(part.astype(np.float32), (0, 0), side * rng.uniform(0.01, 0.1)) * changed
    return np.clip(image * (1 + weight[..., None] * (tint - 1)), 0, 255).astype(np.uint8)
