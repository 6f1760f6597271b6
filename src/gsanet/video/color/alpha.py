"""Composites transparent images on white."""

from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray

ON_WHITE = "transparent pixels are shown on white, and stay transparent in cut-outs"
"""Note for clips with transparent pixels."""


def composite_on_white(image: NDArray[np.uint8]) -> ImageArray:
    """Composites RGBA (H,W,4) with straight alpha on white: RGB (H,W,3). RGB images do not change.

    Browsers, mail and documents have a white background. The stored colors of transparent pixels are often noise.
    """
    if image.shape[-1] == 3:
        return image
    alpha = image[..., 3:]
    if alpha.min() == 255:
        return np.ascontiguousarray(image[..., :3])
    wide = alpha.astype(np.uint16)
    # The sum of both products is at most 255 * 255.
    mixed = image[..., :3] * wide + (255 - wide) * np.uint16(255) + np.uint16(127)
    return (mixed // np.uint16(255)).astype(np.uint8)


def remove_white(image: ImageArray, alpha: ImageArray) -> ImageArray:
    """Reverses :func:`composite_on_white`: the straight colors of an *image* (H,W,3) with this *alpha* (H,W)."""
    return cv2.bitwise_not(cv2.divide(~image, cv2.merge([alpha] * 3), scale=255))


def unpremultiply(image: NDArray[Any]) -> NDArray[Any]:
    """Converts RGBA (H,W,4) from premultiplied to straight alpha. RGB images do not change."""
    max_value = np.iinfo(image.dtype).max if image.dtype.kind in "iu" else 1
    if image.shape[-1] == 3 or image[..., 3].min() == max_value:
        return image
    alpha = image[..., 3:].astype(np.float32)
    colors = image[..., :3] * np.divide(max_value, alpha, where=alpha > 0, out=np.zeros_like(alpha))
    return np.dstack([np.minimum(colors, max_value).astype(image.dtype), image[..., 3:]])
