"""Tone mapping to BT.709 for HDR (PQ and HLG, BT.2100), wide color (BT.2020, Display P3) and linear light.

Without it, HDR looks flat and gray, and linear light looks dark. Diffuse white (203 cd/m2, ITU-R BT.2408) becomes
white. Brighter light is compressed into the top of the range.
"""

from functools import lru_cache
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray
from gsanet.video.color.primaries import BT709, Chromaticities

LINEAR, PQ, HLG = 8, 16, 18
"""Transfer functions as code points of ITU-T H.273."""

_UNKNOWN, _BT2020, _P3 = 2, 9, 12
"""Color primaries as code points of ITU-T H.273."""

_PAPER = 203.0
"""Diffuse white in cd/m2 (ITU-R BT.2408)."""

_HLG_PAPER = 0.265
"""Linear light of diffuse white in HLG, at 75 % of the signal."""

_KNEE = 0.7
"""Fraction of white below which tone mapping changes nothing."""

_GAMMA = 2.4
"""Gamma of SDR displays (ITU-R BT.1886)."""


_STEPS = 1 << 16

_TO_709 = {
    _BT2020: [[1.660491, -0.587641, -0.072850], [-0.124550, 1.132900, -0.008349], [-0.018151, -0.100579, 1.118730]],
    _P3: [[1.224940, -0.224940, 0], [-0.042057, 1.042057, 0], [-0.019638, -0.078636, 1.098274]],
}
"""Matrices from linear RGB with wide primaries to BT.709 (ITU-R BT.2087, SMPTE EG 432-1)."""


@lru_cache(maxsize=4)
def tone_map(transfer: int, primaries: int, peak: float = 0) -> ToneMap | None:
    """Tone map for a color encoding; None for SDR with ordinary primaries. Arguments as for :class:`ToneMap`."""
    if transfer not in (LINEAR, PQ, HLG) and primaries not in _TO_709:
        return None
    if transfer in (PQ, HLG) and primaries == _UNKNOWN:
        primaries = _BT2020
    return ToneMap(transfer, peak, primaries)


@lru_cache(maxsize=4)
def gamma_map(gamma: float, chromaticities: Chromaticities) -> ToneMap | None:
    """Tone map for values that are linear light to the power of *gamma*, as in PNG; None if they are about sRGB."""
    chromaticities = chromaticities if chromaticities.needs_conversion() else BT709
    if not gamma > 0 or (abs(2.2 * gamma - 1) < 0.05 and chromaticities == BT709):  # the tolerance of libpng
        return None
    return ToneMap(LINEAR, primaries=chromaticities, gamma=gamma)


class ToneMap:
    """Converts images with one color encoding to BT.709.

    Args:
        transfer: :data:`LINEAR`, :data:`PQ`, :data:`HLG`, or another value for SDR.
        peak: peak luminance of the clip in cd/m2, for PQ; 0 if unknown.
        primaries: color primaries as a code point of ITU-T H.273, or their chromaticities.
        gamma: with :data:`LINEAR`, the power to which the light was raised.
    """

    def __init__(
        self, transfer: int, peak: float = 0, primaries: int | Chromaticities = _BT2020, gamma: float = 1
    ) -> None:
        signal = np.arange(_STEPS) / (_STEPS - 1)
        if transfer == PQ:
            brightest = max(peak or 1000.0, _PAPER) / _PAPER  # most HDR video is mastered for 1000 cd/m2
            light = _pq(signal)
        elif transfer == HLG:
            brightest = 1 / _HLG_PAPER
            light = _hlg(signal)
        else:
            brightest = 1.0
            light = signal ** (1 / gamma) if transfer == LINEAR else signal**_GAMMA
        self._light = np.minimum(light, brightest).astype(np.float32)
        # The output table is indexed by the square root of light, which gives dark colors finer steps.
        matrix = np.array(_TO_709.get(primaries, np.eye(3))) if isinstance(primaries, int) else primaries.to_bt709()
        self._matrix = (matrix * ((_STEPS - 1) ** 2 / brightest)).astype(np.float32)
        display_light = _shoulder(signal**2 * brightest, brightest)
        self._code = np.round(
            255 * (_srgb(display_light) if transfer == LINEAR else display_light ** (1 / _GAMMA))
        ).astype(np.uint8)

    def __call__(self, image: NDArray[Any]) -> ImageArray:
        """Converts encoded RGB (H,W,3) or RGBA (H,W,4) with 8 or 16 bits to uint8 in BT.709."""
        if image.dtype == np.uint8:
            image = image * np.uint16(257)
        if image.shape[2] == 4:
            alpha = (image[..., 3:] >> 8).astype(np.uint8)
            return np.dstack([self(np.ascontiguousarray(image[..., :3])), alpha])
        height, width = image.shape[:2]
        result = np.empty((height, width, 3), np.uint8)
        rows = max(1, (1 << 17) // width)  # these pixels fit in the CPU cache, and no full float image is needed
        for top in range(0, height, rows):
            stripe = slice(top, top + rows)
            light = cv2.transform(cv2.LUT(image[stripe], self._light), self._matrix)
            np.maximum(light, 0, out=light)  # colors outside BT.709
            cv2.sqrt(light, light)
            np.minimum(light, _STEPS - 1, out=light)
            result[stripe] = cv2.LUT(light.astype(np.uint16), self._code)
        return result


def _pq(signal: NDArray[np.float64]) -> NDArray[np.float64]:
    """Linear light of a PQ signal, with diffuse white at 1 (SMPTE ST 2084)."""
    m1, m2, c1, c2, c3 = 2610 / 16384, 2523 / 32, 3424 / 4096, 2413 / 128, 2392 / 128
    power = signal ** (1 / m2)
    return (np.maximum(power - c1, 0) / (c2 - c3 * power)) ** (1 / m1) * (10_000 / _PAPER)


def _hlg(signal: NDArray[np.float64]) -> NDArray[np.float64]:
    """Linear light of an HLG signal, with diffuse white at 1 (ARIB STD-B67).

    Scene light is used as display light. For a display of 300 cd/m2, the system gamma of BT.2100 is 1.
    """
    a, b, c = 0.17883277, 0.28466892, 0.55991073
    return np.where(signal <= 0.5, signal**2 / 3, (np.exp((signal - c) / a) + b) / 12) / _HLG_PAPER


def _srgb(light: NDArray[np.float64]) -> NDArray[np.float64]:
    """Encodes linear light 0..1 as sRGB (IEC 61966-2-1), as image viewers do."""
    return np.where(light <= 0.0031308, 12.92 * light, 1.055 * light ** (1 / 2.4) - 0.055)


def _shoulder(light: NDArray[np.float64], brightest: float) -> NDArray[np.float64]:
    """Maps light 0..*brightest* to 0..1: linear up to the knee, then Reinhard's curve."""
    if brightest <= 1:
        return np.minimum(light, 1)
    over = np.maximum(light - _KNEE, 0) / (1 - _KNEE)
    max_over = (brightest - _KNEE) / (1 - _KNEE)
    bent = over * (1 + over / max_over**2) / (1 + over)
    return np.minimum(np.where(light <= _KNEE, light, _KNEE + (1 - _KNEE) * bent), 1)
