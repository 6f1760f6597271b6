"""Removes the tint of a drawn backdrop from an object. It may have any hue, such as that of skin."""

from itertools import permutations

import cv2
import numpy as np

from gsanet.segment.backdrop.surface import fill_in, is_even, largest_channel
from gsanet.utils.masks import dilated, distance_to, eroded, overlapping_components
from gsanet.utils.types import Color, ImageArray, ProbMap
from gsanet.video.color.yuv import reduce_quickly
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_REACH = 0.06
"""Depth to which the light of a backdrop tints the object, relative to the long side."""

_CELLS = 20
"""Cells along this depth."""

_VISIBLE = 3
"""Lowest :func:`_excess` that is a tint."""


def remove_spill(colors: ImageArray, alpha: ProbMap, key: Color, long_side: int) -> None:
    """Removes the tint of the color *key* from the *colors* (H,W,3) of an object. Its own parts of that hue keep it."""
    cell = max(1.0, _REACH * long_side / _CELLS)
    size, cells = (len(alpha), alpha.shape[1]), (max(1, round(len(alpha) / cell)), max(1, round(alpha.shape[1] / cell)))
    small_colors, small_alpha = reduce_quickly(colors, cells), cv2.resize(alpha, cells[::-1])
    small = _excess(small_colors, key)
    depth = distance_to(small_alpha < 0.5)
    chroma = largest_channel(small_colors) - ~largest_channel(~small_colors)
    has_key_hue = small * ((max(key) - min(key)) / 255) > 0.6 * chroma  # dark hair before the backdrop
    is_surface = (is_even(small_colors) & eroded(small_alpha >= 1, 1)) | (depth > _CELLS / 2)
    is_surface &= ~has_key_hue | (depth >= min(_CELLS, float(depth.max()) / 2))
    allowed = np.minimum(_of_nearest_surface(small, is_surface, small_alpha > 0), _without_light(small, depth))
    spill = cv2.subtract(_excess(colors, key), resize(allowed.clip(0, 255).astype(np.uint8), size))
    tinted = np.flatnonzero(spill > _VISIBLE)
    tint = spill.take(tinted)[:, None] * ((np.array(key) - np.mean(key)) / 255).astype(np.float32)
    colors.reshape(-1, 3)[tinted] = np.rint(colors.reshape(-1, 3).take(tinted, 0) - tint).clip(0, 255)


def _of_nearest_surface(excess: ImageArray, is_surface: Mask, visible: Mask) -> ProbMap:
    """The excess (h,w) that hair and meshes may keep. Things without an even surface keep all of theirs."""
    weight = is_surface.astype(np.float32)
    nearest = fill_in(weight * excess.astype(np.float32), weight)
    is_fine = ~is_surface & dilated(overlapping_components(visible, is_surface), 1)
    return np.where(is_fine, nearest, np.float32(255))


def _without_light(excess: ImageArray, depth: ProbMap) -> ProbMap:
    """The excess (h,w) that the rim may keep: that of the inside. Light goes all around an object, a part does not."""
    weight = (depth >= min(_CELLS, float(depth.max()) / 2)).astype(np.float32)
    total, area = (cv2.blur(values, (4 * _CELLS + 1,) * 2) for values in (excess * weight, weight))
    inner = np.where(area > 1e-3, total / (area + 1e-6), 255)  # thin things have no inside
    rings = depth.clip(0, _CELLS).astype(np.intp)
    tints = [(excess - inner)[rings == ring] for ring in range(1, _CELLS)]
    usual = np.minimum.accumulate([np.median(tint) if tint.size else 0 for tint in tints])
    most = 3 * np.array([usual[0], *usual, 0])[rings]
    return np.where(most > 3 * _VISIBLE, np.maximum(inner, excess - most), 255).astype(np.float32)


def _excess(colors: ImageArray, key: Color) -> ImageArray:
    """The part (h,w) of a color *key*, up to 255, without which its strong channels would not exceed its weak ones."""
    channels, span = cv2.split(colors), max(key) - min(key)
    parts = [
        cv2.convertScaleAbs(cv2.subtract(channels[strong], channels[weak]), alpha=255 / (key[strong] - key[weak]))
        for strong, weak in permutations(range(3), 2)
        if 2 * (key[strong] - key[weak]) >= span
    ]
    return np.asarray(np.minimum.reduce(parts))
