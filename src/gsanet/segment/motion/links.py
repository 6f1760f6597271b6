"""Links each frame to the one before it by optical flow, and finds shot cuts."""

import numpy as np

from gsanet.flow.color_wheel import Flow
from gsanet.flow.dis import DISFlow
from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import invert_flow, photometric_similarity
from gsanet.segment.motion.frames import FlowLink
from gsanet.segment.motion.neighbors import FrameNeighbors
from gsanet.utils.types import ImageArray

CUT = 0.45
"""Mean confidence below which there is a shot cut. In the thirty videos of DAVIS train it is at least 0.73 between
frames, and at most 0.23 between videos."""

FLASH = 5
"""Longest flash, in frames. A flash looks like two cuts, after which the image from before the first one returns."""


class FlowLinker:
    """Links each frame of a clip to the one before it. Call it in frame order.

    Missing flow is inverted from the other direction, or computed by DIS.

    Args:
        lookahead: whether links have forward flow too.
    """

    def __init__(self, lookahead: bool) -> None:
        self._dis = DISFlow()
        self._lookahead = lookahead
        self._next_flow: Flow | None = None
        self._before_cut: ImageArray | None = None
        self._frames_since_cut = 0
        self.shot = 0
        """Number of the shot of the last frame. A frame after a flash has no link, but belongs to the shot before."""

    def __call__(
        self, frame: FrameNeighbors, forward: Flow | None = None, backward: Flow | None = None
    ) -> FlowLink | None:
        """The link of a frame to the one before. None for the first frame and after a cut.

        Args:
            forward: flow to :attr:`FrameNeighbors.next` if it is available, of any size and in its own pixels.
            backward: flow to :attr:`FrameNeighbors.previous`, likewise.
        """
        forward_flow, self._next_flow = self._next_flow, forward if frame.next is not None else None
        if frame.previous is None:
            return None
        self._frames_since_cut += 1
        if frame.is_duplicate:  # `backward` leads to an earlier frame, but nothing moves between the two
            shape = frame.current.shape[:2]
            zero, ones = np.zeros((*shape, 2), np.float32), np.ones(shape, np.float32)
            return FlowLink(zero, ones, zero, ones) if self._lookahead else FlowLink(zero, ones)
        current, previous = frame.current, frame.previous
        backward_flow, forward_flow = (
            None if flow is None else resize_flow(flow, current.shape[:2]) for flow in (backward, forward_flow)
        )
        if backward_flow is None:
            backward_flow = self._dis(current, previous) if forward_flow is None else invert_flow(forward_flow)
        backward_confidence = photometric_similarity(current, previous, backward_flow)
        if backward_confidence.mean() < CUT:
            self._count_shot(frame, current, previous)
            return None
        if not self._lookahead:
            return FlowLink(backward_flow, backward_confidence)
        if forward_flow is None:
            forward_flow = invert_flow(backward_flow)
        forward_confidence = photometric_similarity(previous, current, forward_flow)
        return FlowLink(backward_flow, backward_confidence, forward_flow, forward_confidence)

    def _count_shot(self, frame: FrameNeighbors, current: ImageArray, previous: ImageArray) -> None:
        """At a cut: starts a new shot, unless the image from before the last cut has returned."""
        # Of a small frame `previous` is the frame itself, which must not stay in memory: copy.
        earlier, self._before_cut = self._before_cut, previous.copy()
        if earlier is not None and self._frames_since_cut <= FLASH:
            flow = self._dis(current, earlier)
            if photometric_similarity(current, earlier, flow).mean() >= CUT:
                self._before_cut = None
        self.shot += -1 if self._before_cut is None else 1
        self._frames_since_cut = 0
