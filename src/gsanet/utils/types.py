"""Array types that many modules share."""

import numpy as np
from numpy.typing import NDArray

type ImageArray = NDArray[np.uint8]
"""RGB image (H,W,3)."""

type ProbMap = NDArray[np.float32]
"""Probability map (h,w), values from 0 to 1."""

type Maps = NDArray[np.float32]
"""Probability maps of K objects, (K,h,w)."""

Color = tuple[int, int, int]
"""RGB from 0 to 255."""

Place = tuple[slice, slice]
"""Rows and columns of a frame. They may reach beyond it."""
