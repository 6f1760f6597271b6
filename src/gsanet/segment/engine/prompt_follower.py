"""Follows the objects that a user has shown."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.follower import CropPrediction, Hint, Hints, ObjectFollower
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.networks.tracker import FULL_FRAME, INPUT_SIDE, MARGIN, Tracker, box_around
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import iou_at_least, object_mask, overlapping_components, wide_parts
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import resize


class KnownFrame(NamedTuple):
    """Frame whose masks the user has given."""

    image: ImageArray
    maps: Maps
    """(K,H,W), 0 and 1"""
    distractors: ProbMap | None = None
    """Other things in the frame, such as a second person, (H,W)."""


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
        for image, maps, distractors in given:
            self._remember_given(image, [*maps])
            if distractors is not None:
                self._remember_given(image, [*maps, distractors])
        self._has_started = False

    def _remember_given(self, image: ImageArray, maps: Sequence[ProbMap]) -> None:
        crop = self._network.encode(image, box_around(maps, (), (image.shape[0], image.shape[1]), MARGIN))
        for item, probability in zip(self._objects, maps, strict=False):
            item.memory.given.append(self._network.remember(crop, crop.take(probability)))

    def start_shot(self, frame: FrameState) -> ObjectMaps:
        if not self._has_started:
            self._has_started, frame.predicted_iou = True, 1.0
            return {item.id: item.probability for item in self._given}
        for item in self._objects:
            item.memory.clear()
            item.probability = np.zeros_like(item.probability)
        return self.step(frame)

    @timed("refine")
    def step(self, frame: FrameState) -> ObjectMaps:
        last = {item: frame.from_keyframe(item.probability) for item in self._objects}
        hints = {item: Hint(probability) for item, probability in last.items()}
        if frame.saliency is not None:
            for item, probability in last.items():
                others = np.any([object_mask(own) for other, own in last.items() if other is not item], axis=0)
                hints[item] = Hint(_expect(probability, resize(frame.saliency, probability.shape[:2]) * ~others))
        return self._by_id(self._finish_keyframe(frame, self._segment_or_search(frame, hints)))

    def _segment_or_search(self, frame: FrameState, hints: Hints) -> CropPrediction:
        """Segments a crop. If an object is unsure, the crop may have missed it, so the full frame is tried, too."""
        segmented = self._segment(frame, hints)
        is_sure = {item: found.iou >= SETTINGS.certain for item, found in segmented.objects.items()}
        if segmented.crop.box == FULL_FRAME or all(is_sure[item] for item in self._given):
            return segmented
        searched = self._segment(frame, {item: Hint(hint.mask * is_sure[item]) for item, hint in hints.items()})
        return max(segmented, searched, key=lambda own: sum(own.objects[item].iou for item in self._given))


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
