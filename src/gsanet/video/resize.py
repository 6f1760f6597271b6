"""Resizes images, probability maps and masks."""

import cv2
import numpy as np
from numpy.typing import NDArray


def resize[Array: (NDArray[np.uint8], NDArray[np.float32])](image: Array, size: tuple[int, int]) -> Array:
    """Resizes (H,W) or (H,W,K) to *size* (h,w), with area averaging to shrink and bilinear interpolation to enlarge."""
    height, width = size
    if image.shape[:2] == size:
        return image
    if image.shape[0] % 2 == image.shape[1] % 2 == 0 and image.shape[0] > 4 * height and image.shape[1] > 4 * width:
        # OpenCV halves an image five times as fast as it averages other areas.
        return resize(cv2.resize(image, None, fx=0.5, fy=0.5, interpolation=cv2.INTER_AREA), size)
    shrinks = height * width < image.shape[0] * image.shape[1]
    return cv2.resize(image, (width, height), interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR)


def resize_mask[Values: (NDArray[np.uint8], NDArray[np.bool_], NDArray[np.uint16])](
    mask: Values, size: tuple[int, int]
) -> Values:
    """Resizes (H,W) or (H,W,K) to *size* (h,w) with nearest-neighbor interpolation, for masks, labels and flow colors.

    Samples are taken at pixel centers, so the result aligns with images from :func:`resize`.
    """
    height, width = size
    if mask.shape[:2] == size:
        return mask
    plain = np.ascontiguousarray(mask).view(f"u{mask.itemsize}")  # OpenCV does not support bool
    return cv2.resize(plain, (width, height), interpolation=cv2.INTER_NEAREST_EXACT).view(mask.dtype)


def limit_size[Array: (NDArray[np.uint8], NDArray[np.float32])](image: Array, side: int) -> Array:
    """Shrinks an image so that its long side is at most *side*. Smaller images do not change."""
    return resize(image, limited_size((image.shape[0], image.shape[1]), side))


def limited_size(size: tuple[int, int], side: int) -> tuple[int, int]:
    """Size (h,w) that :func:`limit_size` gives to images of *size* (H,W)."""
    height, width = size
    scale = side / max(height, width)
    return size if scale >= 1 else (max(1, round(height * scale)), max(1, round(width * scale)))
