"""Image orientation: the eight combinations of 90 degree rotations and mirroring.

Cameras store the orientation beside the pixels. Video files have a display matrix, and images an EXIF tag.
"""

import math
from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

EXIF_TAG = 0x0112
"""Number of the EXIF tag "Orientation"."""


class Orientation(NamedTuple):
    """Operations that turn the stored image upright, in this order."""

    transposed: bool = False
    flipped_x: bool = False
    """Whether left and right are swapped."""
    flipped_y: bool = False
    """Whether top and bottom are swapped."""

    def apply[Values: np.generic](self, image: NDArray[Values]) -> NDArray[Values]:
        """Turns a stored image (H,W) or (H,W,K) upright. If transposed, the result is (W,H) or (W,H,K). It is
        contiguous."""
        if self == UPRIGHT:
            return image
        if image.dtype == np.uint8 and image.shape[2:] in ((), (3,), (4,)):  # OpenCV is several times as fast
            image = cv2.transpose(image) if self.transposed else image
            axes = -1 if self.flipped_x and self.flipped_y else int(self.flipped_x)
            return cv2.flip(image, axes) if self.flipped_x or self.flipped_y else image
        if self.transposed:
            image = image.swapaxes(0, 1)
        return np.ascontiguousarray(image[:: -1 if self.flipped_y else 1, :: -1 if self.flipped_x else 1])

    def size(self, height: int, width: int) -> tuple[int, int]:
        """Displayed (height, width)."""
        return (width, height) if self.transposed else (height, width)


UPRIGHT = Orientation()

_EXIF = {
    2: Orientation(flipped_x=True),
    3: Orientation(flipped_x=True, flipped_y=True),
    4: Orientation(flipped_y=True),
    5: Orientation(transposed=True),
    6: Orientation(transposed=True, flipped_x=True),
    7: Orientation(transposed=True, flipped_x=True, flipped_y=True),
    8: Orientation(transposed=True, flipped_y=True),
}


def of_exif(value: object) -> Orientation:
    """Orientation for the value of the EXIF tag. Missing and invalid values mean upright."""
    return _EXIF.get(value, UPRIGHT) if isinstance(value, int) else UPRIGHT


def of_matrix(matrix: Sequence[int]) -> Orientation:
    """Orientation nearest to a display matrix (a b u, c d v, x y w).

    The matrix maps x' = ax + cy and y' = bx + dy. Like players, this function supports only multiples of 90 degrees.
    """
    a, b, _, c, d, *_ = matrix
    if abs(a) + abs(d) >= abs(b) + abs(c):
        return Orientation(False, a < 0, d < 0)
    return Orientation(True, c < 0, b < 0)


def of_angle(degrees: float) -> Orientation:
    """Orientation of an image that is rotated counterclockwise by *degrees*, without mirroring."""
    turn = math.radians(degrees)
    cos, sin = round(math.cos(turn)), round(math.sin(turn))
    return of_matrix((cos, -sin, 0, sin, cos, 0))
