"""Segments every frame with the propagation network, key frames included (docs/engine.md)."""

from collections import deque
from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.engine.follower import Follower, separate_objects
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.options import Options
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.propagator import Propagator
from gsanet.segment.settings import SETTINGS
from gsanet.utils.timing import timed
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import resize


class NetworkInterpolator:
    """A :class:`gsanet.segment.engine.loop.Interpolator` with a :class:`Propagator` for each map of a *follower*."""

    def __init__(self, follower: Follower, options: Options) -> None:
        assert follower.propagation is not None
        self._follower, self._network = follower, follower.propagation
        self._side = round(SETTINGS.propagation_scale * follower.input_side)
        self._max_doubt = SETTINGS.max_doubt * (1 - options.keyframe_overlap)

    def start(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """The first frame has no frame before it. The next key frame takes that place, if it was segmented."""
        later = frame.previews[0] if frame.previews and frame.previews[0].maps else None
        self._last_image = (later or frame).pixels
        self._propagators = {
            id: self._new_propagator(MaskedImage((later or frame).image, probability))
            for id, probability in (later.maps if later else maps).items()
        }
        self._size = next((own.shape[:2] for own in maps.values()), frame.image.shape[:2])
        """Of the maps of the last key frame."""
        return next(self.interpolate([frame], maps)) if later else maps

    def interpolate(self, frames: Sequence[FrameState], maps: ObjectMaps) -> Iterator[ObjectMaps]:
        """Segments the *frames* in order. An object without a map in the key frame leaves during them."""
        keyframe = frames[-1]
        self._size = next((own.shape[:2] for own in maps.values()), self._size)
        nothing = np.zeros(self._size, np.float32)
        for id in maps.keys() - self._propagators.keys():
            self._propagators[id] = self._new_propagator(MaskedImage(as_rgb(self._last_image), nothing))
        for id, propagator in self._propagators.items():
            propagator.set_keyframe(keyframe.pixels, maps.get(id, nothing))
        frames = deque(frames)  # a finished frame is released
        while (frame := frames.popleft()) is not keyframe:
            frame.predicted_iou = keyframe.predicted_iou
            yield self.extrapolate(frame)
        self._propagators, self._last_image = {id: self._propagators[id] for id in maps}, keyframe.pixels
        yield self._separate({id: propagator.finish_keyframe() for id, propagator in self._propagators.items()})

    def extrapolate(self, frame: FrameState) -> ObjectMaps:
        """Segments one frame. If the network is in doubt, the second network corrects it."""
        self._last_image, propagators = frame.pixels, self._propagators
        maps = self._separate({id: propagator.step(frame.pixels) for id, propagator in propagators.items()})
        if all(propagator.doubt < self._max_doubt for propagator in propagators.values()):
            return maps
        corrected = self._follower.segment_between(frame, maps)
        return self._separate(maps | {id: propagators[id].correct(own) for id, own in corrected.items()})

    def _new_propagator(self, first: MaskedImage) -> Propagator:
        return Propagator(self._network, first, self._side)

    @timed("propagate")
    def _separate(self, maps: ObjectMaps) -> ObjectMaps:
        """The *maps* with the size of those of the key frame. Each pixel belongs to one of them at most."""
        if not maps:
            return {}
        separate = separate_objects(np.stack([resize(probability, self._size) for probability in maps.values()]))
        return dict(zip(maps, separate, strict=True))
