"""The inputs of the propagation network: other frames, aligned with this one. Training uses the same code."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.flow.color_wheel import Flow
from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import warp
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.propagation.background import MaskedImage, align_plate
from gsanet.segment.propagation.memory import KeyframeMemory, centroid, color_odds, look_up
from gsanet.utils.types import ImageArray, Maps, Place

CHANNELS = 15
"""Of :attr:`Inputs.planes`."""

KEY_MASK, PLATE_MASK = 3, 11
"""The channels with the key frame's map, warped along the flow, and with that of the plate."""

LAST_ERROR = 6
"""The channel with the difference to the last frame, warped along the flow."""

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


class Alignment(NamedTuple):
    """Another frame, aligned with the crop of this one."""

    flow: Flow
    """To the other frame, (h,w,2)."""
    image: ImageArray
    """That frame, warped along the flow, (h,w,3)."""

    @classmethod
    def of(cls, crop: ImageArray, other: ImageArray) -> Alignment:
        """Of the same place in an *other* frame."""
        flow = crop_flow(crop, other)
        return cls(flow, warp(other, flow))


class Context:
    """What all frames of an interval share. All images have one size.

    Args:
        keyframe: at the end of the interval. Online, it is the one at its start.
        camera: of that frame.
        plate: the background of earlier frames (:func:`gsanet.segment.propagation.background.update_plate`).
        memories: of an earlier key frame, and of this one.
    """

    def __init__(
        self, keyframe: MaskedImage, camera: CameraTracker, plate: MaskedImage, memories: Sequence[KeyframeMemory]
    ) -> None:
        self.keyframe, self._camera = keyframe, camera
        self.plate = align_plate(plate, camera)
        """Aligned with the key frame."""
        self.memory = np.stack([memory.features for memory in memories])
        self._offsets = np.stack([memory.positions for memory in memories]) * keyframe.probability.shape[::-1]
        self._color_odds = color_odds(memories)

    def inputs(self, image: ImageArray, last: MaskedImage, place: Place, to_last: Alignment | None = None) -> Inputs:
        """The inputs for a *place* in the *image* (H,W,3) that follows the *last* frame.

        Args:
            to_last: the alignment of that frame, if it is known.
        """
        crop = np.ascontiguousarray(image[place])
        to_last = to_last or Alignment.of(crop, last.image[place])
        if image is self.keyframe.image:
            to_key = Alignment(np.zeros_like(to_last.flow), crop)
        else:
            to_key = Alignment.of(crop, self.keyframe.image[place])
        homography = self._camera.homography(image)
        colors = cv2.cvtColor(crop, cv2.COLOR_RGB2YCrCb)
        planes = [
            *cv2.split(crop),
            cv2.convertScaleAbs(warp(self.keyframe.probability[place], to_key.flow), alpha=255),
            *_flow_planes(crop, to_key),
            *_flow_planes(crop, to_last),
            *_background_planes(colors, self.keyframe.align(homography, place)),
            *_background_planes(colors, self.plate.align(homography, place)),
            look_up(self._color_odds, crop),
        ]
        positions = self._offsets + centroid(last.probability) - (place[1].start, place[0].start)
        return Inputs(np.stack(planes), to_last.flow, positions.astype(np.float32))


def _flow_planes(image: ImageArray, other: Alignment) -> list[ImageArray]:
    """The error of the flow from an image to an *other* one, and its length."""
    red, green, blue = cv2.split(cv2.absdiff(image, other.image))
    length = cv2.convertScaleAbs(cv2.magnitude(*cv2.split(other.flow)), alpha=4)
    return [cv2.LUT(plane, _ROOT) for plane in (cv2.max(cv2.max(red, green), blue), length)]


def _background_planes(colors: ImageArray, other: MaskedImage) -> list[ImageArray]:
    """The map of an *other* frame, and its differences to *colors* in YCrCb. A shadow hardly changes the chroma."""
    luma, *chroma = cv2.split(cv2.absdiff(colors, cv2.cvtColor(other.image, cv2.COLOR_RGB2YCrCb)))
    return [cv2.convertScaleAbs(other.probability, alpha=255), cv2.LUT(luma, _ROOT), cv2.LUT(cv2.add(*chroma), _ROOT)]
