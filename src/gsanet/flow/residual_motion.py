"""Separates the motion of things from that of the camera."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import pixel_grid

_STEP = 12
"""Pixels between the vectors to which the camera's motion is fitted."""


def residual_motion(flow: Flow) -> NDArray[np.float32]:
    """Length (h,w) of the *flow* (h,w,2) that is left after the homography that fits most of it.

    It is 0 if no homography fits.
    """
    pixels = pixel_grid(flow.shape)
    start, end = (points[::_STEP, ::_STEP].reshape(-1, 2) for points in (pixels, pixels + flow))
    camera = cv2.findHomography(start, end, cv2.RANSAC, 0.5, maxIters=200)[0] if len(start) >= 4 else None
    if camera is None:
        return np.zeros(flow.shape[:2], np.float32)
    return np.asarray(np.linalg.norm(cv2.perspectiveTransform(pixels, camera) - pixels - flow, axis=2), np.float32)
