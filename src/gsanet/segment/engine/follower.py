"""Finds the same objects in frame after frame, with the tracker and a memory of earlier frames."""

from collections.abc import Callable, Mapping, Sequence
from functools import reduce
from typing import NamedTuple, Protocol

import cv2
import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps
from gsanet.segment.networks.crops import on_grid, touches_crop_edge
from gsanet.segment.networks.tracker import (
    INPUT_SIDE,
    MARGIN,
    WIDE_MARGIN,
    EncodedCrop,
    FrameFeatures,
    ScoredMap,
    Tracker,
    added_parts,
    box_around,
)
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, object_mask, uncertain_pixels
from gsanet.utils.threads import checkpoint
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size

_MAP_SIDES = (640, 1024)
"""Limits of the long side of the maps. Between them, maps have the resolution of the network's input."""


class Follower(Protocol):
    """Gives the maps of the frames of a clip. :class:`gsanet.segment.engine.shot.Shot` calls it."""

    input_side: int = INPUT_SIDE
    """Of the tracker's input (:meth:`Tracker.encode`)."""

    def start_shot(self, frame: Keyframe) -> ObjectMaps:
        """Maps of the first frame of a shot."""
        return self.step(frame)

    def step(self, frame: Keyframe) -> ObjectMaps:
        """Maps of the next key frame, which has the flow to the last one."""

    def segment_between(self, frame: FrameState, expected: ObjectMaps) -> ObjectMaps:
        """Maps of another frame, which is not remembered. The *expected* ones follow from the frames around it."""


class Hint(NamedTuple):
    """What the tracker is told about one object in one frame, beside its memory."""

    mask: ProbMap
    """Soft mask (h,w) of the full frame."""
    detected: ProbMap | None = None
    """As :attr:`EncodedCrop.detected`. With it, the object includes what it holds or wears."""
    reach: Mask | None = None
    """The pixels (h,w) that the object may have. None: all."""

    @classmethod
    def from_map(cls, item: ClipObject, expected: ProbMap) -> Hint:
        """For an object whose *expected* map (h,w) is nearly right."""
        return cls(less_certain(expected), np.zeros_like(expected) if item.is_subject else None)

    @property
    def is_lost(self) -> bool:
        """Whether nothing shows where the object is."""
        return bool(object_mask(self.mask).mean() < SETTINGS.lost)


type Hints = Mapping[ClipObject, Hint]

type MapsByObject = dict[ClipObject, ProbMap]
"""A map (h,w) for each object."""

type Predictions = dict[ClipObject, ScoredMap]
"""Maps of a crop, which may overlap. A hidden object has an empty one."""


class CropPrediction(NamedTuple):
    """The objects of a frame in their shared crop."""

    crop: EncodedCrop
    objects: Predictions


class ObjectFollower(Follower):
    """Segments each of the *objects* with its own memory. They share one crop, and one pass of the encoder.

    Subclasses give the hints for a key frame, with prompts and without them.

    Args:
        gsanet_chooses: whether GSA-Net's map says what the object is. The tracker then only corrects its outline.
    """

    def __init__(
        self, objects: ObjectManager, network: Tracker, input_side: int = INPUT_SIDE, *, gsanet_chooses: bool = False
    ) -> None:
        self._objects, self._network, self.input_side = objects, network, input_side
        self._gsanet_chooses = gsanet_chooses

    @timed("refine")
    def segment_between(self, frame: FrameState, expected: ObjectMaps) -> ObjectMaps:
        hints = {}
        for item in self._objects:
            if (probability := expected.get(self._result_id(item))) is not None:
                hints[item] = Hint.from_map(item, probability)
        if not hints:
            frame.predicted_iou = 1.0  # the shot has no object yet
            return expected
        segmented = self._segment(frame, hints, certain=np.stack([*expected.values()]))
        return self._by_id(self._finish(frame, segmented))

    def _result_id(self, item: ClipObject) -> int:
        """The ID of an object in the results. 0 if they leave it out."""
        return item.id

    def _segment(self, frame: FrameState, hints: Hints, certain: Maps | None = None) -> CropPrediction:
        """Segments a crop around the *hints*, or the full frame if an object is lost.

        Args:
            certain: as for :meth:`_segment_around`.
        """
        wanted = [item for item in hints if item.role is not Role.DISTRACTOR]
        known = [hints[item].mask for item in wanted]
        if certain is None:  # a part may be missing since the last frame
            known += [item.probability for item in wanted]
        if any(hints[item].is_lost for item in wanted):
            known = []
        is_wide = frame.link is None
        return self._segment_around(
            frame, known, lambda crop: self._predict(frame, crop, hints), certain, is_wide=is_wide
        )

    def _segment_around(
        self,
        frame: FrameState,
        known: Sequence[ProbMap],
        predict: Callable[[EncodedCrop], Predictions],
        certain: Maps | None,
        *,
        is_wide: bool,
    ) -> CropPrediction:
        """Calls *predict* for a crop, and again for a wider one if an object continues outside it.

        Args:
            known: maps (h,w) that the crop covers. If they are empty, it is the full frame.
            certain: maps (K,h,w) that are nearly final. The network sees less detail where they are certain.
            is_wide: whether the first crop leaves room for missing parts.
        """
        features = FrameFeatures.of(frame, self._network)
        if not any(object_mask(probability).any() for probability in known):
            certain = None
        for margin in (WIDE_MARGIN if is_wide else MARGIN, WIDE_MARGIN):
            checkpoint()
            box = on_grid(box_around(known, (), features.size, margin))
            crop = features.crop(box, self.input_side, certain)
            objects = predict(crop)
            maps = [found.probability for item, found in objects.items() if item.role is not Role.DISTRACTOR]
            if not any(touches_crop_edge(probability, crop.box) for probability in maps):
                break
            if margin == WIDE_MARGIN:  # the second crop has the same margin, but around a larger object
                known = [*known, *(crop.paste(probability, known[0].shape[:2]) for probability in maps)]
        return CropPrediction(crop, objects)

    def _predict(self, frame: FrameState, crop: EncodedCrop, hints: Hints) -> Predictions:
        """Segments each object with a hint in the *crop* of a frame."""
        objects = {}
        for item, hint in hints.items():
            checkpoint()
            memory = item.memory.read(frame.info.index)
            if hint.is_lost:  # it may be anywhere, but hardly in the place of another one
                others = (1 - crop.take(rival.mask) for other, rival in hints.items() if other is not item)
                mask = reduce(np.minimum, others, np.full(crop.rgb.shape[:2], 0.5, np.float32))
                found = self._network.predict(crop, mask, memory=memory)
            else:
                found = self._network.predict(crop._replace(detected=hint.detected), crop.take(hint.mask), (), memory)
            if self._gsanet_chooses:
                saliency = frame.saliency if isinstance(frame, Keyframe) else None
                shown = crop.take(hint.mask if saliency is None else saliency)
                # Rule "added parts"
                found = found._replace(probability=found.probability * ~added_parts(found.probability, shown))
            if hint.reach is not None:
                found = found._replace(probability=found.probability * crop.take(hint.reach.astype(np.float32)))
            is_new = not (item.memory or hint.is_lost)  # without a memory, the tracker cannot predict the visibility
            objects[item] = found if is_new or found.visibility > THRESHOLD else found.hidden()
        return objects

    def _finish(self, frame: FrameState, segmented: CropPrediction) -> MapsByObject:
        """Sets the predicted IoU of a frame, and returns the map (h,w) of each object."""
        crop, objects = segmented
        side = max(crop.frame_size) * len(crop.rgb) / (crop.frame_size[0] * (crop.box.bottom - crop.box.top))
        size = limited_size(crop.frame_size, int(np.clip(side, *_MAP_SIDES)))
        maps = compete({item: found.probability for item, found in objects.items()})
        frame.predicted_iou = _predicted_iou({item: objects[item]._replace(probability=maps[item]) for item in maps})
        return {item: crop.paste(probability, size) for item, probability in maps.items()}

    def _finish_keyframe(self, frame: Keyframe, segmented: CropPrediction) -> MapsByObject:
        """Like :meth:`_finish`. The frame joins the memory of each object that is visible in it."""
        crop, maps = segmented.crop, self._finish(frame, segmented)
        for item, probability in maps.items():
            item.probability = probability
            if frame.shows_motion and segmented.objects[item].iou:
                item.memory.add(frame.info.index, self._network.remember(crop, crop.take(probability)))
        return maps

    def _by_id(self, maps: MapsByObject) -> ObjectMaps:
        """The *maps* of the objects as those of the results."""
        by_id: ObjectMaps = {}
        for item, probability in maps.items():
            if id := self._result_id(item):
                by_id[id] = add_maps(by_id[id], probability) if id in by_id else probability
        return by_id


def _predicted_iou(objects: Predictions) -> float:
    """That of the least sure object of a user. That of subjects is their mean, weighted by area."""
    scores, areas = {}, {}
    for item, (probability, iou, visibility) in objects.items():
        if item.role is Role.GIVEN or item.is_subject:
            # An empty mask is right if the object is hidden.
            scores[item] = iou * (1 - undecided_share(probability)) if iou else 1 - visibility
            areas[item] = 1 + float(probability.sum())
    if any(item.is_subject for item in scores):
        return float(np.average([*scores.values()], weights=[*areas.values()]))
    return min(scores.values(), default=1.0)


def undecided_share(probability: ProbMap) -> float:
    """The share of an object in wide parts of its map (h,w) that are neither in nor out.

    Such a part melts when the clip is played. The network's own score hardly shows it.
    """
    mask = object_mask(probability)
    width = max(3, round(SETTINGS.undecided_width * np.sqrt(mask.sum())))
    undecided = uncertain_pixels(probability).view(np.uint8)
    parts = cv2.morphologyEx(undecided, cv2.MORPH_OPEN, np.ones((width, width), np.uint8)) > 0
    return float(parts.sum() / max(1, (mask | parts).sum()))


def add_maps(first: ProbMap, second: ProbMap) -> ProbMap:
    """The map (h,w) of two objects together, which have competed for their pixels."""
    return np.minimum(first + second, 1)


def compete(maps: MapsByObject) -> MapsByObject:
    """The *maps* (h,w) after :func:`separate_objects`."""
    return dict(zip(maps, separate_objects(np.stack([*maps.values()])), strict=True)) if maps else {}


def separate_objects(maps: Maps) -> Maps:
    """Normalizes the maps (K,h,w) of several objects, so that each pixel belongs to one of them or to none.

    This is the soft aggregation of STM (Oh et al., ICCV 2019).
    """
    if len(maps) == 1:
        return maps
    clipped = maps.clip(1e-6, 1 - 1e-6)
    odds = clipped / (1 - clipped)
    return odds / (1 + odds.sum(0))
