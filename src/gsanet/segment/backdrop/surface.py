"""The colors of a plain backdrop, also behind the things before it."""

from dataclasses import dataclass, field
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import Color, ImageArray, Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize, resize_mask

TOLERANCE = 8
"""Largest difference of a channel from the backdrop that encoders cause."""

CHROMA_ROUNDING = 2
"""Largest difference of most pixels of a drawn, saturated color. One step of chroma is two steps of RGB."""

MIN_FLAT_SHARE = 0.7
"""Lowest share of the pixels of a flat backdrop that have its exact color."""

_BAND = 0.02
"""Distance to which hair and leaves reach beyond a mask of the networks, relative to the long side."""


_SATURATED = 70
"""Lowest difference between the channels of a key color."""

_FIT_SIDE = 48
"""Long side of the image to which a surface is fitted."""

PLATE_SIDE = 160
"""Long side at which a clean plate is filled in. It has only shadows and uneven light."""

_EDGE = 14
"""Lowest range of 3x3 pixels at the outline of a thing. Shadows and folds are smoother."""


@dataclass(frozen=True, eq=False)
class Backdrop:
    """The plain backdrop of one frame."""

    color: Color
    """Its typical color."""
    plate: ImageArray = field(repr=False)
    """The frame without its things, but with their soft shadows, (h,w,3)."""
    tolerance: int = TOLERANCE
    """Largest difference of a channel from the plate that is noise."""
    is_drawn: bool = False
    """Whether it is drawn or generated. Otherwise it is a filmed screen."""
    is_key: bool = False
    """Whether its hue alone tells it from the subject."""
    alpha: ImageArray | None = field(default=None, repr=False)
    """(h,w), if the source is a cut-out already. Its transparent pixels are the backdrop then."""
    noise: ProbMap | None = field(default=None, repr=False)
    """Of the color difference of a screen, (h,w)."""
    is_forced: bool = False
    """Whether the user has named its color. This color is then transparent inside the subject, too."""

    @property
    def name(self) -> str:
        """The color as in ``#00b140``, or ``transparent``."""
        return "#" + bytes(self.color).hex() if self.alpha is None else "transparent"


def is_key_color(color: Color) -> bool:
    """Whether a color is so saturated that neither walls nor most things have it."""
    return max(color) - min(color) >= _SATURATED


def difference(image: ImageArray, other: ImageArray) -> ImageArray:
    """The largest difference (h,w) of the channels of two images (h,w,3)."""
    return largest_channel(cv2.absdiff(image, other))


def is_near(image: ImageArray, color: Color, limit: int) -> Mask:
    """The pixels (h,w) of an *image* (h,w,3) whose channels differ from a *color* by at most the *limit*."""
    return difference(image, np.full_like(image, color)) <= limit


def band_width(size: tuple[int, ...]) -> int:
    """Pixels on each side of an outline in which colors decide, for a frame of this *size*."""
    return max(2, round(_BAND * max(size)))


def border_of(size: tuple[int, ...]) -> Mask:
    """The two outermost pixels at each side of an image with this *size* (h,w)."""
    border = np.ones(size[:2], bool)
    border[2:-2, 2:-2] = False
    return border


def median_color(colors: ImageArray) -> Color:
    """Of some pixels (n,3)."""
    red, green, blue = np.median(colors, axis=0).astype(int).tolist()
    return red, green, blue


def is_even(image: ImageArray) -> Mask:
    """Pixels (h,w) of an *image* (h,w,3) without an edge or a texture. Noise does not count."""
    gray = cv2.blur(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), (3, 3))
    return np.asarray(cv2.morphologyEx(gray, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) < _EDGE)


def is_shade(image: ImageArray, surface: ImageArray) -> Mask:
    """Pixels (h,w) of an *image* (h,w,3) that may be the *surface* in other light."""
    brightness, own = (cv2.cvtColor(colors, cv2.COLOR_RGB2GRAY) for colors in (image, surface))
    factor = cv2.divide(brightness, cv2.max(own, 1), scale=100)
    shaded = cv2.multiply(surface, cv2.merge([factor] * 3), scale=0.01)
    return np.asarray((difference(image, shaded) <= 2 * TOLERANCE) & (factor >= 40) & (factor <= 140))


def fit_surface(image: ImageArray, visible: Mask, color: Color) -> ImageArray:
    """The quadratic surface (h,w,3) through most of the *visible* pixels (h,w) of an *image* that are near a *color*.

    It describes one color, a gradient or a vignette.
    """
    small = limit_size(image, _FIT_SIDE)
    size = (small.shape[0], small.shape[1])
    y, x = np.meshgrid(*(np.linspace(-1, 1, side, dtype=np.float32) for side in size), indexing="ij")
    terms = np.dstack([np.ones_like(x), x, y, x * x, x * y, y * y]).reshape(-1, 6)
    offsets = small.reshape(-1, 3) - np.array(color, np.float32)
    candidates = resize_mask(visible, size).ravel()
    fitted = np.zeros_like(offsets)
    for limit in TOLERANCE * np.array([4, 3, 2, 1, 1]):
        inliers = candidates & (np.abs(offsets - fitted).max(1) <= limit)
        known = terms[inliers]
        fitted = terms @ np.linalg.solve(known.T @ known + np.eye(6) / 100, known.T @ offsets[inliers])
    return resize(_to_image((fitted + color).reshape(*size, 3)), (image.shape[0], image.shape[1]))


def fit_stripes(image: ImageArray, visible: Mask) -> ImageArray | None:
    """The horizontal stripes (h,w,3) of a drawn backdrop, such as sky and ground. None if the *image* has none.

    Each row has the color of both its ends. Rows in which one is not *visible* (h,w) take that of their neighbors.
    """
    ends = image[:, [0, 1, -2, -1]]
    is_clear = (np.ptp(ends, axis=1).max(1) <= 2 * TOLERANCE) & visible[:, 0] & visible[:, -1]
    colors = ends[is_clear, 1]
    steps = np.abs(np.diff(colors.astype(int), axis=0)).max(1)
    if is_clear.mean() < 0.8 or steps.max(initial=0) <= 2 * TOLERANCE or np.mean(steps <= 1) < 0.9:
        return None
    rows = colors[(np.cumsum(is_clear) - 1).clip(0)]
    stripes = np.repeat(rows[:, None], image.shape[1], axis=1)
    fits, fits_one_color = (
        np.count_nonzero(difference(image, own) <= TOLERANCE)
        for own in (stripes, np.full_like(image, median_color(colors)))
    )
    return stripes if fits >= fits_one_color else None  # things at both borders are no stripe


def with_shading(image: ImageArray, surface: ImageArray, visible: Mask, color: Color) -> Backdrop:
    """The backdrop of an *image* (h,w,3): its *surface* with the soft shadows and folds among the *visible* pixels.

    These pixels have the hue of the surface, and no sharp edge lies between them and it.
    """
    distance = difference(image, surface)
    smooth = visible & is_even(image) & is_shade(image, surface)
    count, labels = cv2.connectedComponents(smooth.view(np.uint8), connectivity=4)
    is_open = np.bincount(labels[smooth & (distance <= TOLERANCE)], minlength=count) > 0
    known = cv2.erode(is_open.take(labels).view(np.uint8), np.ones((5, 5), np.uint8))
    plate = surface
    if (known & (distance > TOLERANCE // 2)).any():
        weight = limit_size(known * np.uint8(255), PLATE_SIDE) / np.float32(255)
        own, fitted = (limit_size(cv2.copyTo(colors, known), PLATE_SIDE) for colors in (image, surface))
        shading = fill_in(own.astype(np.float32) - fitted, weight)
        plate = cv2.addWeighted(surface, 1, resize(_to_image(shading + 128), visible.shape), 1, -128)
    noise = difference(image[::4, ::4], plate[::4, ::4])[known[::4, ::4] > 0]
    return Backdrop(color, plate, max(TOLERANCE, round(3 * np.median(noise)) if noise.size else 0))


def fill_in(weighted: Maps, weight: ProbMap) -> Maps:
    """Values (h,w) or (h,w,3) from their products with a *weight* (h,w). The nearest ones fill its gaps.

    This is the pull-push algorithm (Gortler et al., "The Lumigraph", 1996).
    """
    weights = weight if weighted.ndim == 2 else cv2.merge([weight] * 3)  # NumPy is slow to broadcast this axis
    if max(weight.shape) <= 2:
        return np.full_like(weighted, weighted.sum((0, 1)) / (weight.sum() + 1e-12))
    coarse = cv2.pyrUp(fill_in(cv2.pyrDown(weighted), cv2.pyrDown(weight)), dstsize=weight.shape[::-1])
    return np.asarray((weighted + np.float32(0.02) * coarse) / (weights + np.float32(0.02)))


def largest_channel(image: ImageArray) -> ImageArray:
    """(h,w) of an *image* (h,w,3)."""
    red, green, blue = cv2.split(image)
    return np.asarray(cv2.max(cv2.max(red, green), blue))


def _to_image(values: NDArray[Any]) -> ImageArray:
    return np.asarray(np.rint(values).clip(0, 255), np.uint8)
