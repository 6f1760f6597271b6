"""Finds the same objects in frame after frame, with the second network and a memory of earlier frames."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple, Protocol

import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.settings import SETTINGS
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
from gsanet.utils.masks import iou_at_least, object_mask, overlapping_components, wide_parts
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limited_size, resize

_MAP_SIDES = (640, 1024)
"""Limits of the long side of the maps. Between them, maps have the resolution of the network's input."""


class Follower(Protocol):
    """Gives the maps (K,h,w) of the frames of a clip. :func:`gsanet.segment.engine.loop.follow` calls it."""

    objects: slice = slice(None)
    """The maps without that of the distractors."""
    propagation: PropagationNetwork | None = None
    """Segments every frame. Without it, the maps of key frames are warped."""
    input_side: int = INPUT_SIDE
    """Of the second network's input (:meth:`SecondNetwork.encode`)."""

    def start_shot(self) -> None:
        """Forgets all frames that were not given."""
        return

    def step(self, frame: FrameState, last: Maps) -> Maps:
        """Maps of a key frame. *last* are those of the last one, warped to it; zeros at the start of a shot."""

    def segment_between(self, frame: FrameState, expected: Maps) -> Maps:
        """Maps of another frame, which is not remembered. The *expected* ones follow from the frames around it."""


class KnownFrame(NamedTuple):
    """Frame whose masks the user has given."""

    image: ImageArray
    maps: Maps
    """(K,H,W), 0 and 1"""
    distractors: ProbMap | None = None
    """Other things in the frame, such as a second person, (H,W)."""


class _Segmented(NamedTuple):
    """The K objects of a frame, in a crop."""

    crop: EncodedCrop
    maps: Maps
    ious: NDArray[np.float32]
    """As the network predicts them, (K,). 0 for a hidden object."""
    visibilities: NDArray[np.float32]


class ObjectFollower(Follower):
    """Segments a crop around the objects, and remembers the given frames and a few others of the same shot.

    Args:
        given: frames with masks of the same objects. Without them, there is one object: the subjects of the shot.
            If they have distractors, these are the last of the K maps. They are followed only inside the crop around
            the objects. There, they keep the objects from taking their pixels.
    """

    def __init__(self, network: SecondNetwork, given: Iterable[KnownFrame] = (), input_side: int = INPUT_SIDE) -> None:
        self._network, self.propagation, self.input_side = network, network.propagation, input_side
        self._given: defaultdict[int, list[Any]] = defaultdict(list)
        """Memory for each object, and for the distractors."""
        for image, maps, distractors in given:
            self.objects = slice(len(maps))
            for shown in [[*maps]] if distractors is None else [[*maps], [*maps, distractors]]:
                crop = network.encode(image, box_around(shown, (), (image.shape[0], image.shape[1]), MARGIN))
                for number, probability in enumerate(shown):
                    self._given[number].append(network.remember(crop, crop.take(probability)))
        self.start_shot()

    def start_shot(self) -> None:
        self._memory: defaultdict[int, dict[int, Any]] = defaultdict(dict)
        """For each object, key frames by index."""
        self._erased: Sequence[Any] = ()
        """The memory that the last key frame has erased. The frames before this one still show its object."""
        self._last_maps: Sequence[ProbMap] = ()
        self._missed_since: float | None = None
        """Time of the first of the key frames in a row whose mask shows something else than what was found."""

    @timed("refine")
    def step(self, frame: FrameState, last: Maps) -> Maps:
        if frame.found is None:
            return self._segment_keyframe(frame, last)
        self._erased, found = (), resize(frame.found, (last.shape[1], last.shape[2]))
        if self._given:
            expected = [_expect_given(own, found * ~object_mask(_other_maps(last, k))) for k, own in enumerate(last)]
            return self._segment_keyframe(frame, np.stack(expected))
        for later in reversed(frame.previews[: SETTINGS.previews]):
            if later.found is not None and object_mask(later.found).any():
                shown = less_certain(later.found) if self._memory[0] else later.found
                later.probability = self._segment_keyframe(later, shown[None], certain=later.found[None])[0]
                self._last_maps = ()
        if not (self._memory[0] or object_mask(found).any()):
            frame.predicted_iou = 1.0
            return np.zeros_like(last)
        if self._memory[0]:
            is_lost = frame.link is not None and not object_mask(last).any() and not frame.has_subjects
            is_same = iou_at_least(object_mask(last[0]), object_mask(found), SETTINGS.same_object)
            certain = np.float32(0.5) * (last + found) if is_same else None
            maps = self._segment_keyframe(frame, last if is_lost else less_certain(found)[None], certain)
            if not self._has_missed(frame, maps[0]):
                return maps
        erased = [own for index, own in self._memory[0].items() if index < frame.info.index]
        self.start_shot()
        maps, self._erased = self._segment_keyframe(frame, found[None]), erased
        return maps

    @timed("refine")
    def segment_between(self, frame: FrameState, expected: Maps) -> Maps:
        if not (self._given or self._memory[0] or object_mask(expected).any()):
            frame.predicted_iou = 1.0  # the shot has no object yet
            return expected
        return self._finish(frame, self._segment(frame, less_certain(expected), certain=expected))

    def _has_missed(self, frame: FrameState, probability: ProbMap) -> bool:
        """Whether the memory leads away from the subjects: it shows something else, or lacks a part of them."""
        assert frame.found is not None
        mask = object_mask(resize(probability, (frame.found.shape[0], frame.found.shape[1])))
        if frame.subjects is not None:
            subjects = object_mask(frame.subjects)
            if wide_parts(subjects & ~mask, SETTINGS.part_width).sum() > SETTINGS.missing * subjects.sum():
                return True
        found = object_mask(frame.found)
        if (mask & found).sum() >= SETTINGS.covered * found.sum():
            self._missed_since = None
        elif self._missed_since is None:
            self._missed_since = frame.info.time
        return self._missed_since is not None and frame.info.time - self._missed_since >= SETTINGS.patience

    def _segment_keyframe(self, frame: FrameState, expected: Maps, certain: Maps | None = None) -> Maps:
        """Maps (K,h,w) of a frame, which joins the memory of each object that is certain in it."""
        segmented = self._segment(frame, expected, certain)
        is_sure = segmented.ious >= SETTINGS.certain
        if self._given and segmented.crop.box != FULL_FRAME and not is_sure[self.objects].all():
            searched = self._segment(frame, expected * is_sure[:, None, None])  # the crop may miss the object
            segmented = max(segmented, searched, key=lambda own: own.ious[self.objects].sum())
        for number, probability in enumerate(segmented.maps):
            if frame.shows_motion and segmented.ious[number] >= SETTINGS.certain:
                frames = self._memory[number]
                frames[frame.info.index] = self._network.remember(segmented.crop, probability)
                if len(frames) > SETTINGS.remembered:
                    del frames[_most_crowded(sorted(frames))]
        maps = self._finish(frame, segmented)
        self._last_maps = tuple(maps)
        return maps

    def _finish(self, frame: FrameState, segmented: _Segmented) -> Maps:
        """Sets the predicted IoU of a frame, and returns its maps (K,h,w)."""
        crop, maps, ious, visibilities = segmented
        # An empty mask is right if the object is hidden.
        frame.predicted_iou = float(np.where(ious > 0, ious, 1 - visibilities)[self.objects].min())
        side = max(crop.frame_size) * len(crop.rgb) / (crop.frame_size[0] * (crop.box.bottom - crop.box.top))
        size = limited_size(crop.frame_size, int(np.clip(side, *_MAP_SIDES)))
        return np.stack([crop.paste(probability, size) for probability in maps])

    def _segment(self, frame: FrameState, expected: Maps, certain: Maps | None = None) -> _Segmented:
        """Segments a crop around the *expected* maps (K,h,w).

        Args:
            certain: maps that are nearly final. The network sees less detail where they are certain.
        """
        frame_size = (frame.image.shape[0], frame.image.shape[1])
        lost = [float(object_mask(probability).mean()) < SETTINGS.lost for probability in expected]
        # A part may be missing since the last frame.
        known = [*expected[self.objects], *(self._last_maps[self.objects] if certain is None else ())]
        is_search = any(lost[self.objects])
        for margin in (MARGIN, WIDE_MARGIN) if self._last_maps else (WIDE_MARGIN,):
            box = FULL_FRAME if is_search else on_grid(box_around(known, (), frame_size, margin))
            crop = self._network.encode(frame.image, box, self.input_side, None if is_search else certain)
            in_crop = []
            for number, (probability, is_lost) in enumerate(zip(expected, lost, strict=True)):
                others = [own for index, own in self._memory[number].items() if index != frame.info.index]
                memory = [*self._given.get(number, ()), *self._erased, *others]
                # A lost object may be anywhere, but hardly in the place of another one.
                mask = crop.take(np.minimum(0.5, 1 - _other_maps(expected, number)) if is_lost else probability)
                in_crop.append(self._network.predict(crop, mask, memory=memory))
            if not any(touches_crop_edge(own.probability, box) for own in in_crop[self.objects]):
                break
        probabilities, ious, visibilities = (np.array(values, np.float32) for values in zip(*in_crop, strict=True))
        maps = separate_objects(probabilities)
        for number, is_lost in enumerate(lost):
            is_known = self._given or self._memory[number]
            if visibilities[number] < (SETTINGS.returned if is_lost else SETTINGS.visible if is_known else 0):
                maps[number] = ious[number] = 0
        return _Segmented(crop, maps, ious, visibilities)


def _expect_given(last: ProbMap, found: ProbMap) -> ProbMap:
    """What to expect of a user's object, from its *last* map and from what was *found* without the user, both (h,w)."""
    before, mask = object_mask(last), object_mask(found)
    if not before.any():
        return last
    if not iou_at_least(mask, before, SETTINGS.same_object):
        return less_certain(last)
    is_neighbor = mask & ~overlapping_components(mask, before)
    is_added = wide_parts(before & ~mask, SETTINGS.part_width)
    return less_certain(np.float32(0.5) * (np.where(is_neighbor | is_added, last, found) + last))


def _other_maps(maps: Maps, number: int) -> ProbMap:
    """Maximum of the *maps* (K,h,w) without one of them, (h,w)."""
    return np.delete(maps, number, 0).max(0, initial=0)


def _most_crowded(times: Sequence[int]) -> int:
    """The time whose neighbors are nearest to each other. The first and the last one never are."""
    return min(zip(times, times[1:], times[2:], strict=False), key=lambda three: three[2] - three[0])[1]


def separate_objects(maps: Maps) -> Maps:
    """Normalizes the maps (K,h,w) of several objects, so that each pixel belongs to one of them or to none.

    This is the soft aggregation of STM (Oh et al., ICCV 2019).
    """
    if len(maps) == 1:
        return maps
    clipped = maps.clip(1e-6, 1 - 1e-6)
    odds = clipped / (1 - clipped)
    return odds / (1 + odds.sum(0))
