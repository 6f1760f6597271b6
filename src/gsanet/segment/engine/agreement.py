"""Decides what the object of a shot is, from what the first network finds in several frames."""

from collections.abc import Iterable, Sequence

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.utils.masks import object_mask, weighted_mean
from gsanet.utils.types import ProbMap

_MIN_CERTAINTY = 0.4
"""Of an object. Below it, all frames together show nothing."""

_CLEAR = 0.75
"""Overlap with the object from which on a frame shows it clearly, relative to the frame with the largest overlap."""

_SAME_OBJECT = 0.7
"""Minimum part of the object that the first clear frame shows, too. Otherwise, something else was found there."""

_NOTHING = 1e-6
"""Keeps the overlap of two empty maps at 0."""


def agree_on_object(
    found: Sequence[ProbMap], backward: Sequence[AccumulatedFlow], forward: Sequence[AccumulatedFlow]
) -> list[ProbMap]:
    """Moves each map (h,w) of the first network towards what it finds in all of the first key frames of a shot.

    In single frames it may find something else: before the object moves or enters the frame, or where a part of
    something else moves. What it finds before the first frame that shows the object clearly does not count.

    Args:
        backward: flow from each key frame but the first to the one before it.
        forward: flow from each key frame to the next one.
    """
    if len(found) < 2:
        return [*found]
    earlier = _cumulative_sums(found, backward[: len(found) - 1])
    later = _cumulative_sums(found[::-1], forward[len(found) - 2 :: -1])[::-1]
    agreed = [
        _binarize((past + future - own) / (past_weight + future_weight - 1))
        for own, (past, past_weight), (future, future_weight) in zip(found, earlier, later, strict=True)
    ]
    overlaps = [
        float(np.minimum(own, all_frames).sum() / (np.maximum(own, all_frames).sum() + _NOTHING))
        for own, all_frames in zip(found, agreed, strict=True)
    ]
    first = next(number for number, overlap in enumerate(overlaps) if overlap >= _CLEAR * max(overlaps))
    # No memory helps in the first clear frame, so it keeps only what the others also show.
    common = np.minimum(found[first], agreed[first])
    is_same = np.count_nonzero(object_mask(common)) > _SAME_OBJECT * np.count_nonzero(agreed[first])
    means = [np.float32(0.5) * (own + all_frames) for own, all_frames in zip(found, agreed, strict=True)]
    return [*map(np.zeros_like, found[:first]), common if is_same else agreed[first], *means[first + 1 :]]


def _binarize(mean: ProbMap) -> ProbMap:
    """The object in the *mean* of several maps, 0 and 1, (h,w)."""
    return (mean > 0.5 * max(weighted_mean(mean, mean), _MIN_CERTAINTY)).astype(np.float32)


def _cumulative_sums(maps: Sequence[ProbMap], flows: Iterable[AccumulatedFlow]) -> list[tuple[ProbMap, ProbMap]]:
    """For each map the sum of it and all maps before it, warped along the flow, and the sum of their weights."""
    sums = [(maps[0], np.ones_like(maps[0]))]
    for probability, flow in zip(maps[1:], flows, strict=True):
        (total, confidence), (weight, _) = map(flow.warp, sums[-1])
        sums.append((probability + confidence * total, 1 + confidence * weight))
    return sums
