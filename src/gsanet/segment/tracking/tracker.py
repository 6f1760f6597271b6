"""Gives each object of a clip an ID, the same in all frames of a shot.

The IDs of the frame before are warped along the optical flow. Each connected component of the mask gets the IDs that it
covers. Where objects touch, appear or are missing, the second network says which pixels are whose. It remembers earlier
frames, in which the objects were apart. Only past frames are used, so the IDs are the same online and offline.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property

import cv2
import numpy as np

from gsanet.flow.warping import warp_labels
from gsanet.segment.engine.follower import separate_objects
from gsanet.segment.motion.frames import FlowLink
from gsanet.segment.networks.mask_network import MARGIN, EncodedCrop, SecondNetwork, box_around
from gsanet.segment.result import Ids, nearest_label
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
"""Minimum seconds between them."""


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


@dataclass
class _Shot:
    """What is known in a shot."""

    tracks: dict[int, _Track] = field(default_factory=dict)
    ids: Ids | None = None
    """Of the frame before, (h,w)."""
    memory: list[_EarlierFrame] = field(default_factory=list)


class Tracker:
    """Assigns object IDs to the frames of a clip, in frame order.

    Args:
        size: long side of the optical flow, at most.
        open_network: opens the second network. It is called when objects touch, appear or are missing.
    """

    def __init__(self, size: int, open_network: Callable[[], SecondNetwork]) -> None:
        self._size, self._open_network = size, open_network
        self._next_id = 1
        self._number, self._shot = -1, _Shot()
        self._previous_shot: _Shot | None = None
        """The shot before the last cut. It continues if the cut was a flash."""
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
            shot: number of the shot. IDs end with their shot. After a flash, the shot before it continues.

        Returns:
            The ID at each pixel of *mask*, from 1, and 0 elsewhere, (H,W).
        """
        if shot != self._number:
            earlier = self._previous_shot if shot < self._number else None
            self._previous_shot = None if earlier else self._shot
            self._number, self._shot = shot, earlier or _Shot()
        size = limited_size((mask.shape[0], mask.shape[1]), self._size)
        expected = np.zeros(size, np.uint16) if self._shot.ids is None else self._shot.ids
        if link is not None:
            expected = warp_labels(expected, link.backward_flow)
        self._shot.tracks = {
            id: track
            for id, track in self._shot.tracks.items()
            if time - track.last_seen <= _LOST_SECONDS or any(id in frame.ids for frame in self._shot.memory)
        }
        ids = self._assign(_components(mask, size), expected, image, time)
        if not ids.any():
            return np.zeros(mask.shape, np.uint16)
        nearest_ids = cv2.resize(nearest_label(ids), mask.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        return np.where(mask, nearest_ids, np.uint16(0))

    def _assign(self, components: Sequence[Mask], expected: Ids, image: ImageArray, time: float) -> Ids:
        """The ID at each pixel of the *components*, and 0 elsewhere, (h,w)."""
        tracks = self._shot.tracks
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
                if id not in places or _distance(component, places[id]) <= _MAX_GAP * track.area**0.5
            ]
            if own := {*near} & {*matching}:
                ids[component] = nearest_label(np.where(component & np.isin(expected, [*own]), expected, 0))[component]
                continue
            id, certain[component] = self._recognize(component, {id: maps[id] for id in near if id in maps}, ids)
            ids[component] = id
            places.setdefault(id, component)
        self._remember(ids * certain, expected, image, time, is_apart=is_apart)
        return ids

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
            area = self._shot.tracks[id].area
            # A small part is hard to recognize. It may belong to an object that is hidden.
            if np.count_nonzero(component) < _SMALL * area and np.count_nonzero(ids == id) < 0.5 * area:
                return id, False
        self._next_id += 1
        return self._next_id - 1, True

    def _match(self, component: Mask, ids: Ids, time: float) -> list[int]:
        """The objects that *ids* has at the place of a component. Small parts of others are deleted."""
        tracks = self._shot.tracks
        pixels = np.bincount(ids[component], minlength=self._next_id).tolist()
        area = float(np.count_nonzero(component))
        matching = [id for id, track in tracks.items() if pixels[id] >= _MIN_SHARE * min(area, track.area)]
        largest = max(matching, key=lambda id: pixels[id], default=0)
        for id in matching:
            is_recent = time - tracks[id].first_seen < _MIN_AGE
            if id != largest and is_recent and tracks[id].area < _SMALL * tracks[largest].area:
                del tracks[id]
        return [id for id in matching if id in tracks]

    def _remember(self, ids: Ids, expected: Ids, image: ImageArray, time: float, *, is_apart: bool) -> None:
        """Stores the *ids* (h,w) of a frame for the next ones.

        Args:
            expected: where objects were expected, (h,w).
            is_apart: no objects touch, and none is missing.
        """
        shot = self._shot
        areas = np.bincount(ids.ravel())
        visible = [id for id in np.flatnonzero(areas).tolist() if id]
        is_new = not shot.tracks.keys() >= {*visible}
        for id in visible:
            track = shot.tracks.setdefault(id, _Track(time, time))
            track.last_seen, track.area = time, max(float(areas[id]), _AREA_DECAY * track.area)
        missing = [
            id
            for id, track in shot.tracks.items()
            if 0 < time - track.last_seen <= _PLACE_SECONDS and np.count_nonzero(expected == id) > 0.5 * track.area
        ]
        shot.ids = np.where((ids == 0) & np.isin(expected, missing), expected, ids)
        if is_new or (is_apart and visible and time - shot.memory[-1].time >= _REMEMBERED_EVERY):
            shot.memory.append(_EarlierFrame(time, ids, limit_size(image, _REMEMBERED_SIDE)))
            del shot.memory[:-_REMEMBERED]

    def _segment(self, image: ImageArray, components: Sequence[Mask], expected: Ids) -> dict[int, ProbMap]:
        """What the network finds of each object in the *components*: its map (h,w)."""
        crop, mask = self._encode(image, components), np.any(components, axis=0)
        for frame in self._shot.memory:
            if frame.crop is None:
                frame.crop = self._encode(frame.image, [frame.ids == id for id in self._shot.tracks])
        maps = {}
        for id in self._shot.tracks:
            own = mask & (expected == id)
            known = np.where(own, 0.75, np.where(own.any() & (expected > 0), 0.25, 0.5)) * mask
            memory = [
                self._network.remember(frame.crop, frame.crop.take((frame.ids == id).astype(np.float32)))
                for frame in self._shot.memory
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


def _distance(component: Mask, other: Mask) -> float:
    """Distance in pixels between two masks. 0 if *other* is empty."""
    return float(distance_to(other)[component].min()) if other.any() else 0.0
