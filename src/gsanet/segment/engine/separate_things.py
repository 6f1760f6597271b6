"""Gives IDs to the things before a backdrop that the networks do not follow, such as lettering."""

import cv2
import numpy as np

from gsanet.segment.backdrop.surface import band_width
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.motion.frames import ObjectMaps
from gsanet.utils.masks import dilated, object_mask, overlapping_components
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


class SeparateThings:
    """Links such things from frame to frame by their overlap. Pieces that are close to each other are one thing."""

    def __init__(self, objects: ObjectManager) -> None:
        self._objects = objects
        self._last: dict[int, Mask] = {}
        """The surroundings of each thing in the last frame, by its ID."""
        self._last_followed: dict[int, Mask] = {}
        """The same for the objects of the networks. A thing keeps its ID when they lose it, or find it anew."""
        self._earlier_ids: dict[int, int] = {}
        """ID of an object of the networks -> the ID that it had before."""
        self._seen: set[int] = set()
        self._own_ids: set[int] = set()
        self._renumbered: dict[int, int] = {}

    def renumber(self, maps: ObjectMaps) -> ObjectMaps:
        """The *maps* of the next frame, with a new ID for each object whose own one was given out here.

        The networks number their objects in another thread. With one counter, IDs would depend on timing.
        """
        for id in sorted(maps.keys() - self._renumbered.keys()):
            self._renumbered[id] = self._new_id() if id in self._own_ids else self._objects.reserve(id)
        return {self._renumbered[id]: probability for id, probability in maps.items()}

    def _new_id(self) -> int:
        self._own_ids.add(id := self._objects.new_id())
        return id

    def start_shot(self) -> None:
        """Gives the things of the next frame new IDs."""
        self._last, self._last_followed = {}, {}

    def restore(self, ids: Ids) -> None:
        """Lets the things of the next frame keep the *ids* (h,w) that a stopped run has stored for it."""
        self._last_followed = {id: dilated(ids == id, band_width(ids.shape)) for id in visible_ids(ids)}

    def add_to(self, maps: ObjectMaps, mask: Mask) -> ObjectMaps:
        """The *maps* of the next frame with one more for each separate thing in its keyed *mask* (h,w)."""
        visible = {self._earlier_ids.get(id, id) for id, probability in maps.items() if object_mask(probability).any()}
        self._last |= {id: region for id, region in self._last_followed.items() if id not in visible}
        followed, band = self._followed(maps, mask, visible), band_width(mask.shape)
        self._last_followed = {id: dilated(object_mask(followed[id]), band) for id in followed if id in visible}
        known = np.any([np.zeros_like(mask), *map(object_mask, followed.values())], axis=0)
        rest, attached = mask & ~known, overlapping_components(mask, dilated(known, band))
        for region in self._last.values():  # a thing stays separate while an object touches it
            attached &= ~overlapping_components(rest & ~dilated(known, 2), region)
        rest &= ~attached
        count, groups = cv2.connectedComponents(dilated(rest, band).view(np.uint8))
        things: dict[int, Mask] = {}
        for group in sorted((groups == label for label in range(1, count)), key=np.count_nonzero, reverse=True):
            id = self._last_id_at(group & rest) or self._new_id()
            things[id] = things.get(id, group) | group
        self._last = things
        for id, group in things.items():
            followed[id] = np.maximum(followed.get(id, 0), group & rest, dtype=np.float32)
        return followed

    def _followed(self, maps: ObjectMaps, mask: Mask, visible: set[int]) -> ObjectMaps:
        """The *maps* at the size of the *mask*. An object that the networks take up later keeps its ID.

        Args:
            visible: the IDs that are taken in this frame.
        """
        followed: ObjectMaps = {}
        for id, probability in maps.items():
            resized = resize(probability, (mask.shape[0], mask.shape[1]))
            if id not in self._seen and (pixels := object_mask(resized) & mask).any():
                self._seen.add(id)
                if (earlier := self._last_id_at(pixels)) and earlier not in visible:
                    visible.add(earlier)
                    self._earlier_ids[id] = earlier
            kept_id = self._earlier_ids.get(id, id)
            followed[kept_id] = np.maximum(followed.get(kept_id, 0), resized)
        return followed

    def _last_id_at(self, pixels: Mask) -> int:
        """The thing of the last frame in whose surroundings a third of the *pixels* lie, or more; 0 without one."""
        shares = {id: float(region[pixels].mean()) for id, region in self._last.items()}
        return max((id for id in shares if shares[id] > 1 / 3), key=shares.__getitem__, default=0)
