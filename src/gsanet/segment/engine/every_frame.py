"""Segments every frame with the propagation network, key frames included (docs/engine.md)."""

from collections import deque
from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.engine.follower import Follower, separate_objects
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.options import Options
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.flow_propagator import FlowPropagator
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.propagation.propagator import Propagator
from gsanet.segment.settings import SETTINGS
from gsanet.utils.types import ProbMap
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import resize


class Interpolator:
    """Gives each frame its maps, from those that a *follower* has for the key frames. Each map has a propagator."""

    def __init__(self, follower: Follower, options: Options, network: PropagationNetwork | None) -> None:
        self._follower, self._network, self._is_fast = follower, network, options.is_fast
        self._max_doubt, self._threshold = 1 - options.keyframe_overlap, options.threshold
        self._scales = SETTINGS.fast_propagation_scales if options.is_fast else (SETTINGS.propagation_scale,) * 2

    def start(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """Begins a shot. If the next key frame has maps, it takes the place of the frame before this one."""
        later = frame.next_keyframe if self._network and frame.next_keyframe and frame.next_keyframe.maps else None
        self._last = (later or frame).info
        self._propagators = {id: self._new_propagator(own) for id, own in (later.maps if later else maps).items()}
        self._size = next((own.shape[:2] for own in maps.values()), frame.info.size)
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
        """Segments the next frame. If more is uncertain than ``keyframe_overlap`` allows, the follower corrects it."""
        frame.restore_image()
        self._last = frame.info
        maps = self._separate({id: propagator.step(frame) for id, propagator in self._propagators.items()})
        if all(propagator.doubt < self._max_doubt for propagator in self._propagators.values()):
            return maps
        corrected = self._follower.segment_between(frame, maps)
        return self._separate({id: self._propagators[id].correct(corrected.get(id, 0 * maps[id])) for id in maps})

    def _set_keyframe(self, frame: FrameState, maps: ObjectMaps) -> None:
        self._size = next((own.shape[:2] for own in maps.values()), self._size)
        nothing = np.zeros(self._size, np.float32)
        for id in maps.keys() - self._propagators.keys():
            self._propagators[id] = self._new_propagator(nothing)
        for id, propagator in self._propagators.items():
            propagator.set_keyframe(frame, maps.get(id, nothing))

    def _new_propagator(self, probability: ProbMap) -> Propagator | FlowPropagator:
        """For an object with this map in the last frame."""
        if self._network is None:
            return FlowPropagator(self._last.index, probability, self._threshold)
        assert self._last.image is not None, "the pipeline keeps no images"
        min_side, side = (round(scale * self._follower.input_side) for scale in self._scales)
        first = MaskedImage(as_rgb(self._last.image), probability)
        return Propagator(self._network, first, side, min_side, is_fast=self._is_fast)

    def _separate(self, maps: ObjectMaps) -> ObjectMaps:
        """The *maps* with the size of those of the key frame. Each pixel belongs to one of them at most."""
        if not maps:
            return {}
        separate = separate_objects(np.stack([resize(probability, self._size) for probability in maps.values()]))
        return dict(zip(maps, separate, strict=True))
