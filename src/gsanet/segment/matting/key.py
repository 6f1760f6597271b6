"""Alpha and colors before a known backdrop, at the resolution of the frame.

Screens have their own key (:mod:`gsanet.segment.matting.screen_key`). The rest of this module is for other backdrops.

A pixel mixes the color of the object with that of the backdrop. The first comes from opaque pixels nearby, and the
second is known. Alpha is the pixel's position on the line between both, as in "A Bayesian Approach to Digital Matting"
(Chuang, Curless, Salesin and Szeliski, 2001).
"""

import math
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.backdrop.bars import area_between_bars
from gsanet.segment.backdrop.drawn import FAINT
from gsanet.segment.backdrop.screen import color_difference, is_screen
from gsanet.segment.backdrop.surface import (
    TOLERANCE,
    Backdrop,
    band_width,
    difference,
    fill_in,
)
from gsanet.segment.matting.alpha import KeyedRegion, sample
from gsanet.segment.matting.screen_key import key_screen
from gsanet.segment.matting.spill import remove_spill
from gsanet.utils.masks import bounding_box, dilated, distance_to, eroded, object_mask, overlapping_components
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.yuv import Pixels, YuvImage, as_rgb, padded_crop
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_CHROMA = np.eye(3) - np.array([0.299, 0.587, 0.114])
"""RGB -> RGB without its luma."""

_NOISE = 2**2 * np.ones((3, 3)) + 24**2 * _CHROMA @ _CHROMA.T
"""Covariance of the error of RGB at an outline. Videos and JPEG files have sharp luma, but blurred chroma."""


_OUTLINE_ERROR = 0.003
"""Distance by which colors may move the outline of a user's mask, relative to the long side."""


def key_alpha(
    pixels: Pixels, probability: ProbMap, threshold: float, backdrop: Backdrop, *, keeps_mask: bool = False
) -> KeyedRegion | None:
    """Alpha and colors of the object in a frame (H,W,3), whose map (h,w) may have any size. None without an object.

    Args:
        keeps_mask: whether the mask holds away from its outline, whatever the colors say.
    """
    size, band = (pixels.shape[0], pixels.shape[1]), band_width(pixels.shape)
    if (box := bounding_box(object_mask(probability, threshold))) is None:
        return None
    margin = band + 2 if backdrop.alpha is None else max(size)  # the glow of a cut-out may reach anywhere
    step = 2 if isinstance(pixels, YuvImage) else 1  # for the chroma planes
    rows, columns = (
        _with_margin(own, side / small, margin, limits, step)
        for own, side, small, limits in zip(box, size, probability.shape, area_between_bars(pixels), strict=True)
    )
    if rows.start >= rows.stop or columns.start >= columns.stop:
        return None
    place = (rows, columns)
    mask = object_mask(resize(probability, size)[place], threshold)
    crop = _Crop(as_rgb(padded_crop(pixels, place)), mask, band, math.ceil(max(size) / max(backdrop.plate.shape)))
    if backdrop.alpha is not None:
        alpha, colors = crop.of_cutout(backdrop.alpha[place])
    elif not is_screen(backdrop):
        alpha, colors = crop.unmix(resize(backdrop.plate, size)[place], backdrop)
        if backdrop.is_key:
            remove_spill(colors, alpha, backdrop.color, max(size))
    else:
        small = object_mask(resize(probability, backdrop.plate.shape[:2]), threshold)
        alpha, colors = key_screen(pixels, backdrop, small, crop.image, place)
    if keeps_mask:
        held = _held_pixels(mask, alpha, max(2, round(_OUTLINE_ERROR * max(size))))
        if backdrop.alpha is None:
            cv2.copyTo(crop.image, (held & mask & (alpha < 1)).view(np.uint8), colors)
        alpha[held] = mask[held]
    return KeyedRegion(place, alpha, colors)


def _held_pixels(mask: Mask, alpha: ProbMap, reach: int) -> Mask:
    """The pixels (H,W) beyond the *reach* of the outline of a *mask*, and its outline where *alpha* contradicts it."""
    away, differs = eroded(mask, reach) | ~dilated(mask, reach), object_mask(alpha) != mask
    return away | dilated(away & differs, reach + 1)


def _with_margin(span: slice, scale: float, margin: int, limits: slice, step: int) -> slice:
    """A *span* of a map in pixels of the frame, within *limits*. Its ends are multiples of *step*."""
    start = max(limits.start, int(span.start * scale) - margin)
    stop = min(limits.stop, math.ceil(span.stop * scale) + margin)
    return slice(-(-start // step) * step, stop // step * step)


@dataclass(frozen=True)
class _Crop:
    image: ImageArray
    """(H,W,3)"""
    mask: Mask
    band: int
    """Pixels on each side of the outline that may be partly transparent."""
    unit: int
    """Pixels for each pixel of the map that the mask comes from."""

    def of_cutout(self, opacity: ImageArray) -> tuple[ProbMap, ImageArray]:
        """Alpha and colors of a source that has the *opacity* (H,W), and is shown on white."""
        solid = (opacity > 127) & ~dilated(self.mask, self.unit)
        others = overlapping_components(solid, ~dilated(self.mask, self.band))
        if others.any():  # faint pixels belong to the nearest object
            opacity = opacity * (distance_to(self.mask) <= distance_to(others))
        inverted = cv2.divide(~self.image, cv2.merge([opacity] * 3), scale=255)
        colors = cv2.copyTo(~inverted, opacity)
        return opacity.astype(np.float32) / np.float32(255), np.asarray(colors)

    def unmix(self, plate: ImageArray, backdrop: Backdrop) -> tuple[ProbMap, ImageArray]:
        """Alpha (H,W) and colors (H,W,3) of the object before a *plate* (H,W,3)."""
        distance, is_key = difference(self.image, plate), backdrop.is_key
        opaque = self._opaque(distance, backdrop)
        means, covariance = self._object_colors(opaque)

        inner = [eroded(self.mask, steps * self.unit) for steps in (1, 2, 3)]
        beside = ~self.mask & (distance > backdrop.tolerance // 2)
        beside &= ~self._of_other_things(distance >= FAINT, distance >= FAINT)
        soft = np.flatnonzero(beside | (self.mask & ~(inner[2] & opaque if is_key else inner[2])))
        own, back = (colors.reshape(-1, 3).take(soft, 0).astype(np.float32) for colors in (self.image, plate))
        (front,) = sample([means], soft, self.mask.shape)
        position, error = _position_on_line(own - back, front - back, covariance)

        # Deeper in the mask, a pixel that is nearly as far from the backdrop as its neighbors is opaque.
        depth = (inner[0].take(soft).astype(np.float32) + inner[1].take(soft)) / 2
        values = position + depth * error
        values *= np.where(self.mask.take(soft), 1, (distance.take(soft) / backdrop.tolerance - 0.5).clip(0, 1))
        alpha = self.mask.astype(np.float32)
        alpha.put(soft, (values if is_key else np.maximum(values, depth)).clip(0, 1))
        if backdrop.tolerance > TOLERANCE:  # noise leaves specks
            alpha *= overlapping_components(alpha > 0.03, self.mask)

        colors = resize(cv2.convertScaleAbs(means), (len(alpha), alpha.shape[1]))
        cv2.copyTo(self.image, self.mask.view(np.uint8), colors)
        colors.reshape(-1, 3)[soft] = np.rint(_without_backdrop(own, alpha.take(soft)[:, None], front, back, is_key))
        return alpha, colors

    def _opaque(self, distance: ImageArray, backdrop: Backdrop) -> Mask:
        """The pixels of the mask that have the pure color of the object, by their *distance* (H,W) from the plate."""
        is_peak = distance >= cv2.convertScaleAbs(cv2.dilate(distance, self._square(2)), alpha=0.8)  # of thin lines
        opaque = self.mask & (is_peak | eroded(self.mask, 2 * self.unit))
        if backdrop.is_key:  # it also shows through hair and motion blur, deep in the mask
            own = color_difference(self.image, backdrop.color)
            is_pure = own <= cv2.add(cv2.erode(own, np.ones((2 * self.band + 1,) * 2, np.uint8)), TOLERANCE)
            is_surface = (cv2.morphologyEx(own, cv2.MORPH_GRADIENT, self._square(2)) < 20) & (distance >= FAINT)
            opaque &= is_pure | is_surface | eroded(self.mask, self.band)
        return np.asarray(opaque if opaque.any() else self.mask)

    def _object_colors(self, opaque: Mask) -> tuple[Maps, NDArray[np.float64]]:
        """Colors (h,w,3) of the nearest *opaque* pixels in cells, and the covariance (3,3) of their texture."""
        cells = (max(1, len(opaque) // (2 * self.unit)), max(1, opaque.shape[1] // (2 * self.unit)))
        weight = resize(opaque.view(np.uint8) * np.uint8(255), cells).astype(np.float32) / np.float32(255)
        means = fill_in(resize(cv2.copyTo(self.image, opaque.view(np.uint8)), cells).astype(np.float32), weight)
        texture = (means - cv2.blur(means, (7, 7)))[::2, ::2][weight[::2, ::2] > 0.9].astype(np.float64)
        return means, 0.2 * texture.T @ texture / max(1, len(texture))

    def _of_other_things(self, visible: Mask, solid: Mask) -> Mask:
        """Pixels outside the mask that are far from it, or belong to a *solid* thing that reaches there."""
        far = ~dilated(self.mask, self.band)
        if (solid & far).any():
            far |= dilated(overlapping_components(visible & ~dilated(self.mask, self.unit), solid & far), 2 * self.unit)
        return far & ~self.mask

    def _square(self, radius: int) -> ImageArray:
        return np.ones((2 * radius * self.unit + 1,) * 2, np.uint8)


def _position_on_line(offset: Maps, line: Maps, covariance: NDArray[np.float64]) -> tuple[ProbMap, ProbMap]:
    """The least-squares factor (n,) by which each *line* (n,3) gives its *offset* (n,3), and its standard deviation."""
    weights = line @ np.linalg.inv(covariance + _NOISE).astype(np.float32)
    length = np.einsum("nc,nc->n", weights, line) + np.float32(1e-3)
    return np.einsum("nc,nc->n", weights, offset) / length, 1 / np.sqrt(length)


def _without_backdrop(mixed: Maps, alpha: ProbMap, front: Maps, back: Maps, is_key: bool) -> Maps:
    """The object's colors (n,3) in *mixed* pixels. They have no more of the backdrop's hue than the colors *front*."""
    change = alpha * (mixed - alpha * front - (1 - alpha) * back)
    if is_key:  # blurred chroma reaches further into the object than its alpha
        chroma = _CHROMA.T.astype(np.float32)
        hue = (back - front) @ chroma
        tint = np.einsum("nc,nc->n", change @ chroma, hue) / (np.einsum("nc,nc->n", hue, hue) + 1)
        change -= tint.clip(0)[:, None] * hue
    return np.clip(front + change, 0, 255)
