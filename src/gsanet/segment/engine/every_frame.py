"""Segments every frame with the propagation network, key frames included (docs/engine.md)."""

from collections import deque
from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.engine.follower import Follower, separate_objects
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.options import Options
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.propagator import Propagator
from gsanet.segment.settings import SETTINGS
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import resize


class NetworkInterpolator:
    """A :class:`gsanet.segment.engine.loop.Interpolator` with a :class:`Propagator` for each object of a *follower*.

    Distractors keep their map of the key frame.
    """

    def __init__(self, follower: Follower, options: Options) -> None:
        assert follower.propagation is not None
        self._follower, self._network = follower, follower.propagation
        self._side = round(SETTINGS.propagation_scale * follower.input_side)
        self._max_doubt = SETTINGS.max_doubt * (1 - options.keyframe_overlap)

    def start(self, frame: FrameState, maps: Maps) -> Maps:
        """The first frame has no frame before it. The next key frame takes that place, if it was segmented."""
        if frame.previews and (later := frame.previews[0]).probability is not None:
            self._propagators = [Propagator(self._network, MaskedImage(later.image, later.probability), self._side)]
            return next(self.interpolate([frame], maps))
        objects = maps[self._follower.objects]
        self._propagators = [Propagator(self._network, MaskedImage(frame.image, own), self._side) for own in objects]
        return maps

    def interpolate(self, frames: Sequence[FrameState], maps: Maps) -> Iterator[Maps]:
        """Segments the *frames* in order."""
        keyframe, self._key_maps = frames[-1], maps
        for propagator, probability in zip(self._propagators, maps[self._follower.objects], strict=True):
            propagator.set_keyframe(keyframe.pixels, probability)
        frames = deque(frames)  # a finished frame is released
        while (frame := frames.popleft()) is not keyframe:
            frame.predicted_iou = keyframe.predicted_iou
            yield self.extrapolate(frame)
        yield self._join([propagator.finish_keyframe() for propagator in self._propagators])

    def extrapolate(self, frame: FrameState) -> Maps:
        """Segments one frame. If the network is in doubt, the second network corrects it."""
        maps = self._join([propagator.step(frame.pixels) for propagator in self._propagators])
        if all(propagator.doubt < self._max_doubt for propagator in self._propagators):
            return maps
        corrected = self._follower.segment_between(frame, maps)[self._follower.objects]
        return self._join([own.correct(new) for own, new in zip(self._propagators, corrected, strict=True)])

    @timed("propagate")
    def _join(self, objects: Sequence[ProbMap]) -> Maps:
        """The maps of all *objects* and of the distractors, with the size of those of the key frame."""
        _, height, width = self._key_maps.shape
        maps = separate_objects(np.stack([resize(probability, (height, width)) for probability in objects]))
        return np.concatenate([maps, self._key_maps[len(maps) :]])
