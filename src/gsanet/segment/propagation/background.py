"""The motion of the camera, and the background that earlier frames have shown behind an object."""

from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.masks import CERTAIN
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.resize import resize

Homography = NDArray[np.floating]
"""(3,3)"""

_CORNERS, _MIN_CORNERS = 80, 8

_HALO = np.ones((7, 7), np.uint8)
"""Neighborhood of an object that may have its colors."""


class MaskedImage(NamedTuple):
    """A frame with the map of an object."""

    image: ImageArray
    """(H,W,3)"""
    probability: ProbMap
    """(H,W)"""

    def resized(self, size: tuple[int, int]) -> "MaskedImage":
        """Image and map with *size* (h,w)."""
        return MaskedImage(resize(self.image, size), resize(self.probability, size))

    def background(self) -> ImageArray:
        """1 for the pixels that have no color of the object, and 0 for the others, (H,W)."""
        return cv2.erode((self.probability < CERTAIN).view(np.uint8), _HALO)

    def align(self, homography: Homography, place: Place) -> "MaskedImage":
        """This frame as a *place* of another one shows it. Beyond its border, the map is 1: no background is known.

        Args:
            homography: from the pixels of this frame to those of the other one.
        """
        rows, columns = place
        matrix = np.array([[1, 0, -columns.start], [0, 1, -rows.start], [0, 0, 1]]) @ homography
        size = (columns.stop - columns.start, rows.stop - rows.start)
        return MaskedImage(
            cv2.warpPerspective(self.image, matrix, size, borderMode=cv2.BORDER_REPLICATE),
            cv2.warpPerspective(self.probability, matrix, size, borderValue=1),
        )


class CameraTracker:
    """Finds the corners of a key frame's background in other frames (Lucas and Kanade, 1981)."""

    def __init__(self, keyframe: MaskedImage) -> None:
        self._gray = cv2.cvtColor(keyframe.image, cv2.COLOR_RGB2GRAY)
        distance = max(self._gray.shape) / 24
        self._corners = cv2.goodFeaturesToTrack(self._gray, _CORNERS, 0.005, distance, mask=keyframe.background())

    def homography(self, image: ImageArray) -> Homography:
        """From the key frame to an *image* of its size. Without enough corners, the camera counts as still."""
        if self._corners is None:
            return np.eye(3)
        gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)
        moved, status, _ = cv2.calcOpticalFlowPyrLK(self._gray, gray, self._corners, None, winSize=(13, 13), maxLevel=4)
        found = status[:, 0] > 0
        if found.sum() < _MIN_CORNERS:
            return np.eye(3)
        matrix, inliers = cv2.findHomography(self._corners[found], moved[found], cv2.RANSAC, 1.0, maxIters=100)
        return np.eye(3) if matrix is None or inliers.sum() < _MIN_CORNERS else matrix


def update_plate(plate: MaskedImage, frame: MaskedImage) -> MaskedImage:
    """Adds the background of a *frame* to a clean *plate* that is aligned with it.

    The map of a plate is 1 where no frame has shown the background.
    """
    keep = (frame.background() == 0) & (plate.probability < CERTAIN)
    image = cv2.copyTo(plate.image, keep.view(np.uint8), frame.image.copy())
    return MaskedImage(image, np.where(keep, np.float32(0), frame.probability))
