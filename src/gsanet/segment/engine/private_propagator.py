"""Keeps the room out of the masks of a private session (docs/engine.md).

The propagation network drags some background along with a fast movement. A room hardly changes, so its earlier images
show which pixels these are.
"""

from collections.abc import Callable

import cv2
import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.backdrop.parts import MaskParts
from gsanet.segment.backdrop.surface import difference, largest_channel
from gsanet.segment.motion.frames import FrameState, Keyframe
from gsanet.segment.propagation.background import MaskedImage, match_exposure
from gsanet.segment.propagation.live_propagator import LateKeyframe, LivePropagator
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, iou_at_least, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize


class Room:
    """The background of the key frames of a shot. It is not aligned, so it hides less if the camera moves."""

    def __init__(self, keyframe: MaskedImage) -> None:
        self._image = keyframe.image
        self._is_known = np.zeros(keyframe.image.shape[:2], np.bool_)
        self.add(keyframe)

    def add(self, keyframe: MaskedImage) -> None:
        """Adds the background of a *keyframe*, whose map may have any size.

        A subject that has rested before it was chosen is a part of the room so far. That part is forgotten.
        """
        mask = object_mask(resize(keyframe.probability, keyframe.image.shape[:2]))
        subjects, room = MaskParts(mask), match_exposure(self._image, keyframe.image)
        is_same = self._is_known & (_similarity(keyframe.image, room) > THRESHOLD)
        self._is_known &= ~subjects.mask(subjects.share(is_same) > SETTINGS.room_in_subject)
        self._is_known |= ~mask
        self._image = np.where(mask[..., None], room, keyframe.image)

    def hide(self, image: ImageArray, probability: ProbMap) -> ProbMap:
        """Lowers the map (h',w') of an *image* (h,w,3), except where this differs from the known room."""
        room = match_exposure(self._image, image)
        light = (largest_channel(room) / np.float32(SETTINGS.dark_room)).clip(0, 1) ** 2
        weight = np.maximum(SETTINGS.same_room * light, SETTINGS.unknown_room)
        penalty = np.where(self._is_known, weight * _similarity(image, room), np.float32(SETTINGS.unknown_room))
        lowered = probability * cv2.exp(-resize(np.asarray(penalty, np.float32), probability.shape[:2]))
        return np.asarray(lowered / (lowered + (1 - probability).clip(0)), np.float32)


def _similarity(image: ImageArray, room: ImageArray) -> ProbMap:
    """How much each pixel (h,w) equals the *room* up to noise, from 0 to 1."""
    return (1.5 - cv2.blur(difference(image, room), (3, 3)) / np.float32(SETTINGS.room_noise)).clip(0, 1)


class PrivatePropagator(LivePropagator):
    """Takes a doubtful pixel for background. After a movement, it asks for a key frame."""

    _room: Room | None = None
    _shown: MaskedImage
    """The last key frame, with the map that it has got from the propagation."""
    _time = _keyframe_time = 0.0

    @property
    def doubt(self) -> float:
        """It is 1 if the mask has changed since the last key frame, and that one is no longer recent."""
        if self._room is None or self._time < self._keyframe_time + SETTINGS.camera_distance:
            return super().doubt
        before, now = self._shown.probability, self._last.probability
        is_still = iou_at_least(object_mask(resize(before, now.shape[:2])), object_mask(now), SETTINGS.still_mask)
        return super().doubt if is_still else 1.0

    def step(self, frame: FrameState) -> ProbMap:
        probability, self._time = super().step(frame), frame.info.time
        if frame.link is None:
            self._room = None
        return self._room.hide(self._last.image, probability) if self._room and probability.any() else probability

    def start_keyframe(self) -> Callable[[Keyframe, ProbMap], LateKeyframe]:
        self._shown, self._keyframe_time = self._last, self._time
        return super().start_keyframe()

    def renew(self, keyframe: LateKeyframe, flow: AccumulatedFlow | None) -> None:
        """Also removes from the last map what the key frame has shown to be background."""
        image, shown = self._shown
        if self._room:
            self._room.add(MaskedImage(image, keyframe.probability))
        else:
            self._room = Room(MaskedImage(image, keyframe.probability))
        if flow:
            excess = flow.warp((shown - resize(keyframe.probability, shown.shape[:2])).clip(0))
            last = self._last.probability
            self._last = self._last._replace(probability=last * (1 - resize(excess, last.shape[:2])))
        super().renew(keyframe, flow)
