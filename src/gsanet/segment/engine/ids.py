"""Says which object each pixel of the foreground shows, for ``--object`` and ``--hint``.

The IDs of the frame before are warped along the optical flow. Each connected component of the mask gets the IDs that it
covers. Where objects touch, appear or are missing, the second network finds each of them with its own memory. Only past
frames are used. The mask stays as it is, so a choice of objects never adds a pixel, and works with any model.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
from typing import Any, TypeAlias

import cv2
import numpy as np

from gsanet.flow.warping import warp_labels
from gsanet.segment.engine.follower import separate_objects
from gsanet.segment.engine.objects import ClipObject, Detections, ObjectManager, ObjectState
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.mask_network import MARGIN, EncodedCrop, SecondNetwork, box_around
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.things import Kind
from gsanet.segment.result import Ids, nearest_label, visible_ids
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, distance_to, large_components
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, limited_size, resize, resize_mask

_VIEW_SIDE = 1024
"""Long side of the images that wait in a memory."""

Living: TypeAlias = Mapping[ClipObject, ProbMap]
"""The people and animals of a frame, with their maps (h,w)."""


class IdAssigner:
    """Assigns the IDs of the *objects* to the masks of consecutive frames. *size* is the long side of the flow."""

    def __init__(self, objects: ObjectManager, network: SecondNetwork, size: int) -> None:
        self._objects, self._network, self._size = objects, network, size
        self._last: Ids = np.zeros((1, 1), np.uint16)
        self._shot_start = 0.0
        self._viewed = 0.0
        """Time of the newest frame in the memories."""
        self._waited = 0
        """Frames since the network ran."""

    @property
    def _present(self) -> dict[int, ClipObject]:
        return {item.id: item for item in self._objects.in_state(ObjectState.PRESENT)}

    def __call__(self, frame: FrameState, mask: Mask, detections: Detections | None = None) -> Ids:
        """The ID at each pixel of the *mask* (H,W) of the next frame, from 1, and 0 elsewhere."""
        size, time = limited_size((mask.shape[0], mask.shape[1]), self._size), frame.info.time
        if frame.link is None:
            self._objects.retire()
            self._shot_start = time
        components = _components(mask, size)
        if not components:
            for item in self._present.values():
                item.last_seen = time  # the search begins when the mask shows something again
            self._last = np.zeros(size, np.uint16)
            return np.zeros(mask.shape, np.uint16)
        expected = warp_labels(self._last, frame.link.backward_flow) if frame.link else np.zeros(size, np.uint16)
        self._waited += 1
        if self._needs_network(components, expected):
            self._waited, expected = 0, self._segment(frame, np.any(components, axis=0), expected)
        ids, guessed, new = self._assign(components, expected, time)
        for id in visible_ids(ids):
            self._present[id].last_seen = time
        living = cache(partial(self._living, frame, detections, size))
        may_merge = frame.is_keyframe and len(self._new_objects(ids, time)) > 1
        has_merged = may_merge and self._merge_ids(ids, living(), time)
        if new or has_merged or (frame.is_keyframe and time - self._viewed >= SETTINGS.view_interval):
            self._update_objects(frame, ids, components, new, living())
        self._objects.retire(before=time - SETTINGS.searched)
        self._last = ids
        nearest = cv2.resize(nearest_label(ids | guessed), mask.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        return np.where(mask, nearest, np.uint16(0))

    def _needs_network(self, components: Sequence[Mask], expected: Ids) -> bool:
        """Whether the flow leaves a doubt: objects touch or are missing, or a part of the mask is new."""
        matches = [_ids_on(component, expected) for component in components]
        is_apart = all(len(ids) == 1 for ids in matches) and self._present.keys() == set().union(*matches)
        has_new = any(np.mean(expected[component] == 0) > SETTINGS.min_overlap for component in components)
        return bool(self._present) and not is_apart and (self._waited >= SETTINGS.id_interval or has_new)

    def _segment(self, frame: FrameState, mask: Mask, expected: Ids) -> Ids:
        """The *expected* IDs (h,w), corrected where the network finds an object in the *mask* (h,w)."""
        crop, maps = self._encode(frame.image, mask), []
        for id, item in self._present.items():
            own = mask & (expected == id)
            known = np.full(mask.shape, 0.5, np.float32)  # a missing object may be anywhere
            if own.any():
                known[expected > 0] = 1 - SETTINGS.warped_id
                known[own] = SETTINGS.warped_id
            found = self._network.predict(crop, crop.take(known * mask), memory=item.memory.read(frame.info.index))
            is_found = found.visibility >= SETTINGS.visible if own.any() else found.iou >= SETTINGS.certain
            maps.append(crop.paste(found.probability, mask.shape) * is_found)
        separate, ids = separate_objects(np.stack(maps)), np.array([*self._present], np.uint16)
        return np.where(separate.max(0) > THRESHOLD, ids[separate.argmax(0)], expected)

    def _assign(self, components: Sequence[Mask], expected: Ids, time: float) -> tuple[Ids, Ids, list[Mask]]:
        """The IDs (h,w) of the *components*, guesses (h,w) for parts of hidden objects, and the new components."""
        ids, guessed, new = np.zeros_like(expected), np.zeros_like(expected), []
        for component in components:
            covered = [self._present[id] for id in _ids_on(component, expected)]
            near = [item for item in covered if _is_near(item, component, components, expected)]
            if own := [item.id for item in _without_parts(near, time)]:
                ids[component] = nearest_label(np.where(component & np.isin(expected, own), expected, 0))[component]
            elif hidden := [item for item in self._present.values() if _may_be_part(item, component, ids)]:
                guessed[component] = max(hidden, key=lambda item: item.last_seen).id
            else:
                new.append(component)
        return ids, guessed, new

    def _update_objects(
        self, frame: FrameState, ids: Ids, components: Sequence[Mask], new: Sequence[Mask], living: Living
    ) -> None:
        """Admits the *new* components, and adds the frame to the memories. This changes *ids* (h,w) in place."""
        time = self._viewed = frame.info.time
        image = limit_size(frame.image, _VIEW_SIDE)
        for component in new:
            inside = _things_in(component, living)
            largest = max(inside, key=lambda item: float(living[item].sum()), default=None)
            ids[component] = self._objects.admit(time, largest).id
        for id in visible_ids(ids):
            self._split(self._present[id], ids, living, image, time)
        for id in reversed(visible_ids(ids)):
            view = Appearance.of(image, ids == id, self._network)
            ids[ids == id] = self._objects.recognize(self._present[id], view, time).id
        crop = cache(partial(self._encode, image, ids > 0))
        for id in visible_ids(ids):
            item, mask = self._present[id], ids == id
            for thing in _things_in(mask, living):
                item.kind = thing.kind
            is_alone = all(len(visible_ids(ids[own])) == 1 for own in components if mask[own].any())
            if is_alone or not item.memory:
                item.memory.add_lazily(frame.info.index, cache(partial(_remember, self._network, crop, mask)))
                item.areas.append(int(np.count_nonzero(mask)))

    def _living(self, frame: FrameState, things: Detections | None, size: tuple[int, int]) -> Living:
        """The reliable ones. They are searched only if the choice of subjects has not seen this frame."""
        if things is None:
            things = [
                (ClipObject(ObjectState.CANDIDATE, own.kind), own) for own in self._network.find_things(frame.image)
            ]
        return {item: resize(thing.probability, size) for item, thing in things if thing.is_living}

    def _new_objects(self, ids: Ids, time: float) -> list[ClipObject]:
        """The objects in *ids* (h,w) that have just entered the shot, oldest first."""
        visible = (self._present[id] for id in visible_ids(ids))
        return [item for item in visible if item.arrived > max(self._shot_start, time - SETTINGS.view_interval)]

    def _merge_ids(self, ids: Ids, living: Living, time: float) -> bool:
        """Gives the new pieces of each person or animal one ID. Returns whether this has changed *ids* (h,w).

        At the edge of the frame, a backpack and a foot may show before the body between them.
        """
        before = len(self._present)
        for probability in living.values():
            pieces = [item for item in self._new_objects(ids, time) if probability[ids == item.id].mean() > THRESHOLD]
            if sum(piece.kind != Kind.OTHER for piece in pieces) > 1:  # an earlier frame has shown them as two
                continue
            for piece in pieces[1:]:
                ids[ids == piece.id] = pieces[0].id
                pieces[0].memory.clear()  # it shows the other pieces as background
                self._objects.remove(piece)
        return len(self._present) < before

    def _split(self, item: ClipObject, ids: Ids, living: Living, image: ImageArray, time: float) -> None:
        """Changes *ids* (h,w), so that no two people or animals share the ID of an object."""
        mask = ids == item.id
        inside = _things_in(mask, living)
        if len(inside) < 2:
            return
        maps = [np.full(mask.shape, THRESHOLD, np.float32), *(living[thing] for thing in inside)]
        nearest = nearest_label(np.argmax(maps, axis=0).astype(np.uint16)) * mask
        parts = {inside[number - 1]: nearest == number for number in visible_ids(nearest)}

        def resemblance(thing: ClipObject) -> float:
            if item.appearance is None:
                return float(np.count_nonzero(parts[thing]))
            return Appearance.of(image, parts[thing], self._network).similarity(item.appearance)

        for thing in sorted(parts, key=resemblance)[:-1]:  # the most similar one keeps the ID, or else the largest
            ids[parts[thing]] = self._objects.admit(time, thing).id
        item.memory.clear()  # it shows all of them
        item.areas.clear()

    def _encode(self, image: ImageArray, mask: Mask) -> EncodedCrop:
        box = box_around([mask.astype(np.float32)], (), (image.shape[0], image.shape[1]), MARGIN)
        return self._network.encode(image, box)


def _remember(network: SecondNetwork, crop: Callable[[], EncodedCrop], mask: Mask) -> Any:
    return network.remember(crop(), crop().take(mask.astype(np.float32)))


def _is_near(item: ClipObject, component: Mask, components: Sequence[Mask], expected: Ids) -> bool:
    """Whether a *component* is near the one that has most of an object."""
    main = max(components, key=lambda other: np.count_nonzero(expected[other] == item.id))
    return main is component or distance_to(main)[component].min() <= SETTINGS.max_gap * item.area**0.5


def _may_be_part(item: ClipObject, component: Mask, ids: Ids) -> bool:
    """Whether a *component* is small beside an object, most of which is hidden."""
    is_hidden = np.count_nonzero(ids == item.id) < item.area / 2
    return bool(is_hidden and np.count_nonzero(component) < SETTINGS.max_part * item.area)


def _without_parts(touching: Sequence[ClipObject], time: float) -> list[ClipObject]:
    """The *touching* objects without small ones that have just appeared. These were parts of the largest one."""
    largest = max((item.area for item in touching), default=0)

    def is_part(item: ClipObject) -> bool:
        is_new = time - item.arrived < SETTINGS.view_interval
        return is_new and item.kind == Kind.OTHER and item.area < SETTINGS.max_part * largest

    return [item for item in touching if not is_part(item)]


def _things_in(mask: Mask, living: Living) -> list[ClipObject]:
    """The people and animals that lie mostly in a *mask* (h,w)."""
    return [item for item, own in living.items() if own[mask].sum() > THRESHOLD * own.sum()]


def _ids_on(component: Mask, ids: Ids) -> list[int]:
    """The objects that *ids* (h,w) has at the place of a *component* (h,w)."""
    minimum = SETTINGS.min_overlap * np.minimum(np.bincount(ids.ravel()), np.count_nonzero(component))
    pixels = np.bincount(ids[component])
    return [id for id in visible_ids(ids[component]) if pixels[id] >= minimum[id]]


def _components(mask: Mask, size: tuple[int, int]) -> list[Mask]:
    """The connected components of a mask (H,W) that may be objects, largest first, each (h,w)."""
    small = resize_mask(mask, size)
    if not small.any():  # the object is smaller than a pixel of the flow
        small = resize(mask.astype(np.float32), size) > 0
    return large_components(small, SETTINGS.min_component)
