"""Follows the objects that a user has shown."""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.follower import CropPrediction, ObjectFollower, other_maps
from gsanet.segment.engine.objects import ObjectManager, ObjectState
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.mask_network import FULL_FRAME, INPUT_SIDE, MARGIN, SecondNetwork, box_around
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
    """Follows the given ones of the *objects*.

    Args:
        given: frames with a map for each of them. If they have distractors, these become one more object. It is
            followed only inside the crop around the others.
    """

    def __init__(
        self, objects: ObjectManager, network: SecondNetwork, given: Sequence[KnownFrame], input_side: int = INPUT_SIDE
    ) -> None:
        if any(frame.distractors is not None for frame in given):
            objects.add(ObjectState.DISTRACTOR)
        super().__init__(objects, network, input_side)
        for image, maps, distractors in given:
            self._remember_given(image, [*maps])
            if distractors is not None:
                self._remember_given(image, [*maps, distractors])

    def _remember_given(self, image: ImageArray, maps: Sequence[ProbMap]) -> None:
        crop = self._network.encode(image, box_around(maps, (), (image.shape[0], image.shape[1]), MARGIN))
        for item, probability in zip(self._followed, maps, strict=False):
            item.memory.given.append(self._network.remember(crop, crop.take(probability)))

    @timed("refine")
    def step(self, frame: FrameState, last: Maps) -> Maps:
        expected = last
        if frame.found is not None:
            found = resize(frame.found, (last.shape[1], last.shape[2]))
            expected = np.stack([_expect(own, found * ~object_mask(other_maps(last, k))) for k, own in enumerate(last)])
        return self._finish_keyframe(frame, self._segment_or_search(frame, expected))

    def _segment_or_search(self, frame: FrameState, expected: Maps) -> CropPrediction:
        """Segments a crop. If an object is unsure, the crop may have missed it, so the full frame is tried, too."""
        segmented = self._segment(frame, expected)
        is_sure = segmented.ious >= SETTINGS.certain
        if segmented.crop.box == FULL_FRAME or is_sure[self.objects].all():
            return segmented
        searched = self._segment(frame, expected * is_sure[:, None, None])
        return max(segmented, searched, key=lambda own: own.ious[self.objects].sum())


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
