"""Backgrounds that come from the frame itself: blurred, gray or as it is."""

from dataclasses import dataclass
from math import ceil

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.cropping import crop_image, fit_inside
from gsanet.results.render.edits import DEFAULT_BLUR, Box
from gsanet.results.render.framing import moved
from gsanet.segment.backdrop.bars import area_between_bars
from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray
from gsanet.video.color.yuv import Pixels, as_rgb, resized_rgb
from gsanet.video.resize import resize

_SIGMA_PER_STRENGTH = 1 / 400
"""Standard deviation of a blur of strength 1, relative to the long side. The page uses the same value."""

_SMALL_SIGMA = 6
"""Frames are reduced until the standard deviation has this many pixels. The difference is not visible."""


@dataclass(frozen=True)
class FrameBackground:
    """The frame as a :data:`gsanet.results.render.background.Background`."""

    blur: int | None = None
    """Strength of its blur; None for a sharp one."""
    gray: bool = False

    def __call__(self, result: FrameResult, alpha: ImageArray) -> ImageArray:
        """The background (H,W,3) of a whole frame, behind a cut-out with this *alpha* (H,W)."""
        return self._of_image(result.pixels, alpha)

    def _of_image(self, pixels: Pixels, alpha: ImageArray) -> ImageArray:
        image = as_rgb(pixels) if self.blur is None else _blurred(pixels, alpha, self.blur)
        return cv2.cvtColor(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), cv2.COLOR_GRAY2RGB) if self.gray else image

    def cropped(
        self, result: FrameResult, alpha: ImageArray, crop: Box, size: tuple[int, int], unplaced: Box, inverted: bool
    ) -> ImageArray:
        """The background of a *crop*, scaled to *size* (h,w).

        A blurred frame fills the result and stays where it is. A sharp frame moves with the subject, and so does the
        blur in the hole of an *inverted* cut-out. The blurred frame then fills what they leave uncovered.

        Args:
            unplaced: the crop before the subject was scaled and moved.
        """
        pixels = result.pixels
        if unplaced != (0, 0, alpha.shape[1], alpha.shape[0]):  # a new framing leaves out black bars
            top, bottom, left, right = (end for own in area_between_bars(pixels) for end in (own.start, own.stop))
            if (bottom - top, right - left) != alpha.shape:
                pixels, alpha = as_rgb(pixels)[top:bottom, left:right], alpha[top:bottom, left:right]
                crop, unplaced = moved((crop, unplaced), -left, -top)
        frame_size, whole = (alpha.shape[0], alpha.shape[1]), self._of_image(pixels, alpha)
        moves = self.blur is None or inverted
        if moves and fit_inside(crop, frame_size) == crop:
            return crop_image(whole, crop, size)
        blurred = whole if self.blur else FrameBackground(DEFAULT_BLUR, self.gray)._of_image(pixels, alpha)
        x, y, width, height = fit_inside(unplaced, frame_size)
        fill = resize(blurred[y : y + height, x : x + width], size)
        if not moves:
            return fill
        return np.where(crop_image(np.ones_like(alpha), crop, size)[..., None] > 0, crop_image(whole, crop, size), fill)


def _blurred(pixels: Pixels, alpha: ImageArray, strength: int) -> ImageArray:
    """The blurred frame without the subject, whose colors would glow around its edges."""
    height, width = alpha.shape
    sigma = max(height, width) * strength * _SIGMA_PER_STRENGTH
    reduction = max(1.0, sigma / _SMALL_SIGMA)
    size = (ceil(height / reduction), ceil(width / reduction))
    small_alpha = cv2.dilate(resize(alpha, size), np.ones((3, 3), np.uint8))
    image = _fill_holes(resized_rgb(pixels, size).astype(np.float32), 1 - small_alpha.astype(np.float32) / 255)
    blurred = cv2.GaussianBlur(image, (0, 0), sigma / reduction, borderType=cv2.BORDER_REPLICATE)
    return resize(cv2.convertScaleAbs(blurred), (height, width))


def _fill_holes(image: NDArray[np.float32], weight: NDArray[np.float32]) -> NDArray[np.float32]:
    """An *image* (h,w,3) whose pixels with a *weight* (h,w) of 0 have the colors around them (pull-push)."""
    height, width = weight.shape
    if weight.min() == 1 or height == width == 1:
        return image
    half, own = (ceil(height / 2), ceil(width / 2)), weight[..., None]
    coarse_weight = resize(weight, half)
    coarse = resize(image * (own + 1e-4), half) / (coarse_weight[..., None] + 1e-4)  # all weights may be 0
    filled = resize(_fill_holes(coarse, np.minimum(2 * coarse_weight, 1)), (height, width))
    return own * image + (1 - own) * filled
