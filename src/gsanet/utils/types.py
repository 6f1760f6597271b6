"""Array types that many modules share."""

from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

ImageArray: TypeAlias = NDArray[np.uint8]
"""RGB image (H,W,3)."""

ProbMap: TypeAlias = NDArray[np.float32]
"""Probability map (h,w), values from 0 to 1."""

Maps: TypeAlias = NDArray[np.float32]
"""Probability maps of K objects, (K,h,w)."""

Color = tuple[int, int, int]
"""RGB from 0 to 255."""

Place = tuple[slice, slice]
"""Rows and columns of a frame. They may reach beyond it."""
