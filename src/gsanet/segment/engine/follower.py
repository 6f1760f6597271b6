"""Finds the same objects in frame after frame, with the second network and a memory of earlier frames."""

from collections.abc import Sequence
from typing import Any, NamedTuple, Protocol

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.objects import ClipObject, ObjectManager, ObjectState
from gsanet.segment.motion.evidence_maps import EvidenceMaps
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.crops import on_grid, touches_crop_edge
from gsanet.segment.networks.mask_network import (
    FULL_FRAME,
    INPUT_SIDE,
    MARGIN,
    WIDE_MARGIN,
    EncodedCrop,
    SecondNetwork,
    box_around,
)
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import limited_size

_MAP_SIDES = (640, 1024)
"""Limits of the long side of the maps. Between them, maps have the resolution of the network's input."""


class Follower(Protocol):
    """Gives the maps (K,h,w) of the frames of a clip. :func:`gsanet.segment.engine.loop.follow` calls it."""

    objects: slice = slice(None)
    """The maps without that of the distractors."""
    input_side: int = INPUT_SIDE
    """Of the second network's input (:meth:`SecondNetwork.encode`)."""

    @property
    def propagation(self) -> PropagationNetwork | None:
        """Segments every frame. Without it, the maps of key frames are warped."""
        return None

    def start_shot(self) -> None:
        """Forgets all frames that were not given."""
        return

    def step(self, frame: FrameState, last: Maps) -> Maps:
        """Maps of a key frame. *last* are those of the last one, warped to it; zeros at the start of a shot."""

    def segment_between(self, frame: FrameState, expected: Maps) -> Maps:
        """Maps of another frame, which is not remembered. The *expected* ones follow from the frames around it."""


class CropPrediction(NamedTuple):
    """The K objects of a frame, in a crop."""

    crop: EncodedCrop
    maps: Maps
    ious: NDArray[np.float32]
    """As the network predicts them, (K,). 0 for a hidden object."""
    visibilities: NDArray[np.float32]


class ObjectFollower(Follower):
    """Segments each followed one of the *objects* with its own memory. They share one crop.

    Subclasses say what to expect in a key frame, with prompts and without them.
    """

    def __init__(self, objects: ObjectManager, network: SecondNetwork, input_side: int = INPUT_SIDE) -> None:
        self._network, self.input_side = network, input_side
        self._followed = objects.in_state(ObjectState.FOREGROUND, ObjectState.GIVEN, ObjectState.DISTRACTOR)
        """The object of each map."""
        self.objects = slice(len(objects.in_state(ObjectState.FOREGROUND, ObjectState.GIVEN)))
        self.start_shot()

    @property
    def propagation(self) -> PropagationNetwork | None:
        return self._network.propagation

    def start_shot(self) -> None:
        for item in self._followed:
            item.memory.clear()
        self._last_maps: Sequence[ProbMap] = ()

    @timed("refine")
    def segment_between(self, frame: FrameState, expected: Maps) -> Maps:
        if not (any(item.memory for item in self._followed) or object_mask(expected).any()):
            frame.predicted_iou = 1.0  # the shot has no object yet
            return expected
        return self._finish(frame, self._segment(frame, less_certain(expected), certain=expected))

    def _read_memory(self, item: ClipObject, index: int) -> list[Any]:
        return item.memory.read(index)

    def _evidence(self, frame: FrameState) -> EvidenceMaps | None:
        """None for the objects of a user: their memory alone says what belongs to them."""
        return None

    def _segment_keyframe(self, frame: FrameState, expected: Maps, certain: Maps | None = None) -> Maps:
        return self._finish_keyframe(frame, self._segment(frame, expected, certain))

    def _finish_keyframe(self, frame: FrameState, segmented: CropPrediction) -> Maps:
        """Maps (K,h,w) of a frame, which joins the memory of each object that is certain in it."""
        for item, probability, iou in zip(self._followed, segmented.maps, segmented.ious, strict=True):
            if frame.shows_motion and iou >= SETTINGS.certain:
                item.memory.add(frame.info.index, self._network.remember(segmented.crop, probability))
        maps = self._finish(frame, segmented)
        self._last_maps = tuple(maps)
        return maps

    def _finish(self, frame: FrameState, segmented: CropPrediction) -> Maps:
        """Sets the predicted IoU of a frame, and returns its maps (K,h,w)."""
        crop, maps, ious, visibilities = segmented
        scores = ious * [1 - undecided_share(probability) for probability in maps]
        # An empty mask is right if the object is hidden.
        frame.predicted_iou = float(np.where(ious > 0, scores, 1 - visibilities)[self.objects].min())
        side = max(crop.frame_size) * len(crop.rgb) / (crop.frame_size[0] * (crop.box.bottom - crop.box.top))
        size = limited_size(crop.frame_size, int(np.clip(side, *_MAP_SIDES)))
        return np.stack([crop.paste(probability, size) for probability in maps])

    def _segment(self, frame: FrameState, expected: Maps, certain: Maps | None = None) -> CropPrediction:
        """Segments a crop around the *expected* maps (K,h,w).

        Args:
            certain: maps that are nearly final. The network sees less detail where they are certain.
        """
        frame_size = (frame.image.shape[0], frame.image.shape[1])
        lost = [float(object_mask(probability).mean()) < SETTINGS.lost for probability in expected]
        # A part may be missing since the last frame.
        known = [*expected[self.objects], *(self._last_maps[self.objects] if certain is None else ())]
        is_search = any(lost[self.objects])
        for margin in (MARGIN if self._last_maps else WIDE_MARGIN, WIDE_MARGIN):
            box = FULL_FRAME if is_search else on_grid(box_around(known, (), frame_size, margin))
            crop = self._network.encode(frame.image, box, self.input_side, None if is_search else certain)
            if not is_search:  # only the memory can bring an object back
                crop = crop._replace(evidence=self._evidence(frame))
            in_crop = []
            for number, (probability, is_lost) in enumerate(zip(expected, lost, strict=True)):
                memory = self._read_memory(self._followed[number], frame.info.index)
                # A lost object may be anywhere, but hardly in the place of another one.
                mask = crop.take(np.minimum(0.5, 1 - other_maps(expected, number)) if is_lost else probability)
                in_crop.append(self._network.predict(crop, mask, memory=memory))
            if not any(touches_crop_edge(own.probability, crop.box) for own in in_crop[self.objects]):
                break
            if margin == WIDE_MARGIN:  # the second crop has the same margin, but around a larger object
                known += [crop.paste(own.probability, expected.shape[1:3]) for own in in_crop[self.objects]]
        probabilities, ious, visibilities = (np.array(values, np.float32) for values in zip(*in_crop, strict=True))
        maps = separate_objects(probabilities)
        for number, is_lost in enumerate(lost):
            if visibilities[number] < _min_visibility(self._followed[number], is_lost):
                maps[number] = ious[number] = 0
        return CropPrediction(crop, maps, ious, visibilities)


def _min_visibility(item: ClipObject, is_lost: bool) -> float:
    """Predicted visibility below which an object is hidden. A new object is always visible."""
    if is_lost:
        return SETTINGS.returned
    return SETTINGS.visible if item.memory else 0


def undecided_share(probability: ProbMap) -> float:
    """The share of an object in wide parts of its map (h,w) that are neither in nor out.

    Such a part melts when the clip is played. The network's own score hardly shows it.
    """
    mask = object_mask(probability)
    width = max(3, round(SETTINGS.undecided_width * np.sqrt(mask.sum())))
    undecided = (np.minimum(probability, 1 - probability) > SETTINGS.undecided).view(np.uint8)
    parts = cv2.morphologyEx(undecided, cv2.MORPH_OPEN, np.ones((width, width), np.uint8)) > 0
    return float(parts.sum() / max(1, (mask | parts).sum()))


def other_maps(maps: Maps, number: int) -> ProbMap:
    """Maximum of the *maps* (K,h,w) without one of them, (h,w)."""
    return np.delete(maps, number, 0).max(0, initial=0)


def separate_objects(maps: Maps) -> Maps:
    """Normalizes the maps (K,h,w) of several objects, so that each pixel belongs to one of them or to none.

    This is the soft aggregation of STM (Oh et al., ICCV 2019).
    """
    if len(maps) == 1:
        return maps
    clipped = maps.clip(1e-6, 1 - 1e-6)
    odds = clipped / (1 - clipped)
    return odds / (1 + odds.sum(0))
