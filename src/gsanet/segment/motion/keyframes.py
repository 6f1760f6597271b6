"""Intervals between key frames, and the maps of the frames in them."""

from collections.abc import Callable, Iterable, Iterator, Sequence

import cv2
import numpy as np

from gsanet.flow.warping import AccumulatedFlow, accumulate_flow, warp
from gsanet.segment.motion.frames import FlowLink, FrameState
from gsanet.utils.masks import THRESHOLD, iou_at_least, object_mask
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import resize


def split_at_keyframes(
    frames: Iterable[FrameState], is_keyframe: Callable[[FrameState], bool]
) -> Iterator[list[FrameState]]:
    """Splits the clip into intervals that end with a key frame, or with the last frame of a shot."""
    interval: list[FrameState] = []
    source = DeferredErrors(frames)
    for frame in source:
        if frame.link is None and interval:
            yield interval
            interval = []
        interval.append(frame)
        if is_keyframe(frame):
            yield interval
            interval = []
    if interval:
        yield interval
    source.raise_deferred()


def masks_agree(
    start: ProbMap,
    end: ProbMap,
    flows: Sequence[tuple[AccumulatedFlow, AccumulatedFlow]],
    overlap: float,
    threshold: float = THRESHOLD,
) -> bool:
    """Whether the masks of two frames, warped to each frame between them, are the same there.

    Args:
        start, end: maps of the frames, (h,w) and (h',w').
        flows: :func:`flows_to_keyframes`.
        overlap: intersection over union from which on two masks count as the same.
        threshold: of these masks.
    """
    # The small size of the flow is enough to compare the masks.
    size = flows[0][0].confidence.shape
    start_mask, end_mask = (
        object_mask(resize(probability, size), threshold).view(np.uint8) for probability in (start, end)
    )
    return all(
        iou_at_least(warp(start_mask, past.flow).view(np.bool_), warp(end_mask, future.flow).view(np.bool_), overlap)
        for past, future in flows
    )


def flows_to_keyframes(links: Sequence[FlowLink]) -> list[tuple[AccumulatedFlow, AccumulatedFlow]]:
    """Flow to the first and to the last of several frames, for each frame between them.

    Args:
        links: of each frame after the first one, including the last, with forward flow.
    """
    to_first = accumulate_flow((link.backward_flow, link.backward_confidence) for link in links[:-1])
    steps_to_last = ((link.forward_flow, link.forward_confidence) for link in reversed(links[1:]))
    to_last = list(accumulate_flow(steps_to_last))[::-1]
    return list(zip(to_first, to_last, strict=True))


def interpolate_maps(
    first: Maps, last: Maps, flows: Iterable[tuple[AccumulatedFlow, AccumulatedFlow]]
) -> Iterator[Maps]:
    """Warps the maps of two frames, (K,h,w) and (K,h',w'), to each frame between them (:func:`flows_to_keyframes`).

    Each pixel is the average of both maps, weighted by the confidence of the flow. The result has the larger size.
    """
    height, width = max(first.shape[1:], last.shape[1:])
    pairs = [[resize(probability, (height, width)) for probability in pair] for pair in zip(first, last, strict=True)]
    for to_first, to_last in flows:
        warped = ((*to_first.warp(past), *to_last.warp(future)) for past, future in pairs)
        yield np.stack([(p * past + f * future) / (p + f) for past, p, future, f in warped])


def total_backward_flow(links: Sequence[FlowLink]) -> AccumulatedFlow:
    """Flow from the last frame of *links* to the frame before them."""
    *_, total = accumulate_flow((link.backward_flow, link.backward_confidence) for link in links)
    return total


def reliable_part(probability: ProbMap, flow: AccumulatedFlow) -> float:
    """The part of an object in which the *flow* that has warped its map (h,w) is reliable, from 0 to 1."""
    mask = object_mask(resize(probability, (flow.confidence.shape[0], flow.confidence.shape[1]))).view(np.uint8)
    around = cv2.dilate(mask, np.ones((9, 9), np.uint8)) > 0  # a part that the flow has missed shows beside the mask
    return max(0, 1 - float((1 - flow.confidence)[around].sum()) / max(1, cv2.countNonZero(mask)))
