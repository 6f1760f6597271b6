"""Segments each key frame again, with a memory of the key frames before and after it (docs/engine.md).

The first pass knows only the past, and nothing at the start of a shot. The second one removes holes and scraps that the
other key frames do not share.
"""

from functools import partial

import numpy as np

from gsanet.segment.engine.cleaning import join_objects
from gsanet.segment.engine.first_pass import UNION_ID, visible_maps
from gsanet.segment.engine.follower import Hint, ObjectFollower
from gsanet.segment.engine.objects import ClipObject, ObjectManager, ObjectMemory, Role
from gsanet.segment.label_images import label_pixels
from gsanet.segment.motion.frames import Keyframe, ObjectMaps, Remembered
from gsanet.segment.networks.tracker import Tracker
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap


class SecondPass(ObjectFollower):
    """Revises the maps of the first pass (:mod:`gsanet.segment.engine.first_pass`).

    All subjects of a key frame are one object, and each pixel keeps the nearest ID. With a memory for each ID, a
    belonging that changes its owner would be lost.
    """

    def __init__(self, network: Tracker, input_side: int, *, gsanet_chooses: bool = False) -> None:
        super().__init__(ObjectManager(), network, input_side, gsanet_chooses=gsanet_chooses)

    @timed("refine")
    def step(self, frame: Keyframe) -> ObjectMaps:
        self._objects, maps = _remembered_objects(frame.neighbors), visible_maps(frame)
        if not maps and frame.next_keyframe:  # the first pass may have missed the objects, so the memory searches them
            nothing = {id: 0 * probability for id, probability in frame.next_keyframe.first_maps.items()}
            return self.segment_between(frame, nothing)  # rule "empty first frame"
        item = next((item for item in self._objects if item.id == UNION_ID), None)
        if frame.is_confirmed or not (maps and item and item.memory.read(frame.info.index)):
            return frame.first_maps
        known = [*maps.values()]
        predict = partial(self._predict, frame, hints={item: Hint.from_map(item, join_objects(known))})
        segmented = self._segment_around(frame, known, predict, np.stack(known), is_wide=False)
        if not segmented.objects[item].iou:  # it differs from its memory, but the first pass has seen it
            return frame.first_maps
        return _split_by_id(self._finish(frame, segmented)[item], maps)  # rule "second pass"


def _split_by_id(probability: ProbMap, maps: ObjectMaps) -> ObjectMaps:
    """Gives each pixel of a map (h,w) to the nearest object in the *maps*."""
    if len(maps) == 1:
        return dict.fromkeys(maps, probability)
    ids = label_pixels(probability > 0, maps)
    return {id: probability * (ids == id) for id in maps}


def _remembered_objects(remembered: Remembered) -> ObjectManager:
    """The objects of some key frames, which are their memory."""
    objects = ObjectManager()
    for id in sorted({id for entries in remembered.values() for id in entries}):
        memory = ObjectMemory({index: entries[id] for index, entries in remembered.items() if id in entries})
        objects.add(ClipObject(Role.UNKNOWN, id, memory=memory))
    return objects
