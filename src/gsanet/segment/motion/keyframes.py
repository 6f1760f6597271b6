"""Intervals between key frames."""

import math
from collections.abc import Callable, Iterable, Iterator

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.frames import FlowLink, FrameState
from gsanet.utils.threads import DeferredErrors

WINDOW = 32
"""Frames that may wait for the next key frame with their images. Regular key frames are never further apart."""

_LARGE_WINDOW, _LARGE_FRAME = 16, 1280 * 720
"""Fewer frames wait if they have more pixels, to save memory."""


def window_length(oldest: FrameState, long_start: bool = True) -> int:
    """Number of frames that may wait, from the *oldest* one on. With a *long_start*, a shot begins with the most."""
    is_large = math.prod(oldest.info.size) > _LARGE_FRAME
    return _LARGE_WINDOW if is_large and (oldest.link or not long_start) else WINDOW


def split_at_keyframes(
    frames: Iterable[FrameState], is_keyframe: Callable[[FrameState], bool]
) -> Iterator[tuple[list[FrameState], bool]]:
    """Splits the clip into intervals that end with a key frame, or with the last frame of a shot.

    The second value says whether an interval has such an end. Frames beyond the window come alone, without one.
    """
    interval: list[FrameState] = []
    source = DeferredErrors(frames)
    for frame in source:
        if frame.link is None and interval:
            yield interval, True
            interval = []
        interval.append(frame)
        if is_keyframe(frame):
            yield interval, True
            interval = []
        elif len(interval) >= window_length(frame):
            yield [interval.pop(0)], False
    if interval:
        yield interval, True
    source.raise_deferred()


def continue_flow(flow: AccumulatedFlow | None, links: Iterable[FlowLink | None]) -> AccumulatedFlow | None:
    """Flow from the frame of the last link to where the *flow* of the frame before the first one leads.

    Without a *flow*, it leads to that frame. A cut ends it.
    """
    for link in links:
        flow = link.backward.then(flow) if link else None
    return flow
