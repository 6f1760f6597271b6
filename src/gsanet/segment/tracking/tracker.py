"""Gives each object of a clip an ID, the same in all frames.

The IDs of the frame before are warped along the optical flow. Each connected component of the mask gets the IDs that it
covers. Where objects touch, appear or are missing, the second network finds each of them with its own memory. People
and animals that share an ID get their own, and an object that returns gets its earlier one. Only past frames are used,
so the IDs are the same online and offline.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from typing import NamedTuple

import cv2
import numpy as np

from gsanet.flow.warping import warp_labels
from gsanet.segment.engine.follower import separate_objects
from gsanet.segment.engine.settings import SETTINGS
from gsanet.segment.motion.frames import FlowLink
from gsanet.segment.networks.mask_network import MARGIN, EncodedCrop, SecondNetwork, box_around
from gsanet.segment.networks.recognition import Appearance, Gallery
from gsanet.segment.networks.things import find_living
from gsanet.segment.result import Ids, nearest_label, visible_ids
from gsanet.utils.masks import THRESHOLD, distance_to, large_components
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, limited_size, resize, resize_mask

_LOST_SECONDS = 1.5
"""Time for which the network searches for a lost object beside others. After it, only the gallery recognizes it."""

_MIN_COMPONENT = 0.05
"""Minimum area of an object, relative to the largest component. Smaller components belong to the nearest object."""

_MIN_SHARE = 0.2
"""Minimum overlap of an object and a component, relative to the smaller one. The flow misplaces fewer pixels."""

_MAX_GAP = 1.5
"""Maximum width of something that divides an object, in sides of a square with its area."""

_MAX_PART = 0.2
"""Maximum area of a part of an object, relative to the object. The network cannot recognize so little of it."""

_INTERVAL = 4
"""While objects touch or are missing, the network runs on every fourth frame."""

_VIEWS, _VIEW_SECONDS, _VIEW_SIDE = 3, 0.5, 1024
"""Views in the memory of an object, the time between them, and the maximum side of their images."""


class _View(NamedTuple):
    """An object in an earlier frame."""

    mask: Mask
    crop: Callable[[], EncodedCrop]
    """Encodes the frame at its first call."""


@dataclass
class _Track:
    """One object over time."""

    first_seen: float
    last_seen: float
    memory: deque[_View] = field(default_factory=partial(deque, maxlen=_VIEWS))
    """Its first view, and those in which it touches no other object."""
    is_living: bool = False

    @property
    def area(self) -> int:
        """That of its largest view, in pixels of the flow."""
        return max(int(np.count_nonzero(view.mask)) for view in self.memory)


class Tracker:
    """Assigns object IDs to the frames of a clip, in frame order. *size* is the maximum long side of the flow."""

    def __init__(self, size: int, network: SecondNetwork) -> None:
        self._size, self._network = size, network
        self._last_id, self._gallery = 0, Gallery()
        self._shot, self._viewed = -1, 0.0
        self._tracks: dict[int, _Track] = {}
        self._waited = 0
        """Frames since the network ran."""

    def __call__(self, mask: Mask, image: ImageArray, time: float, link: FlowLink | None, shot: int) -> Ids:
        """Tracks the objects in the next frame.

        Args:
            mask: (H,W), all objects.
            image: (H,W,3).
            time: in seconds.
            link: to the frame before; None for a duplicate and for the first frame of a shot.
            shot: number of the shot.

        Returns:
            The ID at each pixel of *mask*, from 1, and 0 elsewhere, (H,W).
        """
        size = limited_size((mask.shape[0], mask.shape[1]), self._size)
        if shot != self._shot:
            self._shot, self._tracks, self._last = shot, {}, np.zeros(size, np.uint16)
        components = _components(mask, size)
        if not components:
            for track in self._tracks.values():
                track.last_seen = time  # the search begins when the mask shows something again
            self._last = np.zeros(size, np.uint16)
            return np.zeros(mask.shape, np.uint16)
        expected: Ids = self._last if link is None else warp_labels(self._last, link.backward_flow)
        self._waited += 1
        if self._needs_network(components, expected):
            self._waited, expected = 0, self._segment(image, np.any(components, axis=0), expected)
        ids, guessed = self._assign(components, expected, time)
        self._update_tracks(ids, components, image, time)
        self._last = ids
        nearest_ids = cv2.resize(nearest_label(ids | guessed), mask.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        return np.where(mask, nearest_ids, np.uint16(0))

    def _needs_network(self, components: Sequence[Mask], expected: Ids) -> bool:
        """Whether the flow leaves a doubt: objects touch or are missing, or a part of the mask is new."""
        matches = [_ids_on(component, expected) for component in components]
        is_apart = all(len(ids) == 1 for ids in matches) and self._tracks.keys() == set().union(*matches)
        has_new = any(np.mean(expected[component] == 0) > _MIN_SHARE for component in components)
        return bool(self._tracks) and not is_apart and (self._waited >= _INTERVAL or has_new)

    def _segment(self, image: ImageArray, mask: Mask, expected: Ids) -> Ids:
        """The *expected* IDs (h,w), corrected where the network finds an object in the *mask* (h,w)."""
        crop, maps = self._encode(image, mask), []
        for id, track in self._tracks.items():
            own = mask & (expected == id)
            known = np.where(own, 0.75, np.where(own.any() & (expected > 0), 0.25, 0.5)) * mask
            memory = [
                self._network.remember(view.crop(), view.crop().take(view.mask.astype(np.float32)))
                for view in track.memory
            ]
            found = self._network.predict(crop, crop.take(known.astype(np.float32)), memory=memory)
            is_found = found.visibility >= SETTINGS.visible if own.any() else found.iou >= SETTINGS.certain
            maps.append(crop.paste(found.probability, mask.shape) * is_found)
        separate = separate_objects(np.stack(maps))
        return np.where(separate.max(0) > THRESHOLD, np.array([*self._tracks], np.uint16)[separate.argmax(0)], expected)

    def _assign(self, components: Sequence[Mask], expected: Ids, time: float) -> tuple[Ids, Ids]:
        """The ID at each pixel of the *components*, (h,w), and apart from them guesses for parts of hidden objects."""

        def is_near(id: int, component: Mask) -> bool:
            main = max(components, key=lambda other: np.count_nonzero(expected[other] == id))
            return main is component or distance_to(main)[component].min() <= _MAX_GAP * self._tracks[id].area ** 0.5

        def may_be_part(id: int, component: Mask) -> bool:
            area = self._tracks[id].area
            return bool(np.count_nonzero(component) < _MAX_PART * area and np.count_nonzero(ids == id) < area / 2)

        ids, guessed = np.zeros_like(expected), np.zeros_like(expected)
        for component in components:
            own = self._without_parts([id for id in _ids_on(component, expected) if is_near(id, component)], time)
            if own:
                ids[component] = nearest_label(np.where(component & np.isin(expected, own), expected, 0))[component]
            elif hidden := [id for id in self._tracks if may_be_part(id, component)]:
                guessed[component] = max(hidden, key=lambda id: self._tracks[id].last_seen)
            else:
                ids[component] = self._new_id()
        return ids, guessed

    def _without_parts(self, touching: Sequence[int], time: float) -> list[int]:
        """The *touching* objects without small ones that have just appeared. These were parts of the largest one."""
        tracks = {id: self._tracks[id] for id in touching}
        largest = max((track.area for track in tracks.values()), default=0)
        return [
            id
            for id, track in tracks.items()
            if track.is_living or time - track.first_seen >= _VIEW_SECONDS or track.area >= _MAX_PART * largest
        ]

    def _update_tracks(self, ids: Ids, components: Sequence[Mask], image: ImageArray, time: float) -> None:
        """Stores a frame. Twice a second and for each new object, the network checks its *ids* (h,w), in place."""
        if time - self._viewed >= _VIEW_SECONDS or not self._tracks.keys() >= {*visible_ids(ids)}:
            self._viewed, image = time, limit_size(image, _VIEW_SIDE)
            living = find_living(self._network.find_things(image), (ids.shape[0], ids.shape[1]))
            self._split_living(ids, living, image)
            self._restore_ids(ids, image, time)
            crop = cache(partial(self._encode, image, ids > 0))
            touching = {id for component in components if len(own := visible_ids(ids * component)) > 1 for id in own}
            for id in visible_ids(ids):
                track = self._tracks.setdefault(id, _Track(time, time))
                track.is_living |= bool(_things_in(ids == id, living))
                if not track.memory or id not in touching:
                    track.memory.append(_View(ids == id, crop))
        for id in visible_ids(ids):
            self._tracks[id].last_seen = time
        self._tracks = {id: track for id, track in self._tracks.items() if time - track.last_seen <= _LOST_SECONDS}

    def _new_id(self) -> int:
        self._last_id += 1
        return self._last_id

    def _split_living(self, ids: Ids, living: Sequence[ProbMap], image: ImageArray) -> None:
        """Changes *ids* (h,w), so that no two of the *living* things (h,w) share one."""
        for id in visible_ids(ids):
            mask = ids == id
            own = _things_in(mask, living)
            if len(own) < 2:
                continue
            nearest = nearest_label(np.argmax([np.full_like(own[0], THRESHOLD), *own], axis=0).astype(np.uint16))
            parts = sorted((mask & (nearest == number) for number in visible_ids(nearest * mask)), key=np.count_nonzero)
            if id in self._gallery:
                parts.sort(key=lambda part: Appearance.of(image, part, self._network).similarity(self._gallery[id][0]))
            for part in parts[:-1]:  # the most similar one keeps the ID, or else the largest
                ids[part] = self._new_id()
            if id in self._tracks:
                self._tracks[id].memory.clear()  # it shows all of them

    def _restore_ids(self, ids: Ids, image: ImageArray, time: float) -> None:
        """Changes *ids* (h,w): a new object gets the ID that it had before it was away."""
        for id in reversed(visible_ids(ids)):
            view = Appearance.of(image, ids == id, self._network)
            since = self._tracks[id].first_seen if id in self._tracks else time
            # An object that comes in from the side shows little of itself at first.
            if time - since <= _LOST_SECONDS and (earlier := self._gallery.find(view, since, visible_ids(ids))):
                ids[ids == id] = earlier
                if self._gallery.pop(id, None) is None and id == self._last_id:  # no result had this ID
                    self._last_id -= 1
                self._tracks.pop(id, None)
                id = earlier
            self._gallery.add(id, view, time)

    def _encode(self, image: ImageArray, mask: Mask) -> EncodedCrop:
        box = box_around([mask.astype(np.float32)], (), (image.shape[0], image.shape[1]), MARGIN)
        return self._network.encode(image, box)


def _things_in(mask: Mask, things: Sequence[ProbMap]) -> list[ProbMap]:
    """The *things* (h,w) that lie mostly in a *mask* (h,w)."""
    return [thing for thing in things if thing[mask].sum() > THRESHOLD * thing.sum()]


def _ids_on(component: Mask, ids: Ids) -> list[int]:
    """The objects that *ids* (h,w) has at the place of a *component* (h,w)."""
    minimum = _MIN_SHARE * np.minimum(np.bincount(ids.ravel()), np.count_nonzero(component))
    pixels = np.bincount(ids[component])
    return [id for id in visible_ids(ids[component]) if pixels[id] >= minimum[id]]


def _components(mask: Mask, size: tuple[int, int]) -> list[Mask]:
    """The connected components of a mask (H,W) that may be objects, largest first, each (h,w)."""
    small = resize_mask(mask, size)
    if not small.any():  # the object is smaller than a pixel of the flow
        small = resize(mask.astype(np.float32), size) > 0
    return large_components(small, _MIN_COMPONENT)
