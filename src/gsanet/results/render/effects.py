"""Applies the edits of edge, color and shadow to the pixels of a cut-out."""

from math import ceil
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.edits import Edits
from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.utils.colors import parse_color
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import Pixels, filled_like, planes_of, with_planes
from gsanet.video.resize import resize

_STEP = 6
"""Largest radius of one dilation. Several small ones give nearly a disk, in time that is linear in its radius."""

_HARDENING = 6
"""Largest factor by which an edge gets steeper. Its noise grows as much. The page uses the same value."""

_SHADOW_SIGMA, _SHADOW_DROP, _SHADOW_OPACITY = 0.015, 0.02, 0.4
"""Blur and downward shift of a shadow, relative to the short side of the result, and its darkness. The page uses the
same values."""

_SMALL_SIGMA = 3
"""A shadow is blurred at a size at which its standard deviation has this many pixels."""


def hardened(matte: NDArray[Any]) -> NDArray[Any]:
    """A *matte* (H,W) of 8 or 16 bits whose edges fall within two pixels, as far as :data:`_HARDENING` allows."""
    if not (place := bounding_box(matte > 0, 1)):
        return matte
    part, matte, opaque = matte[place].copy(), matte.copy(), np.iinfo(matte.dtype).max
    soft = np.flatnonzero((part > 0) & (part < opaque))
    fall = cv2.morphologyEx(part, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).take(soft) / opaque
    steeper = (part.take(soft) - opaque / 2) / np.maximum(fall, 1 / _HARDENING) + opaque / 2
    part.reshape(-1)[soft] = np.rint(steeper.clip(0, opaque))
    matte[place] = part
    return matte


def edit_matte(matte: NDArray[Any], edits: Edits) -> NDArray[Any]:
    """Grows, feathers and inverts a *matte* (H,W) of 8 or 16 bits. The border of the frame is no edge."""
    if (edits.grow or edits.feather) and (place := bounding_box(matte > 0, edits.reach + 1)):
        part, matte = matte[place], matte.copy()
        part = _grow(part, edits.grow)
        if edits.feather:
            side = 2 * edits.feather_radius + 1
            part = cv2.GaussianBlur(part, (side, side), edits.feather / 2, borderType=cv2.BORDER_REPLICATE)
        matte[place] = part
    return ~matte if edits.invert else matte


def with_alpha(cutout: Layer, image: Pixels, alpha: ImageArray) -> Layer:
    """A *cutout* of an *image* with another *alpha* (H,W). Added opacity shows the old background."""
    share = (cutout.alpha == 0).view(np.uint8) * np.uint8(255)
    soft = np.flatnonzero((cutout.alpha > 0) & (cutout.alpha < alpha))
    old, new = (values.take(soft) / np.float32(255) for values in (cutout.alpha, alpha))
    # The image is old * subject + (1 - old) * background. This share of it gives the background the weight new - old.
    share.put(soft, np.rint(255 * (new - old) / ((1 - old) * new)).astype(np.uint8))
    return Layer(Layer(image, share).over(cutout.colors), alpha)


def draw_outline(cutout: Layer, color: str, width: float) -> Layer:
    """A *cutout* on an outline of *width* pixels."""
    if not (place := bounding_box(cutout.alpha > 0, ceil(width) + 1)):
        return cutout
    own, alpha, share = cutout.alpha[place], cutout.alpha.copy(), np.zeros_like(cutout.alpha)
    # The width may be a fraction of pixels. The steeper ramp keeps faint hair from getting a faint line.
    inner, outer = (_grow(own, int(width) + more) for more in (0, 1))
    line = cv2.addWeighted(inner, 2 * (1 - width % 1), outer, 2 * (width % 1), -255 / 2)
    alpha[place] += cv2.multiply(~own, line, scale=1 / 255)
    share[place] = cv2.divide(own, alpha[place], scale=255)
    return Layer(Layer(cutout.colors, share).over(filled_like(cutout.colors, parse_color(color))), alpha)


def draw_shadow(cutout: Layer, scale: float) -> Layer:
    """A *cutout* on its drop shadow. The shadow grows with the size of the result and the *scale* of the subject."""
    side = min(cutout.alpha.shape) * scale
    sigma, drop = side * _SHADOW_SIGMA, side * _SHADOW_DROP
    if not (place := bounding_box(cutout.alpha > 0, ceil(3 * sigma + drop))):
        return cutout
    (height, width), reduction = cutout.alpha[place].shape, max(1.0, sigma / _SMALL_SIGMA)
    small = resize(cutout.alpha[place], (ceil(height / reduction), ceil(width / reduction))).astype(np.float32)
    shift = np.array([[1, 0, 0], [0, 1, drop / reduction]])
    small = cv2.warpAffine(small, shift, small.shape[::-1], borderMode=cv2.BORDER_REPLICATE)
    small = cv2.GaussianBlur(small, (0, 0), sigma / reduction, borderType=cv2.BORDER_REPLICATE)
    shadow = np.zeros_like(cutout.alpha)
    shadow[place] = resize(cv2.convertScaleAbs(small, alpha=_SHADOW_OPACITY), (height, width))
    return cutout.over_layer(Layer(filled_like(cutout.colors, (0, 0, 0)), shadow))


def tinted(cutout: Layer, color: str) -> Layer:
    """A *cutout* with a share of a *color*."""
    planes = zip(planes_of(cutout.colors), planes_of(filled_like(cutout.colors, parse_color(color))), strict=True)
    mixed = (cv2.addWeighted(own, 1 - TINT_WEIGHT, tint, TINT_WEIGHT, 0) for own, tint in planes)
    return Layer(with_planes(cutout.colors, mixed), cutout.alpha)


def _grow(alpha: NDArray[Any], pixels: int) -> NDArray[Any]:
    for remaining in range(abs(pixels), 0, -_STEP):
        alpha = (cv2.dilate if pixels > 0 else cv2.erode)(alpha, _disk(min(remaining, _STEP)))
    return alpha


def _disk(radius: int) -> NDArray[np.uint8]:
    distance = np.hypot(*np.mgrid[-radius : radius + 1, -radius : radius + 1])
    return np.asarray(distance < radius + 0.25, np.uint8)
