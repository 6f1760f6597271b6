"""Converts linear RGB to BT.709 from the chromaticities that OpenEXR and PNG files state."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

type Point = tuple[float, float]
"""x and y in the chromaticity diagram of CIE 1931."""

_BRADFORD = np.array([[0.8951, 0.2664, -0.1614], [-0.7502, 1.7135, 0.0367], [0.0389, -0.0685, 1.0296]])
"""Matrix from XYZ to the responses of the cones, which adapt to the white point."""

_TOLERANCE = 0.002
"""Programs round chromaticities in different ways."""


class Chromaticities(NamedTuple):
    """Primaries and white point of an RGB color space."""

    red: Point
    green: Point
    blue: Point
    white: Point

    @classmethod
    def of(cls, numbers: Sequence[float]) -> Chromaticities:
        """From x and y of red, green, blue and white."""
        return cls(*zip(numbers[::2], numbers[1::2], strict=True))

    def is_near(self, other: Chromaticities) -> bool:
        """Whether both are the same color space."""
        return np.allclose(self, other, rtol=0, atol=_TOLERANCE)

    def needs_conversion(self) -> bool:
        """Whether they differ from BT.709 and are a color space. Some programs store zeros for unknown ones."""
        is_valid = np.isfinite(self).all() and self.white[1] > 0 and abs(np.linalg.det(self._primaries())) > 1e-3
        return bool(is_valid) and not self.is_near(BT709)

    def to_bt709(self) -> NDArray[np.float64]:
        """Matrix (3,3) from linear RGB to that of BT.709. White stays white."""
        to_xyz = self._to_xyz()
        if not self.is_near(_XYZ):  # these values are absolute colors, and not relative to a white point
            gains = (_BRADFORD @ _xyz(BT709.white)) / (_BRADFORD @ _xyz(self.white))
            to_xyz = np.linalg.solve(_BRADFORD, gains[:, None] * _BRADFORD) @ to_xyz
        return np.linalg.solve(BT709._to_xyz(), to_xyz)

    def _primaries(self) -> NDArray[np.float64]:
        return np.array([(x, y, 1 - x - y) for x, y in (self.red, self.green, self.blue)]).T

    def _to_xyz(self) -> NDArray[np.float64]:
        """The normalized primary matrix of SMPTE RP 177."""
        return self._primaries() * np.linalg.solve(self._primaries(), _xyz(self.white))


BT709 = Chromaticities((0.64, 0.33), (0.3, 0.6), (0.15, 0.06), (0.3127, 0.329))
"""Also those of sRGB."""

_XYZ = Chromaticities((1, 0), (0, 1), (0, 0), (1 / 3, 1 / 3))


def _xyz(white: Point) -> NDArray[np.float64]:
    x, y = white
    return np.array([x, y, 1 - x - y]) / y
