"""Keeps the outline of a user's mask wherever the image has no edge.

Matting moves an outline to the edge that the colors show. A dark arm before a dark car has none, and neither has a cut
through a shirt. Alpha would then fade over the whole band.
"""

import cv2
import numpy as np

from gsanet.segment.matting.alpha import BAND, AnyRegion, resample, with_alpha
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.resize import limited_size, resize

_SIDE = 320
"""Long side at which the contrast is measured, at most."""

_CONTRASTS = (20, 30)
"""Distances in RGB, of 255, up to which the mask decides alone, and from which matting does."""


def keep_outline(region: AnyRegion, image: Pixels, probability: ProbMap, threshold: float) -> AnyRegion:
    """A *region* of an *image* (H,W,3) whose alpha follows the mask of a map (h,w) where its outline lacks contrast."""
    size, frame = limited_size(image.shape[:2], _SIDE), np.s_[0 : image.shape[0], 0 : image.shape[1]]
    contrast = _contrast(resized_rgb(image, size), resize(_mask(probability, threshold), size))
    weight, probability = (
        resample(values, frame, region.place, region.alpha.shape)
        for values in (np.interp(contrast, _CONTRASTS, (1, 0)).astype(np.float32), probability)
    )
    mask = _mask(probability, threshold)
    smooth = cv2.max(cv2.GaussianBlur(mask, (3, 3), 0), mask / 2)  # without steps, but with its thinnest lines
    return with_alpha(region, region.alpha + weight * (smooth - region.alpha))


def _mask(probability: ProbMap, threshold: float) -> ProbMap:
    return object_mask(probability, threshold).astype(np.float32)


def _contrast(image: ImageArray, mask: ProbMap) -> ProbMap:
    """The step in the colors of an *image* (h,w,3) across the nearest outline of a *mask* (h,w).

    It is the least-squares fit of the image's gradient to that of the mask. The gradients of a texture cancel.
    """
    colors, sigma = image.astype(np.float32), BAND * max(mask.shape) / 2
    (mask_x, mask_y), (colors_x, colors_y) = (
        (cv2.Sobel(values, -1, 1, 0), cv2.Sobel(values, -1, 0, 1)) for values in (mask, colors)
    )
    products = cv2.GaussianBlur(colors_x * mask_x[..., None] + colors_y * mask_y[..., None], (0, 0), sigma)
    squares = cv2.GaussianBlur(mask_x**2 + mask_y**2, (0, 0), sigma)
    return np.asarray(np.linalg.norm(products, axis=2) / (squares + np.float32(1e-12)))
