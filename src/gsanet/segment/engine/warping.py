"""Maps between key frames for models without a propagation network: the first network alone, SAM 2 and own files.

A frame gets the mean of the maps of two key frames, warped along the optical flow (Zhu et al., "Deep Feature Flow for
Video Recognition", CVPR 2017). Where the two disagree, the model segments the middle frame, too.
"""

from collections.abc import Iterator, Sequence

import numpy as np

from gsanet.segment.engine.follower import Follower
from gsanet.segment.motion.frames import FlowLink, FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import (
    flows_to_keyframes,
    interpolate_maps,
    masks_agree,
    reliable_part,
    total_backward_flow,
)
from gsanet.segment.options import Options
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps


class FlowInterpolator:
    """A :class:`gsanet.segment.engine.loop.Interpolator` that warps the maps of a *follower*."""

    def __init__(self, follower: Follower, options: Options) -> None:
        self._follower, self._options = follower, options

    def start(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """Keeps the *maps* as they are."""
        self._last = maps
        self._links: list[FlowLink] = []
        """Of the frames since the last segmented one."""
        return maps

    def interpolate(self, frames: Sequence[FrameState], maps: ObjectMaps) -> Iterator[ObjectMaps]:
        """Warps the maps from both ends, or halves the interval."""
        options, ids = self._options, sorted({*self._last, *maps})
        for frame in frames[:-1]:
            frame.predicted_iou = frames[-1].predicted_iou
        if not ids:
            yield from ({} for _ in frames[:-1])
        elif len(frames) > 1:
            middle = (len(frames) - 1) // 2
            # An error in a long interval spoils more frames.
            overlap = 1 - (1 - options.keyframe_overlap) * min(1, options.keyframe_interval / len(frames))
            with timed("smooth"):
                flows = flows_to_keyframes([frame.link for frame in frames if frame.link])
                first, last = _stack(self._last, ids), _stack(maps, ids)
                pairs = zip(first, last, strict=True)
                agree = all(masks_agree(*pair, flows, overlap, options.threshold) for pair in pairs)
                between = interpolate_maps(first, last, flows if agree else flows[middle : middle + 1])
                warped = [dict(zip(ids, own, strict=True)) for own in between]
            if not agree:
                in_middle = self._follower.segment_between(frames[middle], warped[0])
                yield from self.interpolate(frames[: middle + 1], in_middle)
                yield from self.interpolate(frames[middle + 1 :], maps)
                return
            yield from warped
        yield self.start(frames[-1], maps)

    def extrapolate(self, frame: FrameState) -> ObjectMaps:
        """Warps the last segmented maps. Where their flow is unreliable, the model segments the *frame*."""
        assert frame.link is not None
        self._links.append(frame.link)
        flow = total_backward_flow(self._links)
        warped = {id: flow.warp(probability)[0] for id, probability in self._last.items()}
        if all(reliable_part(probability, flow) >= self._options.keyframe_overlap for probability in warped.values()):
            return warped
        return self.start(frame, self._follower.segment_between(frame, warped))


def _stack(maps: ObjectMaps, ids: Sequence[int]) -> Maps:
    """The *maps* of these *ids*, (K,h,w). That of an absent object is empty."""
    nothing = np.zeros_like(next(iter(maps.values()), np.zeros((1, 1), np.float32)))
    return np.stack([maps.get(id, nothing) for id in ids])
