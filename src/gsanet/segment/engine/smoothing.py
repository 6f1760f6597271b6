"""Temporal smoothing: averages the probability maps of neighboring frames after warping them along the flow.

Most errors of a network that sees single frames last for one frame: a missed part, or an added one. So each map is
averaged with those of all earlier frames and of a few later ones. The weights differ from pixel to pixel. They are zero
where the flow leads to another color, as at motion boundaries and occlusions. The average starts anew at each shot cut.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from gsanet.flow.warping import warp
from gsanet.segment.motion.frames import FinishedFrame
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize

PAST_WEIGHT = 0.85
"""Weight of all earlier frames together; the frame itself has the rest. Chosen on the development split."""

PAST_WEIGHT_ONLINE = 0.65
"""The same without later frames. A higher weight would make the mask lag behind changes."""

FUTURE_WEIGHT = 0.8
"""Weight of the later frames, relative to 1 for the frame and its past. Chosen on the development split."""

LOOKAHEAD = 3
"""Minimum number of later frames in the average. Up to twice as many frames wait. One frame scores 0.4 points of J&F
less, and more than three score the same."""


class _PendingFrame(NamedTuple):
    """A frame that waits for later ones."""

    frame: FinishedFrame
    current: ProbMap
    """Its map, resized to the size of the flow."""
    average: ProbMap
    """Average of :attr:`current` and the maps before it."""


def smooth_over_time(frames: Iterable[FinishedFrame], lookahead: int = LOOKAHEAD) -> Iterator[FinishedFrame]:
    """Replaces the probability map of each frame by the temporal average.

    Args:
        frames: in order, with their links.
        lookahead: minimum number of later frames, up to a shot cut or the end. The links need forward flow then. With
            0 only earlier frames count, and no frame waits.
    """
    past_weight = PAST_WEIGHT if lookahead else PAST_WEIGHT_ONLINE
    pending: list[_PendingFrame] = []
    average = np.zeros((0, 0), np.float32)
    source = DeferredErrors(frames)
    for frame in source:
        finished = []
        with timed("smooth"):
            current = resize(frame.probability, frame.reduced.shape[:2])
            if frame.link is None:
                finished += _add_future(pending, len(pending))
                average = current
            else:
                past = warp(average, frame.link.backward_flow)
                average = _blend(current, past, past_weight, frame.link.backward.confidence)
            pending.append(_PendingFrame(frame, current, average))
            # One backward pass over all pending frames finishes half of them: two steps per frame for any lookahead.
            # The first frame of a shot does not wait for the others, because it may be the first mask.
            starts_shot = pending[0].frame.link is None
            if len(pending) >= (lookahead + 1 if starts_shot else 2 * lookahead):
                finished += _add_future(pending, max(len(pending) - lookahead, 1))
        yield from finished
    yield from _add_future(pending, len(pending))
    source.raise_deferred()


def _add_future(pending: list[_PendingFrame], count: int) -> list[FinishedFrame]:
    """Removes the first *count* pending frames, and averages them with the frames after them."""
    if not pending:
        return []
    changes = [pending[-1].average - pending[-1].current]
    future = pending[-1].current
    for waiting, next_frame in reversed(list(pairwise(pending))):
        link = next_frame.frame.link
        assert link is not None and link.forward_flow is not None and link.forward_confidence is not None
        warped = warp(future, link.forward_flow)
        weight = FUTURE_WEIGHT * link.forward_confidence
        changes.append((waiting.average + weight * warped) / (1 + weight) - waiting.current)
        future = _blend(waiting.current, warped, PAST_WEIGHT, link.forward_confidence)
    finished = [
        replace(frame, probability=_add_change(frame.probability, change))
        for (frame, _, _), change in zip(pending[:count], reversed(changes), strict=False)
    ]
    del pending[:count]
    return finished


def _blend(current: ProbMap, warped: ProbMap, weight: float, confidence: ProbMap) -> ProbMap:
    """Weighted mean of a frame's map and the warped average. *weight* applies where the confidence is 1."""
    warped_weight = weight * confidence
    return ((1 - weight) * current + warped_weight * warped) / (1 - weight + warped_weight)


def _add_change(probability: ProbMap, change: ProbMap) -> ProbMap:
    """Adds a change of lower resolution. Details of the map are kept, because only the change is enlarged."""
    size = (probability.shape[0], probability.shape[1])
    return np.clip(probability + resize(change, size), 0, 1)
