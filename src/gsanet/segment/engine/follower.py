"""Finds the same objects in frame after frame, with the second network and a memory of earlier frames."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.cleaning import fill_textureless_gaps
from gsanet.segment.engine.held_objects import with_held_objects
from gsanet.segment.engine.other_objects import new_objects, with_lost_objects
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.crops import touches_crop_edge
from gsanet.segment.networks.mask_network import (
    FULL_FRAME,
    INPUT_SIDE,
    MARGIN,
    WIDE_MARGIN,
    EncodedCrop,
    MaskNetwork,
    MemoryFrame,
    box_around,
)
from gsanet.utils.masks import iou_at_least, object_mask, overlapping_components, wide_parts
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limited_size, resize

START_KEYFRAMES = 4
"""Key frames at the start of a shot whose maps wait for :meth:`ObjectFollower.revise`."""

_MAX_SIDE = 1024
"""Maximum side of the maps."""

_REMEMBERED = 5
"""Frames in the memory beside the given ones. They are evenly spread over the shot."""

_RECENT = 2
"""The newest frames of the memory. An object that only these show may be an error, and is not searched for."""

_SAME_OBJECT = 0.3
"""Minimum intersection over union of two masks of the same object in one frame."""

_MAX_MISSES = 3
"""After as many frames in a row in which the first network has found something else, that becomes the object."""

_MIN_SIGHTINGS = 2
"""After as many frames in a row in which it has found a new object beside the object, that one joins the mask."""

_MIN_SHARE = 0.2
"""Minimum part of what the first network finds that belongs to the object. With less, it has found something else."""

_SMALL = 0.2
"""A thing with a smaller area, relative to the object, needs more frames to replace it."""

_LOST = 2e-4
"""An object with a smaller part of the frame is lost. The network then searches the full frame."""

_MIN_CERTAINTY = 0.8
"""Minimum certainty of an object in a frame of the memory (:func:`_certainty`), and of one that comes back."""

_HIDDEN = 0.75
"""An object that was certain in earlier frames and is less certain than this is hidden: something else is in its place.
Visible objects have about 0.9. Those that a user shows may have less, so this does not apply to them."""

_NEAR = 0.02
"""Distance from the object of the last frame up to which a pixel is no new part, relative to the sides of the crop."""

_MIN_ADDED_WIDTH = 0.03
"""Minimum width of a part that the first network lacks, relative to the frame. Others only correct the outline."""


class KnownFrame(NamedTuple):
    """Frame whose masks the user has given."""

    image: ImageArray
    maps: Maps
    """(K,H,W), 0 and 1"""
    distractors: ProbMap | None = None
    """Other things in the frame, such as a second person, (H,W)."""


class ObjectFollower:
    """Segments the same objects in frame after frame. It remembers given frames, and a few others of the same shot.

    Args:
        given: frames with masks of the same objects. Without them, there is one object: what the first network finds.
            If they have distractors, these are the last of the K maps. They are followed only inside the crop around
            the objects. There, they keep the objects from taking their pixels.
        input_side: of the network's input (:meth:`MaskNetwork.encode`).
    """

    objects = slice(None)
    """The maps without that of the distractors."""

    def __init__(self, network: MaskNetwork, given: Iterable[KnownFrame] = (), input_side: int = INPUT_SIDE) -> None:
        self.network, self.input_side = network, input_side
        self._given: defaultdict[int, list[MemoryFrame]] = defaultdict(list)
        """For each object, and for the distractors."""
        for image, maps, distractors in given:
            self.objects = slice(len(maps))
            for shown in [[*maps]] if distractors is None else [[*maps], [*maps, distractors]]:
                crop = network.encode(image, box_around(shown, (), (image.shape[0], image.shape[1]), MARGIN))
                for number, probability in enumerate(shown):
                    self._given[number].append(network.remember(crop, crop.take(probability)))
        self._others: defaultdict[int, dict[int, MemoryFrame]] = defaultdict(dict)
        """For each object, frames by number."""
        self._number = -1
        """Of the last key frame in its shot."""
        self._start: dict[int, EncodedCrop] = {}
        """Crops of the first key frames of the shot, by number."""
        self._last_maps: Sequence[ProbMap] = ()
        """Maps of the last frame of the same shot."""
        self._is_quiet = False
        """Of the last key frame (:meth:`step`)."""
        self._misses = 0.0
        """Frames in a row in which the first network has found something else (:meth:`_miss`)."""
        self._sightings = 0
        """Frames in a row in which it has found a new object, too."""

    def start_shot(self) -> None:
        """Forgets all frames that were not given."""
        self._number = -1
        self._start.clear()
        self._forget()

    def start_with(self, image: ImageArray, probability: ProbMap) -> Maps:
        """Starts a shot with a frame (H,W,3) whose map (h,w) is known. Returns it like :meth:`step`."""
        self.start_shot()
        self._number = 0
        box = box_around([probability], (), (image.shape[0], image.shape[1]))
        crop = self.network.encode(image, box, self.input_side)
        return self._remember(crop, _paste(crop, crop.take(probability)[None]))

    def _forget(self) -> None:
        self._others.clear()
        self._last_maps, self._misses, self._sightings = (), 0, 0

    def step(self, image: ImageArray, last: Maps, found: ProbMap | None = None, *, is_quiet: bool = False) -> Maps:
        """Maps (K,h,w) of all objects in the next frame.

        Args:
            image: (H,W,3)
            last: maps of the last frame, warped to this one, (K,h,w). Zeros at the start of a shot.
            found: what the first network finds in this frame, (h,w), if it was asked.
            is_quiet: little has changed since the last frame, so the memory counts more.
        """
        self._number += 1
        self._is_quiet = is_quiet
        if found is None:
            return self._segment_keyframe(image, last)
        if not self._given and not (object_mask(found).any() or object_mask(last).any()):
            if self._number < START_KEYFRAMES:
                self._start[self._number] = self.network.encode(image, FULL_FRAME, self.input_side)
            return last
        found = resize(found, (last.shape[1], last.shape[2]))
        expected = [self._expect(own, found * ~object_mask(_other_maps(last, k))) for k, own in enumerate(last)]
        maps = self._segment_keyframe(image, np.stack(expected), last, found)
        if self._given:
            return maps
        self._misses = self._misses + miss if (miss := self._miss(maps[0], found)) else 0
        new = new_objects(found, maps[0])
        self._sightings = self._sightings + 1 if new.any() and not miss else 0
        if self._misses < _MAX_MISSES and self._sightings < _MIN_SIGHTINGS:
            return maps
        self._forget()  # these frames lack the new object, or show a wrong one
        return self._segment_keyframe(image, found[None] if miss else np.maximum(maps, new))

    def segment_between(self, frame: FrameState, image: ImageArray, expected: Maps) -> Maps:
        """Maps (K,h,w) of a frame that is no key frame. It is not remembered.

        Args:
            expected: maps that follow from the frames around it.
        """
        if not (self._given or self._others[0] or object_mask(expected).any()):
            return expected
        maps = _paste(*self._segment(image, less_certain(expected), expected, is_keyframe=False))
        return self._with_lost_objects(image, maps, expected)

    def revise(self, number: int, probability: ProbMap, later: ProbMap) -> ProbMap:
        """Segments one of the first frames of the shot again, with the frames after it in the memory, if there are any.

        The first maps have little memory behind them, so they err more often than others. On everyday clips, the mean J
        of first frames rises from 87 to 91. The object may also have been unclear so far.

        Args:
            number: of the frame, from 0. Later frames have been revised before.
            probability: its map, (h,w).
            later: map of the next key frame, warped to this one, (h,w).
        """
        probability = resize(probability, (later.shape[0], later.shape[1]))  # an empty one may be smaller
        frames = self._others[0]
        memory = [frame for other, frame in frames.items() if other > number] or list(frames.values())
        if not memory or not object_mask(probability + later).any():
            return probability
        crop = self._start[number]
        expected = crop.take(less_certain(np.float32(0.5) * (probability + later)))
        in_crop = self._segment_crop(crop, expected, memory, is_quiet=self._is_quiet)
        before = object_mask(crop.take(probability))
        if before.any() and not iou_at_least(before, object_mask(in_crop), _SAME_OBJECT):
            return probability  # the later frames have lost the object
        if number in frames:
            frames[number] = self.network.remember(crop, in_crop)
        return crop.paste(in_crop, probability.shape)

    def _segment_keyframe(
        self, image: ImageArray, expected: Maps, last: Maps | None = None, found: ProbMap | None = None
    ) -> Maps:
        """Maps (K,h,w) of a frame, which is remembered. Arguments as for :meth:`step`."""
        crop, maps = self._segment(image, expected, last, is_keyframe=True)
        if found is not None and not self._given and self._others[0]:
            whole = with_held_objects(self.network, crop, maps[0], crop.take(found))
            if whole is not None:
                self._others.clear()  # these frames lack the new part
                maps = whole[None]
        return self._remember(crop, self._with_lost_objects(image, _paste(crop, maps), last))

    def _with_lost_objects(self, image: ImageArray, maps: Maps, last: Maps | None) -> Maps:
        """The *maps* (K,h,w) of a frame, with the objects of the *last* one that older frames show, too."""
        older = [*self._others[0].values()][:-_RECENT]
        if self._given or last is None or not older:
            return maps
        return with_lost_objects(self.network, image, maps[0], last[0], older, self.input_side)[None]

    def _segment(
        self, image: ImageArray, expected: Maps, last: Maps | None, *, is_keyframe: bool
    ) -> tuple[EncodedCrop, Maps]:
        """A crop around the *expected* maps (K,h,w), and the maps of the objects in it."""
        frame_size = (image.shape[0], image.shape[1])
        lost = [float(object_mask(probability).mean()) < _LOST for probability in expected]
        # A part may be missing since the last frame.
        known = [*expected[self.objects], *(self._last_maps[self.objects] if is_keyframe else ())]
        is_search = any(lost[self.objects])
        for margin in (MARGIN, WIDE_MARGIN) if self._last_maps else (WIDE_MARGIN,):
            box = FULL_FRAME if is_search else box_around(known, (), frame_size, margin)
            crop = self.network.encode(image, box, self.input_side, None if is_keyframe or is_search else last)
            in_crop = []
            for number, (probability, is_lost) in enumerate(zip(expected, lost, strict=True)):
                memory = [*self._given.get(number, ()), *self._others[number].values()]
                # A lost object may be anywhere, but hardly in the place of another one.
                mask = crop.take(np.minimum(0.5, 1 - _other_maps(expected, number)) if is_lost else probability)
                in_crop.append(self._segment_crop(crop, mask, memory, is_quiet=is_keyframe and self._is_quiet))
            if not any(touches_crop_edge(probability, box) for probability in in_crop[self.objects]):
                break
        maps = separate_objects(np.stack(in_crop))
        if last is not None:
            maps = np.stack([_without_doubtful_parts(*pair) for pair in zip(maps, map(crop.take, last), strict=True)])
        for number, is_lost in enumerate(lost):
            required = _MIN_CERTAINTY if is_lost else 0 if self._given else _HIDDEN
            if (self._given or self._others[number]) and _certainty(maps[number]) < required:
                maps[number] = 0
        return crop, maps

    def _segment_crop(self, crop: EncodedCrop, mask: ProbMap, memory: list[MemoryFrame], *, is_quiet: bool) -> ProbMap:
        """Map (h,w) of one object in a crop. Arguments as for :meth:`MaskNetwork.segment` and :meth:`step`."""
        probability = self.network.segment(crop, mask, memory=memory, steady=is_quiet)
        return fill_textureless_gaps(crop.rgb, probability) if is_quiet else probability

    def _expect(self, last: ProbMap, found: ProbMap) -> ProbMap:
        """What to expect in a frame, from the map of the last one and that of the first network, both (h,w)."""
        if not object_mask(last).any():
            return last if self._given or self._others[0] else found
        if not self._given:
            return less_certain(found if object_mask(found).any() else last)
        if not iou_at_least(object_mask(found), object_mask(last), _SAME_OBJECT):
            return less_certain(last)
        # The first network may also find neighbors of the object that the user has shown.
        is_neighbor = object_mask(found) & ~overlapping_components(object_mask(found), object_mask(last))
        is_missing = wide_parts(object_mask(last) & ~object_mask(found), _MIN_ADDED_WIDTH)  # the user may have added it
        return less_certain(np.float32(0.5) * (np.where(is_neighbor | is_missing, last, found) + last))

    def _miss(self, probability: ProbMap, found: ProbMap) -> float:
        """1 if the object is hardly a part of what the first network has found, otherwise 0.

        Less than 1 if the object is hidden. It may come back, and may take longer the more frames have shown it. Also
        less than 1 if the other thing is much smaller.
        """
        mask, other = object_mask(resize(probability, (found.shape[0], found.shape[1]))), object_mask(found)
        if not mask.any():
            return float(other.any()) / max(1, len(self._others[0]))
        area, other_area = np.count_nonzero(mask), np.count_nonzero(other)
        is_other = np.count_nonzero(mask & other) < _MIN_SHARE * other_area
        return float(is_other * min(1, other_area / (_SMALL * area)))

    def _remember(self, crop: EncodedCrop, maps: Maps) -> Maps:
        """Adds a key frame to the memory of each object that is certain in it. Returns its *maps* (K,h,w)."""
        if self._number < START_KEYFRAMES:
            self._start[self._number] = crop
        for number, probability in enumerate(map(crop.take, maps)):
            if _certainty(probability) >= _MIN_CERTAINTY:
                frames = self._others[number]
                frames[self._number] = self.network.remember(crop, probability)
                if len(frames) > _REMEMBERED:
                    del frames[_most_crowded(list(frames))]
        self._last_maps = tuple(maps)
        return maps


def _paste(crop: EncodedCrop, maps: Maps) -> Maps:
    """The *maps* (K,h,w) of a crop as maps of the full frame."""
    return np.stack([crop.paste(probability, limited_size(crop.frame_size, _MAX_SIDE)) for probability in maps])


def _other_maps(maps: Maps, number: int) -> ProbMap:
    """Maximum of the *maps* (K,h,w) without one of them, (h,w)."""
    others: ProbMap = np.delete(maps, number, 0).max(0, initial=0)
    return others


def _certainty(probability: ProbMap) -> float:
    """Mean probability of the object's pixels; 0 without an object."""
    mask = object_mask(probability)
    return float(probability[mask].mean()) if mask.any() else 0.0


def _without_doubtful_parts(probability: ProbMap, last: ProbMap) -> ProbMap:
    """The map (h,w) without new parts of the object that are not certain. They often last for one frame only.

    Args:
        last: map of the last frame, warped to this one, (h,w).
    """
    before = object_mask(last).view(np.uint8)
    if not before.any():
        return probability
    near = cv2.dilate(before, np.ones([2 * round(_NEAR * side) + 1 for side in last.shape], np.uint8))
    _, parts = cv2.connectedComponents(object_mask(probability) & (near == 0).view(np.uint8))
    certainty = np.bincount(parts.ravel(), probability.ravel()) / np.bincount(parts.ravel())
    is_doubtful = certainty < _MIN_CERTAINTY
    is_doubtful[0] = False  # all other pixels
    return np.where(is_doubtful[parts], np.minimum(probability, 1 - probability), probability)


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
    separate: Maps = odds / (1 + odds.sum(0))
    return separate
