"""The motion of the camera between a key frame and other frames."""

from functools import cached_property

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.masks import CERTAIN
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.resize import limited_size, resize

Homography = NDArray[np.floating]
"""(3,3)"""

_SIDE = 384
"""Long side of the images in which corners are tracked, at most."""

_CORNERS, _MIN_CORNERS = 80, 8

_HALO = np.ones((7, 7), np.uint8)
"""Neighborhood of an object that may have its colors."""


def background_of(probability: ProbMap) -> ImageArray:
    """1 for the pixels that have no color of the object in a map (h,w), and 0 for the others."""
    return cv2.erode((probability < CERTAIN).view(np.uint8), _HALO)


class CameraTracker:
    """Finds the corners of a key frame's background in other frames (Lucas and Kanade, 1981).

    Args:
        foreground: map (h,w) of what may move by itself, of any size.
    """

    def __init__(self, keyframe: Pixels, foreground: ProbMap) -> None:
        self._size = limited_size((keyframe.shape[0], keyframe.shape[1]), _SIDE)
        self._gray = cv2.cvtColor(resized_rgb(keyframe, self._size), cv2.COLOR_RGB2GRAY)
        self._background = background_of(resize(foreground, self._size))

    @cached_property
    def _corners(self) -> NDArray[np.float32] | None:
        return cv2.goodFeaturesToTrack(self._gray, _CORNERS, 0.005, max(self._size) / 24, mask=self._background)

    def homography(self, image: ImageArray) -> Homography:
        """From the key frame to an *image* of any size, both in the pixels of that image.

        Without enough corners, the camera counts as still.
        """
        if (corners := self._corners) is None:
            return np.eye(3)
        gray = resize(cv2.cvtColor(image, cv2.COLOR_RGB2GRAY), self._size)
        moved, status, _ = cv2.calcOpticalFlowPyrLK(self._gray, gray, corners, None, winSize=(13, 13), maxLevel=4)
        found = status[:, 0] > 0
        if found.sum() < _MIN_CORNERS:
            return np.eye(3)
        matrix, inliers = cv2.findHomography(corners[found], moved[found], cv2.RANSAC, 1.0, maxIters=100)
        if matrix is None or inliers.sum() < _MIN_CORNERS:
            return np.eye(3)
        y, x = np.divide(image.shape[:2], self._size)
        to_image = np.array([[x, 0, (x - 1) / 2], [0, y, (y - 1) / 2], [0, 0, 1]])  # pixel centers stay in place
        return np.asarray(to_image @ matrix @ np.linalg.inv(to_image))
