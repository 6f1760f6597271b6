"""Removes loose pieces and holes that show for a few frames only (docs/engine.md).

Points of each piece are followed into the frames before and after it. Where a point keeps its color, the map of that
frame votes. So no frame votes against a ball that is too fast for the flow, a hand that enters, or a gap that opens.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import COLOR_DIFFERENCE
from gsanet.segment.motion.frames import FinishedFrame
from gsanet.segment.motion.keyframes import window_length
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, label_components, object_mask
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask

Points = NDArray[np.float32]
"""x and y from 0 to 1, (n,2)."""

_MAX_POINTS = 200
"""Of a piece, at most."""


class _Voter(NamedTuple):
    """What remains of a frame for the votes. Its arrays are small."""

    image: ImageArray
    probability: ImageArray
    """Before this cleaning, from 0 to 255."""
    flow: Flow
    """To the frame before it."""
    camera_flow: Flow
    """The median of that flow, (2,)."""

    @classmethod
    def of(cls, frame: FinishedFrame) -> _Voter:
        """Of a *frame* before this cleaning."""
        image = frame.reduced
        levels = cv2.convertScaleAbs(cv2.resize(frame.probability, image.shape[1::-1]), alpha=255)
        flow = frame.link.backward_flow if frame.link else np.zeros((1, 1, 2), np.float32)
        return cls(image, levels, flow, np.median(flow[::16, ::16], axis=(0, 1)))


def remove_flicker(frames: Iterable[FinishedFrame], radius: int, threshold: float) -> Iterator[FinishedFrame]:
    """Cleans the maps of the *frames*. One with a loose piece or a hole waits for up to *radius* later ones."""
    source, vote = DeferredErrors(frames), _ShotVote(radius, threshold)
    for frame in source:
        if frame.link is None:
            yield from vote.release(has_ended=True)
            vote = _ShotVote(radius, threshold)
        vote.add(frame)
        yield from vote.release(has_ended=False)
    yield from vote.release(has_ended=True)
    source.raise_deferred()


class _ShotVote:
    """The frames of one shot that vote, and those that wait."""

    def __init__(self, radius: int, threshold: float) -> None:
        self._radius, self._threshold = radius, threshold
        self._voters: deque[_Voter] = deque(maxlen=2 * radius + 1)
        self._waiting: deque[tuple[FinishedFrame, bool]] = deque()
        """Frames, and whether each has a loose piece or a hole."""

    def add(self, frame: FinishedFrame) -> None:
        """Adds the next frame."""
        self._voters.append(_Voter.of(frame))
        self._waiting.append((frame, _has_small_outline(object_mask(frame.probability, self._threshold))))

    def release(self, *, has_ended: bool) -> Iterator[FinishedFrame]:
        """Yields the frames that need no further vote."""
        while self._waiting:
            frame, has_pieces = self._waiting[0]
            later = min(self._radius, window_length(frame) // 3)  # these frames wait with their images
            if has_pieces and not has_ended and len(self._waiting) <= later:
                return
            if has_pieces and len(self._voters) > 1:
                voters, position = [*self._voters], len(self._voters) - len(self._waiting)
                past, future = voters[position::-1][: self._radius + 1], voters[position:]
                # Rule "flicker vote"
                frame = replace(frame, probability=_clean(frame.probability, self._threshold, past, future))
            self._waiting.popleft()
            yield frame


def _has_small_outline(mask: Mask) -> bool:
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    max_area = SETTINGS.large_component * int(np.count_nonzero(mask))
    return len(outlines) > 1 and min(map(cv2.contourArea, outlines)) < max_area


@timed("smooth")
def _clean(probability: ProbMap, threshold: float, past: Sequence[_Voter], future: Sequence[_Voter]) -> ProbMap:
    """A map (h,w) without the pieces and holes that are outvoted. *past* and *future* both begin with its frame."""
    mask = object_mask(probability, threshold)
    max_area = SETTINGS.large_component * np.count_nonzero(mask)
    majority = threshold + (1 - threshold) / 3  # a simple one would fill narrow gaps
    for is_object in (True, False):
        side, wrong = mask == is_object, np.zeros_like(mask)
        for piece in _small_components(side, max_area, is_object):
            if (_mean_vote(_points_of(piece), past, future) > majority) != is_object:
                wrong |= piece
        if wrong.any():  # its soft rim goes, too
            is_nearest = distance_to(wrong) < distance_to(side & ~wrong)
            probability = np.where(is_nearest, np.float32(not is_object), probability)
            mask ^= wrong
    return probability


def _small_components(mask: Mask, max_area: float, is_object: bool) -> Iterator[Mask]:
    """The small pieces of a *mask* (h,w). A gap at the border is no hole."""
    labels, areas = label_components(mask, connectivity=8 if is_object else 4)
    areas = areas[1:]
    for index in np.flatnonzero(areas < min(max_area, int(areas.max(initial=0)))):
        piece = labels == index + 1
        if is_object or not (piece[[0, -1]].any() or piece[:, [0, -1]].any()):
            yield piece


def _points_of(piece: Mask) -> Points:
    pixels = cv2.findNonZero(piece.view(np.uint8)).reshape(-1, 2)
    return np.asarray((pixels[:: 1 + len(pixels) // _MAX_POINTS] + 0.5) / piece.shape[::-1], np.float32)


def _mean_vote(points: Points, past: Sequence[_Voter], future: Sequence[_Voter]) -> float:
    """The probability of some *points* over time. They move by themselves or with the camera, whichever fits better.

    Beside a fast subject, the flow drags the background along.
    """
    colors = _sample(past[0].image, points)
    votes = (_votes(colors, _trajectory(points, past, future, rests)) for rests in (False, True))
    return float(max(votes, key=len).mean()) / 255


def _votes(colors: ImageArray, trajectory: Iterable[tuple[_Voter, Points]]) -> ImageArray:
    """The levels (m,) of the maps at points that still have their *colors* (n,3), in frames in which most do."""
    votes = []
    for voter, points in trajectory:
        is_same = cv2.absdiff(_sample(voter.image, points), colors).mean(1) <= COLOR_DIFFERENCE
        is_same &= ((points >= 0) & (points <= 1)).all(1)
        if is_same.mean() > 0.5:
            votes.append(_sample(voter.probability, points[is_same]))
    return np.concatenate(votes)


def _trajectory(
    points: Points, past: Sequence[_Voter], future: Sequence[_Voter], rests: bool
) -> Iterator[tuple[_Voter, Points]]:
    """The places of *points* in each frame. If their piece *rests*, only the camera moves them."""

    def step_back(frame: _Voter, places: Points) -> Points:
        steps = frame.camera_flow if rests else _sample(frame.flow, places)
        return np.asarray(steps / frame.flow.shape[1::-1], np.float32)

    yield past[0], points
    places = points
    for later, earlier in pairwise(past):
        places = places + step_back(later, places)
        yield earlier, places
    places = points
    for later in future[1:]:
        places = places - step_back(later, places - step_back(later, places))  # inverts the flow
        yield later, places


def _sample[Array: (NDArray[np.uint8], NDArray[np.float32])](values: Array, points: Points) -> Array:
    """Of an array (h,w) or (h,w,K)."""
    pixels = points * np.array(values.shape[1::-1], np.float32) - np.float32(0.5)
    return cv2.remap(values, pixels[None], None, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)[0]
