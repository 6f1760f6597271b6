"""Segments every frame with the propagation network, key frames included (docs/engine.md)."""

from collections import deque
from collections.abc import Iterator

import numpy as np

from gsanet.segment.engine.follower import Follower, separate_objects
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.flow_propagator import FlowPropagator
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.propagation.propagator import Propagator
from gsanet.utils.threads import checkpoint
from gsanet.utils.types import ProbMap
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import resize


class Interpolator:
    """Gives each frame its maps, from those that a *follower* has for the key frames. Each map has a propagator."""

    def __init__(self, follower: Follower, plan: EnginePlan, network: PropagationNetwork | None) -> None:
        self._follower, self._plan, self._network = follower, plan, network
        self._last_iou: float | None = None

    def propagate(self, frames: deque[FrameState], keyframe: Keyframe, maps: ObjectMaps) -> Iterator[FrameState]:
        """Yields the next *frames* with their maps, and then the *keyframe* after them. The queue is emptied.

        Args:
            maps: the follower's maps of the key frame.
        """
        if keyframe.link:
            self._set_keyframe(keyframe, maps)
        while frames:
            yield self._add_maps(frames.popleft(), keyframe.predicted_iou)
        checkpoint()
        keyframe.maps = self._finish_keyframe(keyframe, maps) if keyframe.link else self._start(keyframe, maps)
        self._last_iou = keyframe.predicted_iou
        yield keyframe

    def extrapolate(self, frame: FrameState) -> FrameState:
        """The next *frame* with its maps, if it cannot wait for a key frame."""
        return self._add_maps(frame, self._last_iou)

    def _add_maps(self, frame: FrameState, predicted_iou: float | None) -> FrameState:
        checkpoint()
        frame.predicted_iou = predicted_iou  # the follower replaces it if it checks the frame
        frame.maps = self._step(frame)
        self._last_iou = frame.predicted_iou
        return frame

    def _start(self, frame: Keyframe, maps: ObjectMaps) -> ObjectMaps:
        """Begins a shot. If the next key frame has maps, it takes the place of the frame before this one."""
        following = frame.next_keyframe
        later = following if self._network and following and following.first_maps else None
        last_maps = later.first_maps if later else maps
        self._last = (later or frame).info
        self._propagators = {id: self._new_propagator(probability) for id, probability in last_maps.items()}
        self._size = next((probability.shape[:2] for probability in maps.values()), frame.info.size)
        """Of the maps of the last key frame."""
        if later is None:
            return maps
        self._set_keyframe(frame, maps)
        return self._finish_keyframe(frame, maps)

    def _finish_keyframe(self, frame: Keyframe, maps: ObjectMaps) -> ObjectMaps:
        """Segments the key frame with these *maps*. An object without a map has left since the last one."""
        self._propagators, self._last = {id: self._propagators[id] for id in maps}, frame.info
        return self._separate({id: propagator.finish_keyframe() for id, propagator in self._propagators.items()})

    def _step(self, frame: FrameState) -> ObjectMaps:
        """Segments the next frame. If more is uncertain than the plan allows, the follower corrects it."""
        frame.restore_image()
        self._last = frame.info
        maps = self._separate({id: propagator.step(frame) for id, propagator in self._propagators.items()})
        # Rule "doubtful frame"
        if all(propagator.doubt < self._plan.max_doubt for propagator in self._propagators.values()):
            return maps
        corrected = self._follower.segment_between(frame, maps)
        return self._separate({id: self._propagators[id].correct(corrected.get(id, 0 * maps[id])) for id in maps})

    def _set_keyframe(self, frame: Keyframe, maps: ObjectMaps) -> None:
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
