"""The inputs of the propagation network: other frames, aligned with this one. Training uses the same code."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.flow.color_wheel import Flow
from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import warp
from gsanet.segment.propagation.background import CameraTracker, MaskedImage
from gsanet.segment.propagation.memory import KeyframeMemory, centroid, color_odds
from gsanet.utils.types import ImageArray, Maps, Place

CHANNELS = 15
"""Of :attr:`Inputs.planes`."""

KEY_MASK, PLATE_MASK = 3, 11
"""The channels with the key frame's map, warped along the flow, and with that of the plate."""

crop_flow = DISFlow("link")
"""Flow between the crops of two frames."""

_ROOT = (255 * np.sqrt(np.arange(256) / 128)).clip(0, 255).astype(np.uint8)
"""Spreads small differences, which tell noise from change."""


class Inputs(NamedTuple):
    """Of a crop of one frame."""

    planes: ImageArray
    """RGB, the aligned maps, and how the aligned images differ from the frame, (CHANNELS,h,w)."""
    flow: Flow
    """To the last frame, (h,w,2)."""
    positions: Maps
    """x and y at which the remembered cells are expected, in pixels of the crop, (2,2,CELLS,2)."""


class Context:
    """What all frames of an interval share. All images have one size.

    Args:
        keyframe: at the end of the interval. Online, it is the one at its start.
        plate: the background of earlier frames (:func:`gsanet.segment.propagation.background.update_plate`).
        memories: of an earlier key frame, and of this one.
    """

    def __init__(self, keyframe: MaskedImage, plate: MaskedImage, memories: Sequence[KeyframeMemory]) -> None:
        self.keyframe, self.memories = keyframe, memories
        self._camera = CameraTracker(keyframe)
        height, width = keyframe.probability.shape
        self.plate = plate.align(np.linalg.pinv(self._camera.homography(plate.image)), np.s_[0:height, 0:width])
        """Aligned with the key frame."""

    def inputs(self, image: ImageArray, last: MaskedImage, place: Place, to_last: Flow | None = None) -> Inputs:
        """The inputs for a *place* in the *image* (H,W,3) that follows the *last* frame.

        Args:
            to_last: the :func:`crop_flow` to that frame, if it is known.
        """
        crop, key_crop, last_crop = (
            np.ascontiguousarray(own[place]) for own in (image, self.keyframe.image, last.image)
        )
        to_key = crop_flow(crop, key_crop)
        to_last = crop_flow(crop, last_crop) if to_last is None else to_last
        homography = self._camera.homography(image)
        planes = [
            *cv2.split(crop),
            cv2.convertScaleAbs(warp(self.keyframe.probability[place], to_key), alpha=255),
            *_flow_planes(crop, key_crop, to_key),
            *_flow_planes(crop, last_crop, to_last),
            *_background_planes(crop, self.keyframe.align(homography, place)),
            *_background_planes(crop, self.plate.align(homography, place)),
            color_odds(crop, self.memories),
        ]
        offsets = np.stack([memory.positions for memory in self.memories]) * last.probability.shape[::-1]
        positions = offsets + centroid(last.probability) - (place[1].start, place[0].start)
        return Inputs(np.stack(planes), to_last, positions.astype(np.float32))


def _flow_planes(image: ImageArray, other: ImageArray, flow: Flow) -> list[ImageArray]:
    """The error of the *flow* from an image to an *other* one, and its length."""
    red, green, blue = cv2.split(cv2.absdiff(image, warp(other, flow)))
    length = cv2.convertScaleAbs(cv2.magnitude(*cv2.split(flow)), alpha=4)
    return [cv2.LUT(plane, _ROOT) for plane in (cv2.max(cv2.max(red, green), blue), length)]


def _background_planes(image: ImageArray, other: MaskedImage) -> list[ImageArray]:
    """The map of an *other* frame, and its differences in luma and chroma. A shadow hardly changes the chroma."""
    luma, *chroma = cv2.split(cv2.absdiff(*(cv2.cvtColor(own, cv2.COLOR_RGB2YCrCb) for own in (image, other.image))))
    return [cv2.convertScaleAbs(other.probability, alpha=255), cv2.LUT(luma, _ROOT), cv2.LUT(cv2.add(*chroma), _ROOT)]
