"""Gives each object of a clip an ID, the same in all frames.

The IDs of the frame before are warped along the optical flow. Each connected component of the mask gets the IDs that it
covers. Where objects touch, appear or are missing, the second network says which pixels are whose. It remembers earlier
frames, in which the objects were apart. People and animals that share an ID get their own, and an object that returns
gets its earlier one. Only past frames are used, so the IDs are the same online and offline.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

import cv2
import numpy as np

from gsanet.flow.warping import warp_labels
from gsanet.segment.engine.follower import separate_objects
from gsanet.segment.motion.frames import FlowLink
from gsanet.segment.networks.mask_network import MARGIN, EncodedCrop, SecondNetwork, box_around
from gsanet.segment.networks.things import find_living
from gsanet.segment.result import Ids, nearest_label, visible_ids
from gsanet.segment.tracking.recognition import Appearance, Gallery
from gsanet.utils.masks import THRESHOLD, distance_to, large_components
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, limited_size, resize, resize_mask

_LOST_SECONDS = 1.5
"""Time for which a lost object is searched for. After it, the object keeps its ID as long as the memory shows it."""

_PLACE_SECONDS = 0.25
"""Time for which it also keeps its place, if it was whole. The mask may have lost it for a few frames."""

_MIN_COMPONENT = 0.05
"""Minimum area of an object, relative to the largest component. Smaller components belong to the nearest object."""

_MIN_SHARE = 0.2
"""Minimum overlap of an object and a component, relative to the smaller one. The flow misplaces fewer pixels."""

_MAX_GAP = 1.5
"""Maximum width of something that divides an object, in sides of a square with its area."""

_MIN_AGE = 0.5
"""Seconds after which an object is never taken for a part of another one."""

_SMALL = 0.2
"""Maximum area of such a part, relative to the object. Two larger ones may be people who meet."""

_AREA_DECAY = 0.98
"""The usual area grows at once and shrinks slowly, because the object may be partly hidden."""

_INTERVAL = 4
"""While objects touch or are missing, the network runs on every fourth frame."""

_REMEMBERED = 3
"""Frames in the memory of the network."""

_REMEMBERED_SIDE = 1024
"""Maximum side of their images."""

_REMEMBERED_EVERY = 0.5
"""Minimum seconds between them, and between two searches for people and animals."""


@dataclass
class _Track:
    """One object over time."""

    first_seen: float
    last_seen: float
    area: float = 0
    """The usual area, in pixels of the flow."""


@dataclass
class _EarlierFrame:
    """Frame in the memory, with its IDs (h,w)."""

    time: float
    ids: Ids
    image: ImageArray
    crop: EncodedCrop | None = None
    """Its features, as soon as they are needed."""


class Tracker:
    """Assigns object IDs to the frames of a clip, in frame order.

    Args:
        size: long side of the optical flow, at most.
        open_network: opens the second network.
    """

    def __init__(self, size: int, open_network: Callable[[], SecondNetwork]) -> None:
        self._size, self._open_network = size, open_network
        self._last_id, self._gallery = 0, Gallery()
        self._subjects: set[int] = set()
        """IDs of people and animals. They are never a part of another object."""
        self._shot, self._identified = -1, 0.0
        self._tracks: dict[int, _Track] = {}
        self._memory: list[_EarlierFrame] = []
        self._waited = 0
        """Frames since the network ran."""

    @cached_property
    def _network(self) -> SecondNetwork:
        return self._open_network()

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
            self._shot, self._tracks, self._memory, self._expected = shot, {}, [], np.zeros(size, np.uint16)
        expected: Ids = self._expected
        if link is not None:
            expected = warp_labels(expected, link.backward_flow)
        self._tracks = {
            id: track
            for id, track in self._tracks.items()
            if time - track.last_seen <= _LOST_SECONDS or any(id in frame.ids for frame in self._memory)
        }
        ids = self._assign(_components(mask, size), expected, image, time)
        if not ids.any():
            return np.zeros(mask.shape, np.uint16)
        nearest_ids = cv2.resize(nearest_label(ids), mask.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        return np.where(mask, nearest_ids, np.uint16(0))

    def _assign(self, components: Sequence[Mask], expected: Ids, image: ImageArray, time: float) -> Ids:
        """The ID at each pixel of the *components*, and 0 elsewhere, (h,w)."""
        tracks = self._tracks
        matches = [self._match(component, expected, time) for component in components]
        recent = {id for id, track in tracks.items() if time - track.last_seen <= _LOST_SECONDS}
        is_apart = all(len(matching) == 1 for matching in matches) and recent == set().union(*matches)
        self._waited += 1
        maps: dict[int, ProbMap] = {}
        if components and tracks and not is_apart and (self._waited >= _INTERVAL or not all(matches)):
            self._waited = 0
            maps = self._segment(image, components, expected)
            separate = separate_objects(np.stack([*maps.values()]))
            expected = np.where(separate.max(0) > THRESHOLD, np.array([*maps], np.uint16)[separate.argmax(0)], expected)
            matches = [self._match(component, expected, time) for component in components]
        places = {
            id: max(components, key=lambda component: np.count_nonzero(expected[component] == id))
            for id in set().union(*matches)
        }
        ids, certain = np.zeros_like(expected), np.ones(expected.shape, np.bool_)
        for component, matching in zip(components, matches, strict=True):
            near = [
                id
                for id, track in tracks.items()
                if id not in places or distance_to(places[id])[component].min() <= _MAX_GAP * track.area**0.5
            ]
            if own := {*near} & {*matching}:
                ids[component] = nearest_label(np.where(component & np.isin(expected, [*own]), expected, 0))[component]
                continue
            id, certain[component] = self._recognize(component, {id: maps[id] for id in near if id in maps}, ids)
            ids[component] = id
            places.setdefault(id, component)
        if components and (time - self._identified >= _REMEMBERED_EVERY or not tracks.keys() >= {*visible_ids(ids)}):
            self._identified, image = time, limit_size(image, _REMEMBERED_SIDE)
            self._split_subjects(ids, image)
            self._restore_ids(ids, image, time)
        self._remember(ids * certain, expected, image, time, is_apart=is_apart)
        return ids

    def _new_id(self) -> int:
        self._last_id += 1
        return self._last_id

    def _split_subjects(self, ids: Ids, image: ImageArray) -> None:
        """Changes *ids* (h,w), so that no two people or animals share one."""
        living = find_living(self._network.find_things(image), (ids.shape[0], ids.shape[1]))
        for id in visible_ids(ids):
            mask = ids == id
            if own := [thing for thing in living if thing[mask].sum() > THRESHOLD * thing.sum()]:
                self._subjects.add(id)
            if len(own) < 2:
                continue
            nearest = nearest_label(np.argmax([np.full_like(own[0], THRESHOLD), *own], axis=0).astype(np.uint16))
            parts = sorted((mask & (nearest == number) for number in visible_ids(nearest * mask)), key=np.count_nonzero)
            if id in self._gallery:
                parts.sort(key=lambda part: Appearance.of(image, part).similarity(self._gallery[id][0]))
            for part in parts[:-1]:  # the most similar one keeps the ID, or else the largest
                ids[part] = self._new_id()
                self._subjects.add(self._last_id)
            self._memory.clear()  # it has them under one ID

    def _restore_ids(self, ids: Ids, image: ImageArray, time: float) -> None:
        """Changes *ids* (h,w): a new object gets the ID that it had before it was away."""
        for id in reversed(visible_ids(ids)):
            view, since = Appearance.of(image, ids == id), self._tracks[id].first_seen if id in self._tracks else time
            # An object that comes in from the side shows little of itself at first.
            if time - since <= _LOST_SECONDS and (earlier := self._gallery.find(view, since, visible_ids(ids))):
                for labels in (ids, *(frame.ids for frame in self._memory)):
                    labels[labels == id] = earlier
                if self._gallery.pop(id, None) is None and id == self._last_id:  # no result had this ID
                    self._last_id -= 1
                self._tracks.pop(id, None)
                id = earlier
            self._gallery.add(id, view, time)

    def _recognize(self, component: Mask, maps: Mapping[int, ProbMap], ids: Ids) -> tuple[int, bool]:
        """The ID of a component where no object was expected, a new one if necessary, and whether it is certain.

        Args:
            maps: what the network finds of each object that may be there, (h,w).
            ids: of the larger components, (h,w).
        """
        similarity = {id: float(probability[component].mean()) for id, probability in maps.items()}
        if similarity:
            id = max(similarity, key=lambda id: similarity[id])
            if similarity[id] > THRESHOLD:
                return id, True
            area = self._tracks[id].area
            # A small part is hard to recognize. It may belong to an object that is hidden.
            if np.count_nonzero(component) < _SMALL * area and np.count_nonzero(ids == id) < 0.5 * area:
                return id, False
        return self._new_id(), True

    def _match(self, component: Mask, ids: Ids, time: float) -> list[int]:
        """The objects that *ids* has at the place of a component. Small parts of others are deleted."""
        tracks = self._tracks
        pixels = np.bincount(ids[component], minlength=self._last_id + 1).tolist()
        area = float(np.count_nonzero(component))
        matching = [id for id, track in tracks.items() if pixels[id] >= _MIN_SHARE * min(area, track.area)]
        largest = max(matching, key=lambda id: pixels[id], default=0)
        for id in matching:
            is_recent = time - tracks[id].first_seen < _MIN_AGE and id not in self._subjects
            if id != largest and is_recent and tracks[id].area < _SMALL * tracks[largest].area:
                del tracks[id]
        return [id for id in matching if id in tracks]

    def _remember(self, ids: Ids, expected: Ids, image: ImageArray, time: float, *, is_apart: bool) -> None:
        """Stores the *ids* (h,w) of a frame for the next ones.

        Args:
            expected: where objects were expected, (h,w).
            is_apart: no objects touch, and none is missing.
        """
        areas, visible = np.bincount(ids.ravel()), visible_ids(ids)
        is_new = not (self._memory and self._tracks.keys() >= {*visible})
        for id in visible:
            track = self._tracks.setdefault(id, _Track(time, time))
            track.last_seen, track.area = time, max(float(areas[id]), _AREA_DECAY * track.area)
        missing = [
            id
            for id, track in self._tracks.items()
            if 0 < time - track.last_seen <= _PLACE_SECONDS and np.count_nonzero(expected == id) > 0.5 * track.area
        ]
        self._expected = np.where((ids == 0) & np.isin(expected, missing), expected, ids)
        if visible and (is_new or (is_apart and time - self._memory[-1].time >= _REMEMBERED_EVERY)):
            self._memory.append(_EarlierFrame(time, ids, limit_size(image, _REMEMBERED_SIDE)))
            del self._memory[:-_REMEMBERED]

    def _segment(self, image: ImageArray, components: Sequence[Mask], expected: Ids) -> dict[int, ProbMap]:
        """What the network finds of each object in the *components*: its map (h,w)."""
        crop, mask = self._encode(image, components), np.any(components, axis=0)
        for frame in self._memory:
            if frame.crop is None:
                frame.crop = self._encode(frame.image, [frame.ids == id for id in self._tracks])
        maps = {}
        for id in self._tracks:
            own = mask & (expected == id)
            known = np.where(own, 0.75, np.where(own.any() & (expected > 0), 0.25, 0.5)) * mask
            memory = [
                self._network.remember(frame.crop, frame.crop.take((frame.ids == id).astype(np.float32)))
                for frame in self._memory
                if frame.crop is not None
            ]
            in_crop = self._network.segment(crop, crop.take(known.astype(np.float32)), memory=memory)
            maps[id] = crop.paste(in_crop, mask.shape)
        return maps

    def _encode(self, image: ImageArray, masks: Iterable[Mask]) -> EncodedCrop:
        box = box_around((mask.astype(np.float32) for mask in masks), (), (image.shape[0], image.shape[1]), MARGIN)
        return self._network.encode(image, box)


def _components(mask: Mask, size: tuple[int, int]) -> list[Mask]:
    """The connected components of a mask (H,W) that may be objects, largest first, each (h,w)."""
    small = resize_mask(mask, size)
    if not small.any():  # the object is smaller than a pixel of the flow
        small = resize(mask.astype(np.float32), size) > 0
    return large_components(small, _MIN_COMPONENT)
