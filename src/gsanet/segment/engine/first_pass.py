"""Tracks the subjects through the key frames of a shot, and remembers them for the second pass."""

from collections.abc import Iterable
from typing import Any

import numpy as np

from gsanet.segment.engine.cleaning import join_objects
from gsanet.segment.engine.follower import Follower, Hint
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps, Remembered
from gsanet.segment.motion.keyframes import window_length
from gsanet.segment.networks.crops import on_grid
from gsanet.segment.networks.tracker import MARGIN, FrameFeatures, Tracker, box_around
from gsanet.segment.settings import SETTINGS
from gsanet.utils.timing import timed

UNION_ID = 0
"""In the place of an ID: all objects together."""


class FirstPass:
    """Runs a *follower* on the key frames of one shot.

    Args:
        long_start: as for :func:`window_length`.
    """

    def __init__(self, follower: Follower, network: Tracker, long_start: bool = True) -> None:
        self._follower, self._network, self._long_start = follower, network, long_start
        self._remembered: Remembered = {}

    def track(self, frame: Keyframe) -> None:
        """Sets the first maps of the next key frame."""
        if not frame.is_confirmed:
            frame.first_maps = self._follower.step(frame) if frame.link else self._follower.start_shot(frame)
        self._remembered[frame.info.index] = self._remember(frame)

    def holds(self, frame: Keyframe, count: int) -> bool:
        """Whether a key *frame*, the oldest of *count* tracked frames, waits for later key frames."""
        return not frame.is_confirmed and count <= window_length(frame, self._long_start)

    def release(self, frame: Keyframe, later: Iterable[FrameState]) -> None:
        """Gives a key frame the memory of the nearest ones. Forgets those that the *later* frames do not need."""
        index, remembered = frame.info.index, self._remembered
        if frame.link is None:
            frame.next_keyframe = next((other for other in later if isinstance(other, Keyframe)), None)
        nearest = sorted(remembered, key=lambda other: abs(other - index))[: SETTINGS.remembered + 1]
        frame.neighbors = {other: remembered[other] for other in nearest}
        for earlier in [other for other in remembered if other <= index][: -SETTINGS.remembered]:
            del remembered[earlier]

    @timed("refine")
    def _remember(self, frame: Keyframe) -> dict[int, Any]:
        """The objects of a key frame, in a crop around their finished masks. The first crop serves if it fits."""
        if not (maps := visible_maps(frame)):
            return {}
        features = FrameFeatures.of(frame, self._network)
        box = on_grid(box_around(maps.values(), (), features.size, MARGIN))
        crop = features.crop(box, self._follower.input_side, np.stack([*maps.values()]))
        features.keep_only(crop)
        together = self._network.remember(crop, crop.take(join_objects([*maps.values()])))
        if len(maps) == 1:
            return dict.fromkeys([UNION_ID, *maps], together)
        return {UNION_ID: together} | {id: self._network.remember(crop, crop.take(maps[id])) for id in maps}


def visible_maps(frame: Keyframe) -> ObjectMaps:
    """The first maps of a key frame, without those of lost objects."""
    return {id: probability for id, probability in frame.first_maps.items() if not Hint(probability).is_lost}
