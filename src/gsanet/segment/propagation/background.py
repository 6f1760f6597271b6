"""The background that earlier frames have shown behind an object."""

from typing import NamedTuple

import cv2
import numpy as np

from gsanet.segment.motion.camera import CameraTracker, Homography, background_of
from gsanet.utils.masks import CERTAIN
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.resize import resize


class MaskedImage(NamedTuple):
    """A frame with the map of an object."""

    image: ImageArray
    """(H,W,3)"""
    probability: ProbMap
    """(H,W)"""

    def resized(self, size: tuple[int, int]) -> MaskedImage:
        """Image and map with *size* (h,w)."""
        return MaskedImage(resize(self.image, size), resize(self.probability, size))

    def align(self, homography: Homography, place: Place) -> MaskedImage:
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


def align_plate(plate: MaskedImage, camera: CameraTracker) -> MaskedImage:
    """A clean *plate* as the *camera* of a key frame shows it."""
    height, width = plate.probability.shape
    return plate.align(np.linalg.pinv(camera.homography(plate.image)), np.s_[0:height, 0:width])


def update_plate(plate: MaskedImage, frame: MaskedImage) -> MaskedImage:
    """Adds the background of a *frame* to a clean *plate* that is aligned with it.

    The map of a plate is 1 where no frame has shown the background.
    """
    keep = (background_of(frame.probability) == 0) & (plate.probability < CERTAIN)
    image = cv2.copyTo(plate.image, keep.view(np.uint8), frame.image.copy())
    return MaskedImage(image, np.where(keep, np.float32(0), frame.probability))


def match_exposure(image: ImageArray, reference: ImageArray) -> ImageArray:
    """An *image* (h,w,3) with the exposure and white balance of a *reference* that shows mostly the same."""
    gains = np.median((reference[::4, ::4] + 1.0) / (image[::4, ::4] + 1.0), axis=(0, 1))
    return np.asarray(cv2.transform(image, np.diag(gains)))
