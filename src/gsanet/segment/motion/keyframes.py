"""Intervals between key frames."""

import math

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FlowLink, FrameState

WINDOW = 32
"""Frames that may wait for the next key frame with their images. Regular key frames are never further apart."""

_LARGE_WINDOW, _LARGE_FRAME = 16, 1280 * 720
"""Fewer frames wait if they have more pixels, to save memory."""


def window_length(oldest: FrameState, long_start: bool = True) -> int:
    """Number of frames that may wait, from the *oldest* one on. With a *long_start*, a shot begins with the most."""
    is_large = math.prod(oldest.info.size) > _LARGE_FRAME
    return _LARGE_WINDOW if is_large and (oldest.link or not long_start) else WINDOW


def continue_flow(flow: AccumulatedFlow | None, link: FlowLink | None) -> AccumulatedFlow | None:
    """Flow from the frame with this *link* to where the *flow* of the frame before it leads.

    Without a *flow*, it leads to that frame. A cut ends it.
    """
    return link.backward.then(flow) if link else None
