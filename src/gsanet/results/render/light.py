"""Matches the light of a subject to a new background: a color grade for each shot, and a light wrap.

Both move only part of the way, within limits. Equal statistics would turn skin green in a park.
"""

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, field
from math import ceil
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.background import Background, open_background
from gsanet.results.render.edits import Edits
from gsanet.results.render.frame_background import FrameBackground
from gsanet.results.render.looped_clip import Note
from gsanet.segment.result import FrameResult
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import as_rgb, resized_rgb
from gsanet.video.resize import resize

_INTERVAL, _SIZE = 0.25, (96, 96)
"""Seconds between the measured frames of a shot, and the size at which they are measured."""

_KNOTS = np.linspace(0, 1, 33)
"""Input values of the curves. The page has as many."""

_GRAYISH = 0.15
"""Saturation at which a pixel counts half for the color of the light."""

_PLAIN = 0.05
"""Largest range of brightness in a plain background, which says nothing about contrast."""

_WRAP_SIGMA, _WRAP_STRENGTH = 0.006, 0.5
"""Blur of the light wrap, relative to the short side of the result, and its opacity. The page uses the same values."""

_SMALL_SIGMA = 3
"""The wrap is blurred at a size at which its standard deviation has this many pixels."""


class _Adjustment(NamedTuple):
    """How far one property of the subject follows the background."""

    share: float
    lowest: float
    highest: float

    def factor(self, subject: float, background: float) -> float:
        """For the value of the *subject*."""
        return min(max(((background + 1e-3) / (subject + 1e-3)) ** self.share, self.lowest), self.highest)


_EXPOSURE, _CONTRAST = _Adjustment(0.5, 0.78, 1.25), _Adjustment(0.35, 0.96, 1.2)
_WARMTH = _Adjustment(0.5, 0.9, 1.18)
"""Of red to blue."""
_TINT = _Adjustment(0.25, 0.98, 1.02)
"""Of green to both. Daylight and lamps differ little in it, and skin shows it at once."""


class Grade(NamedTuple):
    """The colors of the subject in one shot."""

    start: int
    """Index of the first frame."""
    curves: NDArray[np.float64]
    """Red, green and blue (n,3) for evenly spaced values. All are from 0 to 1."""


@dataclass
class _LightStatistics:
    """Sums over the measured frames of one shot."""

    histogram: NDArray[np.intp] = field(default_factory=lambda: np.zeros(256, np.intp))
    color: NDArray[np.float64] = field(default_factory=lambda: np.full(3, 1e-6))
    """RGB. Grayish pixels count most, because they show the light and not their own color."""

    def add(self, image: ImageArray, subject: NDArray[np.bool_]) -> None:
        """Adds the brightness of the *subject* (h,w), and the color of the whole *image*. Skin alone would be warm."""
        self.histogram += np.bincount(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)[subject], minlength=256)
        saturation = cv2.cvtColor(image, cv2.COLOR_RGB2HSV)[..., 1] / 255
        self.color += np.tensordot(1 / (1 + (saturation / _GRAYISH) ** 2), image)

    @property
    def levels(self) -> list[float]:
        """Shadows, midtones and highlights, from 0 to 1."""
        ranks = np.multiply((0.02, 0.5, 0.98), self.histogram.sum())
        return [level / 255 for level in np.searchsorted(self.histogram.cumsum(), ranks).tolist()]

    @property
    def balance(self) -> tuple[float, float]:
        """The ratios of :data:`_WARMTH` and :data:`_TINT`."""
        red, green, blue = self.color.tolist()
        return red / blue, green / (red * blue) ** 0.5


class LightMeter:
    """Measures the consecutive frames of a clip, and the *background* that they get."""

    def __init__(self, background: Background, *, inverted: bool) -> None:
        self._background, self._inverted = background, inverted
        self._shots: list[tuple[int, _LightStatistics, _LightStatistics]] = []
        self._shot, self._due = -1, 0.0

    @classmethod
    def open(cls, background: str, edits: Edits, warn: Note) -> LightMeter | None:
        """None if the *edits* need none, or if the *background* has no other light."""
        if not edits.match_light:
            return None
        opened = open_background(background)
        if opened is None or isinstance(opened, FrameBackground):
            warn("match_light has no effect: it needs a color, an image or a video as the background")
            return None
        return cls(opened, inverted=edits.invert)

    def needs(self, time: float, shot: int) -> bool:
        """Whether :meth:`add` measures this frame."""
        return shot != self._shot or time >= self._due

    def add(self, result: FrameResult) -> None:
        """Adds the next frame."""
        if not self.needs(result.time, result.shot):
            return
        if result.shot != self._shot:
            self._shots.append((result.index, _LightStatistics(), _LightStatistics()))
        self._shot, self._due = result.shot, result.time + _INTERVAL - 1e-3
        _, subject, scene = self._shots[-1]
        mask = resize(result.low_res_probability, _SIZE) > result.threshold
        subject.add(resized_rgb(result.pixels, _SIZE), mask != self._inverted)
        scene.add(self._background(result, np.zeros(_SIZE, np.uint8)), np.ones(_SIZE, bool))

    def grades(self) -> list[Grade]:
        """One for each shot."""
        return [Grade(start, _fit_curves(subject, scene)) for start, subject, scene in self._shots]


def _fit_curves(subject: _LightStatistics, scene: _LightStatistics) -> NDArray[np.float64]:
    if not subject.histogram.any():
        return np.tile(_KNOTS[:, None], 3)
    (low, middle, high), (scene_low, scene_middle, scene_high) = subject.levels, scene.levels
    # The midtones alone would mistake dark clothes or skin for weak light.
    exposure = _EXPOSURE.factor(middle + 2 * high, scene_middle + 2 * scene_high)
    is_plain = scene_high - scene_low < _PLAIN
    contrast = 1 if is_plain else _CONTRAST.factor(exposure * (high - low), scene_high - scene_low)
    warmth, tint = map(_Adjustment.factor, (_WARMTH, _TINT), subject.balance, scene.balance, strict=True)
    pivot = min(max(middle, 0.2), 0.8)
    darker, lighter = pivot * (_KNOTS / pivot) ** contrast, 1 - (1 - pivot) * ((1 - _KNOTS) / (1 - pivot)) ** contrast
    values = np.where(pivot > _KNOTS, darker, lighter)[:, None]
    shoulder = 1 + max(0, exposure - 1) * values**3  # highlights keep their detail
    return np.clip(exposure * values / shoulder * (warmth**0.5, tint, warmth**-0.5), 0, 1)


def relit(cutout: Layer, grades: Sequence[Grade], index: int, background: ImageArray, scale: float) -> Layer:
    """The RGB *cutout* of the frame with this *index*, with its grade and with the light of a *background* on its rim.

    The rim grows with the size of the result and the *scale* of the subject.
    """
    sigma = min(cutout.alpha.shape) * scale * _WRAP_SIGMA
    if not (place := bounding_box(cutout.alpha > 0, ceil(3 * sigma) + 4)):
        return cutout
    curves = grades[bisect_right(grades, index, key=lambda grade: grade.start) - 1].curves
    table = np.dstack([np.interp(np.arange(256) / 255, _KNOTS, curve) for curve in curves.T])
    colors = as_rgb(cutout.colors).copy()
    graded = cv2.LUT(colors[place], cv2.convertScaleAbs(table, alpha=255))
    glow = _glow(background[place], cutout.alpha[place], sigma)
    colors[place] = cv2.add(graded, cv2.multiply(~graded, glow, scale=_WRAP_STRENGTH / 255))
    return Layer(colors, cutout.alpha)


def _glow(background: ImageArray, alpha: ImageArray, sigma: float) -> ImageArray:
    """The blurred part of a *background* that a subject with this *alpha* leaves visible."""
    (height, width), reduction = alpha.shape, max(1.0, sigma / _SMALL_SIGMA)
    size = ceil(height / reduction), ceil(width / reduction)
    visible = cv2.multiply(resize(background, size), cv2.merge([~resize(alpha, size)] * 3), scale=1 / 255)
    return resize(
        cv2.GaussianBlur(visible, (0, 0), sigma / reduction, borderType=cv2.BORDER_REPLICATE), (height, width)
    )
