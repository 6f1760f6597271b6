"""Follows the objects that a user has shown."""

from collections.abc import Container, Iterable, Sequence
from typing import NamedTuple, Protocol

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.cleaning import join_objects
from gsanet.segment.engine.follower import CropPrediction, Hint, Hints, ObjectFollower, Predictions
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.label_images import label_pixels
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.tracker import (
    FULL_FRAME,
    INPUT_SIDE,
    MARGIN,
    EncodedCrop,
    FrameFeatures,
    Tracker,
    box_around,
)
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import dilated, iou_at_least, object_mask, overlapping_components, wide_parts
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


class KnownFrame(NamedTuple):
    """Frame whose masks the user has given."""

    image: ImageArray
    maps: Maps
    """(K,H,W), 0 and 1"""
    distractors: ProbMap | None = None
    """Other things in the frame, such as a second person, (H,W)."""
    features: FrameFeatures | None = None
    """Of its image, if several runs share them."""


class _View(NamedTuple):
    """A frame with the mask of one object."""

    image: ImageArray
    mask: Mask


class Prompts(Protocol):
    """The masks and clicks of a user, as the pipeline reads them. Frames are named by their index."""

    @property
    def frames(self) -> Container[int]:
        """The frames with a prompt."""

    @property
    def ids(self) -> Sequence[int]:
        """Of the objects in all masks."""

    def section(self, index: int) -> tuple[bool, int]:
        """Whether a frame gets the user's objects instead of the subjects, and a number that each prompt raises."""

    def has_clicks(self, index: int) -> bool:
        """Whether the prompt of a frame corrects the followed objects. Otherwise, it replaces them."""

    def is_followed(self, index: int) -> bool:
        """Whether the next frame needs the tracker. One with a mask does not."""

    def apply(self, frame: FrameState, followed: ObjectMaps) -> ObjectMaps:
        """The exact maps (H,W) of the next *frame* with a prompt. Clicks correct its *followed* maps."""

    def memory(self, frame: Keyframe) -> list[KnownFrame]:
        """The frames that show the objects after :meth:`apply`. The first one is that *frame*."""


class PromptFollower(ObjectFollower):
    """Follows the objects with these *ids*.

    Args:
        given: frames with a map for each of them. The first one is the first frame to follow, and its maps hold
            exactly. If they have distractors, these become one more object.
    """

    def __init__(
        self, ids: Sequence[int], network: Tracker, given: Sequence[KnownFrame], input_side: int = INPUT_SIDE
    ) -> None:
        super().__init__(ObjectManager(), network, input_side)
        first = given[0]
        self._given = [
            self._objects.add(ClipObject(Role.GIVEN, id, probability=probability))
            for id, probability in zip(ids, first.maps, strict=True)
        ]
        if any(frame.distractors is not None for frame in given):
            probability = np.zeros_like(first.maps[0]) if first.distractors is None else first.distractors
            self._objects.add(ClipObject(Role.DISTRACTOR, probability=probability))
        self._touching = _touching(self._given)
        self._union = ClipObject(Role.GIVEN)
        """The objects that touch in the first frame, as one. The tracker loses what it cannot assign to either."""
        for known in given:
            self._remember_given(known, [*known.maps])
            if known.distractors is not None:
                self._remember_given(known, [*known.maps, known.distractors])
        self._has_started = False
        self._views = {
            item: [_View(known.image, object_mask(known.maps[number])) for known in given if known.maps[number].any()]
            for number, item in enumerate(self._given)
        }
        self._last_views: dict[ClipObject, _View] = {}
        self._missing: dict[ClipObject, list[Appearance]] = {}
        """The objects that this shot has not shown yet, with their appearances in other shots."""

    def _remember_given(self, known: KnownFrame, maps: Sequence[ProbMap]) -> None:
        features = known.features or FrameFeatures(self._network, known.image)
        crop = features.crop(box_around(maps, (), features.size, MARGIN))
        by_object = dict(zip(self._objects, maps, strict=False))
        if self._touching:
            by_object[self._union] = join_objects([by_object[item] for item in self._touching])
        for item, probability in by_object.items():
            remember = self._network.remember_given if item.role is Role.GIVEN else self._network.remember
            item.memory.given.append(remember(crop, crop.take(probability)))

    def start_shot(self, frame: Keyframe) -> ObjectMaps:
        if not self._has_started:
            self._has_started, frame.predicted_iou = True, 1.0
            if frame.shot:
                self._set_missing(item for item in self._given if not item.probability.any())
            return {item.id: item.probability for item in self._given}
        for item in self._objects:
            item.memory.clear()
            item.probability = np.zeros_like(item.probability)
        self._set_missing(self._views.keys() - self._missing.keys())
        return self.step(frame)

    def _set_missing(self, items: Iterable[ClipObject]) -> None:
        for item in items:
            views = filter(None, [*self._views[item], self._last_views.get(item)])
            self._missing[item] = [Appearance.of(*view, self._network) for view in views]

    def step_from(self, frame: FrameState, before: ObjectMaps) -> ObjectMaps:
        """Like :meth:`step`, for any frame whose previous frame has the maps *before*."""
        if frame.link is None:
            return self.start_shot(frame.as_keyframe())
        for item in self._given:
            item.probability = resize(before[item.id], item.probability.shape[:2])
        return self.step(frame.as_keyframe(to_keyframe=frame.link.backward))

    @timed("refine")
    def step(self, frame: Keyframe) -> ObjectMaps:
        frame.from_user = True  # the propagator reads this
        last = {item: frame.from_keyframe(item.probability) for item in self._objects}
        hints = {item: Hint(probability) for item, probability in last.items()}
        if frame.saliency is not None:
            for item, probability in last.items():
                others = np.any([object_mask(warped) for other, warped in last.items() if other is not item], axis=0)
                # Rule "mixed saliency"
                hints[item] = Hint(_expect(probability, resize(frame.saliency, probability.shape[:2]) * ~others))
        maps = self._finish_keyframe(frame, self._segment_or_search(frame, hints))
        for item in self._given:
            if (mask := object_mask(maps[item])).any():
                self._last_views[item] = _View(frame.image, mask)
                self._missing.pop(item, None)
        return self._by_id(maps)

    def _predict(self, frame: FrameState, crop: EncodedCrop, hints: Hints) -> Predictions:
        """After a cut, the memory also matches a stranger of the same kind. So the appearance must match, too."""
        objects = super()._predict(frame, crop, hints)
        for item in objects.keys() & self._missing.keys():
            if (mask := object_mask(crop.paste(objects[item].probability, crop.frame_size))).any():
                view = Appearance.of(frame.image, mask, self._network)
                # Rule "stranger"
                if all(view.similarity(known) < SETTINGS.same_appearance for known in self._missing[item]):
                    objects[item] = objects[item].hidden()._replace(visibility=0)
        return objects | self._share_union(frame, crop, hints, objects)  # rule "touching objects"

    def _share_union(self, frame: FrameState, crop: EncodedCrop, hints: Hints, objects: Predictions) -> Predictions:
        """Segments the touching *objects* as one mask, and adds each of its pixels to the nearest of them."""
        if not (self._touching and all(item in objects and objects[item].iou for item in self._touching)):
            return {}
        hint = Hint(np.max([hints[item].mask for item in self._touching], axis=0))
        union = super()._predict(frame, crop, {self._union: hint})[self._union].probability
        ids = label_pixels(union > 0, {item.id: objects[item].probability for item in self._touching})
        return {
            item: objects[item]._replace(probability=np.maximum(objects[item].probability, union * (ids == item.id)))
            for item in self._touching
        }

    def _segment_or_search(self, frame: FrameState, hints: Hints) -> CropPrediction:
        """Segments a crop. If an object is unsure, the crop may have missed it, so the full frame is tried, too."""
        segmented = self._segment(frame, hints)
        is_sure = {item: found.iou >= SETTINGS.certain for item, found in segmented.objects.items()}
        if segmented.crop.box == FULL_FRAME or all(is_sure[item] for item in self._given):
            return segmented
        searched = self._segment(frame, {item: Hint(hint.mask * is_sure[item]) for item, hint in hints.items()})
        # Rule "full-frame search"
        return max(segmented, searched, key=lambda attempt: sum(attempt.objects[item].iou for item in self._given))


def _touching(items: Sequence[ClipObject]) -> list[ClipObject]:
    """The objects whose masks touch that of another one."""
    masks = {item: object_mask(item.probability) for item in items}
    together = np.any([*masks.values()], axis=0)
    return [item for item, mask in masks.items() if together[dilated(mask, 1) & ~mask].any()]


def _expect(last: ProbMap, found: ProbMap) -> ProbMap:
    """What to expect of a user's object, from its *last* map and from what was *found* without the user, both (h,w)."""
    before, mask = object_mask(last), object_mask(found)
    if not before.any():
        return last
    if not iou_at_least(mask, before, SETTINGS.same_object):
        return less_certain(last)
    is_neighbor = mask & ~overlapping_components(mask, before)
    is_added = wide_parts(before & ~mask, SETTINGS.part_width)
    return less_certain(np.float32(0.5) * (np.where(is_neighbor | is_added, last, found) + last))
