"""The regular key frames of a clip, and the intervals between key frames."""

import math
from collections.abc import Iterable, Iterator

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FinishedFrame, FlowLink, FrameState

WINDOW = 32
"""Frames that may wait for the next key frame with their images. Regular key frames are never further apart."""

_LARGE_WINDOW, _LARGE_FRAME = 16, 1280 * 720
"""Fewer frames wait if they have more pixels, to save memory."""


def mark_keyframes(frames: Iterable[FrameState], interval: int, *, online: bool = False) -> Iterator[FrameState]:
    """Makes key frames of the first frame of each shot, and of one frame in each *interval*.

    They depend only on frame indices and shot cuts, wherever in the clip *frames* begin.

    Args:
        online: the first frame of a shot shows no motion, so the second one is a key frame, too.
    """
    previous_block, has_motion = -1, True
    for frame in frames:
        block = frame.info.index // interval
        is_keyframe = block != previous_block or frame.link is None or not has_motion
        previous_block, has_motion = block, not (online and frame.link is None)
        yield frame.as_keyframe(shows_motion=has_motion) if is_keyframe else frame


def window_length(oldest: FrameState | FinishedFrame, long_start: bool = True) -> int:
    """Number of frames that may wait, from the *oldest* one on. With a *long_start*, a shot begins with the most."""
    is_large = math.prod(oldest.info.size) > _LARGE_FRAME
    return _LARGE_WINDOW if is_large and (oldest.link or not long_start) else WINDOW


def continue_flow(flow: AccumulatedFlow | None, link: FlowLink | None) -> AccumulatedFlow | None:
    """Flow from the frame with this *link* to where the *flow* of the frame before it leads.

    Without a *flow*, it leads to that frame. A cut ends it.
    """
    return link.backward.then(flow) if link else None
