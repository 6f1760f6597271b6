"""Gives IDs to the things before a backdrop that the networks do not follow, such as lettering."""

import cv2
import numpy as np

from gsanet.segment.backdrop.things import band_width
from gsanet.segment.engine.objects import ObjectManager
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
        self._earlier_ids: dict[int, int] = {}
        """ID of an object of the networks -> the ID that it had as a separate thing."""
        self._seen: set[int] = set()

    def start_shot(self) -> None:
        """Gives the things of the next frame new IDs."""
        self._last = {}

    def add_to(self, maps: ObjectMaps, mask: Mask) -> ObjectMaps:
        """The *maps* of the next frame with one more for each separate thing in its keyed *mask* (h,w)."""
        followed = self._followed(maps, mask)
        known = np.any([np.zeros_like(mask), *map(object_mask, followed.values())], axis=0)
        rest, attached = mask & ~known, overlapping_components(mask, known)
        for own in self._last.values():  # a thing stays separate while an object touches it
            attached &= ~overlapping_components(rest & ~dilated(known, 2), own)
        rest &= ~attached
        count, groups = cv2.connectedComponents(dilated(rest, band_width(mask.shape)).view(np.uint8))
        things: dict[int, Mask] = {}
        for group in sorted((groups == label for label in range(1, count)), key=np.count_nonzero, reverse=True):
            id = self._last_id_at(group & rest) or self._objects.new_id()
            things[id] = things.get(id, group) | group
        self._last = things
        for id, group in things.items():
            followed[id] = np.maximum(followed.get(id, 0), group & rest, dtype=np.float32)
        return followed

    def _followed(self, maps: ObjectMaps, mask: Mask) -> ObjectMaps:
        """The *maps* at the size of the *mask*. An object that the networks take up later keeps its ID."""
        followed = {}
        for id, probability in maps.items():
            own = resize(probability, (mask.shape[0], mask.shape[1]))
            if id not in self._seen and (pixels := object_mask(own) & mask).any():
                self._seen.add(id)
                if (earlier := self._last_id_at(pixels)) and earlier not in self._earlier_ids.values():
                    self._earlier_ids[id] = earlier
            followed[self._earlier_ids.get(id, id)] = own
        return followed

    def _last_id_at(self, pixels: Mask) -> int:
        """The thing of the last frame in whose surroundings a third of the *pixels* lie, or more; 0 without one."""
        shares = {id: float(own[pixels].mean()) for id, own in self._last.items()}
        return max((id for id in shares if shares[id] > 1 / 3), key=shares.__getitem__, default=0)
