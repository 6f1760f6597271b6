"""Alpha and colors before a filmed or drawn screen, at the resolution of the frame: a color difference key."""

import cv2
import numpy as np

from gsanet.segment.backdrop.screen import CLIP, ScreenMattes, color_difference, spread
from gsanet.segment.backdrop.surface import Backdrop, band_width
from gsanet.segment.matting.guided_filter import box_mean
from gsanet.segment.matting.spill import remove_spill
from gsanet.utils.masks import dilated, eroded
from gsanet.utils.types import Color, ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_CELLS = 6
"""Cells along the width of the band."""

_REACH = 3
"""Depth to which the light of a screen tints the object, in bands."""

_WINDOW, _EPSILON = 5, 100
"""Side in pixels in which alpha is fitted to luma, and the variance of luma below which there is no edge."""


def key_screen(
    frame: Pixels, screen: Backdrop, mask: Mask, image: ImageArray, place: Place
) -> tuple[ProbMap, ImageArray]:
    """Alpha and colors of the *image* at a *place* in a *frame*. The *mask* (h,w) has the size of the clean plate."""

    def enlarged(values: ImageArray) -> ImageArray:
        return resize(values, (frame.shape[0], frame.shape[1]))[place]

    def soft_matte(pixels: Mask) -> ImageArray:
        return enlarged(cv2.blur(pixels.view(np.uint8) * np.uint8(255), (3, 3)))

    mattes = ScreenMattes(resized_rgb(frame, (mask.shape[0], mask.shape[1])), screen, mask)
    # The rim of a greenish part is solid where it has the color of the core beside it.
    solid = np.maximum(spread(mattes.difference, mattes.core), mattes.clip * mattes.clear)
    clear, span = (enlarged(cv2.convertScaleAbs(own)) for own in (mattes.clear, (mattes.clear - solid).clip(1)))
    opacity = cv2.divide(cv2.subtract(clear, color_difference(image, screen.color)), span, scale=255)
    highest, lowest = soft_matte(~mattes.garbage(~mask)), soft_matte(mattes.core)
    opacity = cv2.max(cv2.min(opacity, highest), lowest)
    alpha, colors = opacity.astype(np.float32) / np.float32(255), image.copy()

    soft = np.flatnonzero((opacity > 0) & (opacity < 255))
    if len(soft):
        mixed, plate = (own.reshape(-1, 3).take(soft, 0) for own in (image, enlarged(screen.plate)))
        own, full = (color_difference(values[None], screen.color)[0] for values in (mixed, plate))
        # Where the garbage matte cuts the subject from a desk, the pixel has no screen in it.
        share = np.minimum(own / full.clip(1).astype(np.float32), 1 - alpha.take(soft))[:, None]
        colors.reshape(-1, 3)[soft] = np.rint((mixed - share * plate) / (1 - share)).clip(0, 255)
    if screen.is_drawn:  # its luma has no noise, and it may cast no light
        alpha = cv2.max(_with_detail_of_luma(opacity, image), lowest).astype(np.float32) / np.float32(255)
        remove_spill(colors, alpha, screen.color, max(frame.shape))
    else:
        _despill(colors, alpha, screen.color, band_width(frame.shape))
    return alpha, colors


def _with_detail_of_luma(opacity: ImageArray, image: ImageArray) -> ImageArray:
    """Sharpens the *opacity* (H,W) of a key. It comes from chroma, which videos store at half the resolution."""
    luma, alpha = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32), opacity.astype(np.float32)
    blurred = cv2.GaussianBlur(luma, (3, 3), 0)
    mean = box_mean(blurred, _WINDOW)
    covariance = box_mean(blurred * alpha, _WINDOW) - mean * box_mean(alpha, _WINDOW)
    slope = covariance / (box_mean(blurred * blurred, _WINDOW) - mean * mean + _EPSILON)
    detail = slope * (luma - cv2.GaussianBlur(blurred, (3, 3), 0))
    sharp = cv2.add(cv2.GaussianBlur(alpha, (3, 3), 0), detail, dtype=cv2.CV_8U)
    return np.asarray(cv2.copyTo(sharp, opacity))  # the pure screen stays clear


def _despill(colors: ImageArray, alpha: ProbMap, key: Color, band: int) -> None:
    """Removes the color *key* from the *colors* (H,W,3) of an object, until their color difference is 0.

    Solid areas of this hue that are as wide as the *band* are parts of the object, and keep it.
    """
    spill, full = color_difference(colors, key), int(color_difference(np.array([[key]], np.uint8), key).item())
    cells = [max(1, side * _CELLS // band) for side in alpha.shape[::-1]]
    solid = cv2.resize(alpha, cells) == 1
    parts = dilated(eroded(solid & (cv2.resize(spill, cells) > CLIP * full), _CELLS // 2), _CELLS)
    tinted = dilated(~solid, _REACH * _CELLS) & ~parts
    weight = resize(cv2.blur(tinted.view(np.uint8) * np.uint8(255), (3, 3)), (alpha.shape[0], alpha.shape[1]))
    spill = cv2.multiply(spill, weight, scale=1 / 255)
    # The weak channels of the key rise to the strongest of them, so a bluish green leaves no blue.
    neutral = max(value for value in key if 2 * value < max(key) + min(key))
    changes = zip(cv2.split(colors), key, strict=True)
    cv2.merge([cv2.addWeighted(channel, 1, spill, (neutral - own) / full, 0) for channel, own in changes], colors)
