"""Segments every frame with the propagation network, key frames included (docs/engine.md)."""

from collections import deque
from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.engine.follower import Follower, separate_objects
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.flow_propagator import FlowPropagator
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.propagation.propagator import Propagator
from gsanet.utils.types import ProbMap
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import resize


class Interpolator:
    """Gives each frame its maps, from those that a *follower* has for the key frames. Each map has a propagator."""

    def __init__(self, follower: Follower, plan: EnginePlan, network: PropagationNetwork | None) -> None:
        self._follower, self._plan, self._network = follower, plan, network

    def start(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """Begins a shot. If the next key frame has maps, it takes the place of the frame before this one."""
        following = frame.next_keyframe
        later = following if self._network and following and following.first_maps else None
        last_maps = later.first_maps if later else maps
        self._last = (later or frame).info
        self._propagators = {id: self._new_propagator(probability) for id, probability in last_maps.items()}
        self._size = next((probability.shape[:2] for probability in maps.values()), frame.info.size)
        """Of the maps of the last key frame."""
        return next(self.interpolate([frame], maps)) if later else maps

    def interpolate(self, frames: Sequence[FrameState], maps: ObjectMaps) -> Iterator[ObjectMaps]:
        """Segments the next *frames*. The last of them is a key frame with these *maps*.

        An object without a map in it leaves during the frames.
        """
        keyframe = frames[-1]
        self._set_keyframe(keyframe, maps)
        frames = deque(frames)  # a finished frame is released
        while (frame := frames.popleft()) is not keyframe:
            frame.predicted_iou = keyframe.predicted_iou
            yield self.extrapolate(frame)
        self._propagators, self._last = {id: self._propagators[id] for id in maps}, keyframe.info
        yield self._separate({id: propagator.finish_keyframe() for id, propagator in self._propagators.items()})

    def extrapolate(self, frame: FrameState) -> ObjectMaps:
        """Segments the next frame. If more is uncertain than the plan allows, the follower corrects it."""
        frame.restore_image()
        self._last = frame.info
        maps = self._separate({id: propagator.step(frame) for id, propagator in self._propagators.items()})
        if all(propagator.doubt < self._plan.max_doubt for propagator in self._propagators.values()):
            return maps
        corrected = self._follower.segment_between(frame, maps)
        return self._separate({id: self._propagators[id].correct(corrected.get(id, 0 * maps[id])) for id in maps})

    def _set_keyframe(self, frame: FrameState, maps: ObjectMaps) -> None:
        self._size = next((probability.shape[:2] for probability in maps.values()), self._size)
        nothing = np.zeros(self._size, np.float32)
        for id in maps.keys() - self._propagators.keys():
            self._propagators[id] = self._new_propagator(nothing)
        for id, propagator in self._propagators.items():
            propagator.set_keyframe(frame, maps.get(id, nothing))

    def _new_propagator(self, probability: ProbMap) -> Propagator | FlowPropagator:
        """For an object with this map in the last frame."""
        if self._network is None:
            return FlowPropagator(self._last.index, probability, self._plan.threshold)
        assert self._last.image is not None, "the pipeline keeps no images"
        min_side, side = self._plan.propagation_sides
        first = MaskedImage(as_rgb(self._last.image), probability)
        return Propagator(self._network, first, side, min_side, warps=self._plan.warps)

    def _separate(self, maps: ObjectMaps) -> ObjectMaps:
        """The *maps* with the size of those of the key frame. Each pixel belongs to one of them at most."""
        if not maps:
            return {}
        separate = separate_objects(np.stack([resize(probability, self._size) for probability in maps.values()]))
        return dict(zip(maps, separate, strict=True))
