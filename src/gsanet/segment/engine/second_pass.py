"""Segments each key frame again, with a memory of the key frames before and after it (docs/engine.md).

The first pass knows only the past, and nothing at the start of a shot. The second one removes holes and scraps that the
other key frames do not share.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Any, TypeAlias

import numpy as np

from gsanet.segment.engine.cleaning import join_objects
from gsanet.segment.engine.follower import Follower, Hint, ObjectFollower
from gsanet.segment.engine.objects import ClipObject, ObjectManager, ObjectMemory, Role
from gsanet.segment.label_images import label_pixels
from gsanet.segment.motion.frames import FlowLink, FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import WINDOW, continue_flow, window_length
from gsanet.segment.networks.crops import on_grid
from gsanet.segment.networks.tracker import MARGIN, FrameFeatures, Tracker, box_around
from gsanet.segment.settings import SETTINGS
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap

_UNION_ID = 0
"""In the place of an ID: all objects together."""

_Remembered: TypeAlias = dict[int, dict[int, Any]]
"""Results of :meth:`Tracker.remember`, by the index of a key frame and by ID."""


class SecondPass(ObjectFollower):
    """Revises the maps of a *first* follower. The frames must come from :meth:`read_ahead`.

    All subjects of a key frame are one object, and each pixel keeps the nearest ID. With a memory for each ID, a
    belonging that changes its owner would be lost.

    Args:
        long_start: as for :func:`window_length`.
    """

    def __init__(self, first: Follower, network: Tracker, long_start: bool = True) -> None:
        super().__init__(ObjectManager(), network, first.input_side)
        self._first, self._long_start = first, long_start
        self._objects_at: dict[int, ObjectManager] = {}
        """For each key frame between :meth:`read_ahead` and :meth:`step`, by its index."""

    def read_ahead(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Runs the first pass. Yields a key frame with its maps when the next ones of its shot have theirs, too."""
        waiting: deque[FrameState] = deque()
        remembered: _Remembered = {}
        links: deque[FlowLink | None] = deque(maxlen=WINDOW)  # since the last key frame
        passed = 0  # frames before the first waiting key frame. They wait in the next stage.
        source = DeferredErrors(frames)
        for frame in source:
            if frame.link is None:
                while waiting:
                    yield self._release(waiting, remembered)
                remembered.clear()
                passed = 0
            waiting.append(frame)
            links.append(frame.link)
            if frame.is_keyframe:
                frame.to_keyframe = frame.to_keyframe or continue_flow(None, links)
                links.clear()
                frame.maps = self._first.step(frame) if frame.link else self._first.start_shot(frame)
                remembered[frame.info.index] = self._remember(frame)
            while waiting and not self._needs_later_keyframes(waiting[0], passed + len(waiting)):
                passed = 0 if waiting[0].is_keyframe else passed + 1
                yield self._release(waiting, remembered)
        while waiting:
            yield self._release(waiting, remembered)
        source.raise_deferred()

    def _needs_later_keyframes(self, frame: FrameState, count: int) -> bool:
        """Whether the oldest of *count* frames waits for later key frames."""
        return frame.is_keyframe and not frame.is_confirmed and count <= window_length(frame, self._long_start)

    @timed("refine")
    def _remember(self, frame: FrameState) -> dict[int, Any]:
        """The objects of a key frame, in a crop around their finished masks. The first crop serves if it fits."""
        if not (maps := _visible(frame.maps)):
            return {}
        features = FrameFeatures.of(frame, self._network)
        box = on_grid(box_around(maps.values(), (), features.size, MARGIN))
        crop = features.crop(box, self.input_side, np.stack([*maps.values()]))
        features.keep_only(crop)
        together = self._network.remember(crop, crop.take(join_objects([*maps.values()])))
        if len(maps) == 1:
            return dict.fromkeys([_UNION_ID, *maps], together)
        return {_UNION_ID: together} | {id: self._network.remember(crop, crop.take(own)) for id, own in maps.items()}

    def _release(self, waiting: deque[FrameState], remembered: _Remembered) -> FrameState:
        """Takes the oldest *waiting* frame. Forgets the key frames that no later one needs."""
        frame = waiting.popleft()
        if not frame.is_keyframe:
            return frame
        index = frame.info.index
        if frame.link is None:
            frame.next_keyframe = next((own for own in waiting if own.is_keyframe), None)
        self._objects_at[index] = _objects_near(index, remembered)
        for earlier in [own for own in remembered if own <= index][: -SETTINGS.remembered]:
            del remembered[earlier]
        return frame

    @timed("refine")
    def step(self, frame: FrameState) -> ObjectMaps:
        self._objects, maps = self._objects_at.pop(frame.info.index), _visible(frame.maps)
        if not maps and frame.next_keyframe:  # the first pass may have missed the objects, so the memory searches them
            return self.segment_between(frame, {id: 0 * own for id, own in frame.next_keyframe.maps.items()})
        item = next((item for item in self._objects if item.id == _UNION_ID), None)
        if frame.is_confirmed or not (maps and item and item.memory.read(frame.info.index)):
            return frame.maps
        known = [*maps.values()]
        predict = partial(self._predict, frame, hints={item: Hint.from_map(item, join_objects(known))})
        segmented = self._segment_around(frame, known, predict, np.stack(known), is_wide=False)
        if not segmented.objects[item].iou:  # it differs from its memory, but the first pass has seen it
            return frame.maps
        return _split_by_id(self._finish(frame, segmented)[item], maps)


def _split_by_id(probability: ProbMap, maps: ObjectMaps) -> ObjectMaps:
    """Gives each pixel of a map (h,w) to the nearest object in the *maps*."""
    if len(maps) == 1:
        return dict.fromkeys(maps, probability)
    ids = label_pixels(probability > 0, maps)
    return {id: probability * (ids == id) for id in maps}


def _visible(maps: ObjectMaps) -> ObjectMaps:
    return {id: own for id, own in maps.items() if not Hint(own).is_lost}


def _objects_near(index: int, remembered: _Remembered) -> ObjectManager:
    """The objects of the key frame with this *index* and of the nearest other ones, which are their memory."""
    nearest = sorted(remembered, key=lambda own: abs(own - index))[: SETTINGS.remembered + 1]
    objects = ObjectManager()
    for id in sorted({id for own in nearest for id in remembered[own]}):
        memory = ObjectMemory({own: remembered[own][id] for own in nearest if id in remembered[own]})
        objects.add(ClipObject(Role.UNKNOWN, id, memory=memory))
    return objects
