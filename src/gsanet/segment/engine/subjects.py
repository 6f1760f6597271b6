"""Chooses the subjects of a shot among its whole things (docs/engine.md).

The first network finds what moves or stands out, often only a head or an arm. The second one sees whole people and
animals. Each of them is linked from key frame to key frame, and gets one decision from all frames that show it.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import TypeAlias

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.settings import SETTINGS
from gsanet.segment.motion.frames import FlowLink, FrameState
from gsanet.segment.motion.keyframes import total_backward_flow
from gsanet.segment.networks.mask_network import SecondNetwork
from gsanet.segment.networks.things import Kind, Thing
from gsanet.utils.masks import iou_at_least, object_mask, weighted_mean
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

WEIGHTS = np.array([4.01, -0.61, 0.42, -0.16, -0.91, -5.49, 3.82, -1.04, -3.16])
"""Logistic regression on :func:`subject_features`. ``python -m training.things.choice`` fits it."""

_MAX_WAITING = 48
"""Frames that wait with their images. Without a limit, slow motion would take gigabytes."""


def subject_features(things: Sequence[Thing], found: ProbMap) -> NDArray[np.float64]:
    """Evidence that each of K *things* is a subject, (K,9), from what the first network has *found* (h,w)."""
    maps = np.stack([thing.probability for thing in things])
    found = resize(found, (maps.shape[1], maps.shape[2]))
    areas, found_on = maps.sum((1, 2)), (maps * found).sum((1, 2))
    rows, columns = np.meshgrid(*(np.linspace(-1, 1, side, dtype=np.float32) for side in found.shape), indexing="ij")
    share, mean = found_on / (found.sum() + 1), found_on / areas
    return np.column_stack(
        [
            mean,
            share,
            [thing.prominence for thing in things],
            np.log(areas / areas[found_on.argmax()]).clip(max=0),  # size beside the main thing
            [np.hypot(weighted_mean(rows, own), weighted_mean(columns, own)) for own in maps],  # from the middle
            np.concatenate([maps[:, 0], maps[:, -1], maps[:, :, 0], maps[:, :, -1]], 1).mean(1),  # cut by the frame
            [thing.score for thing in things],
            mean[found_on.argmax()] * (1 - share),  # how clearly something else is found
            np.ones(len(things)),
        ]
    )


@dataclass
class _Track:
    """One thing in several key frames."""

    first_seen: float
    due: float
    """Time until which it has to stay. A thing that leaves before is a passer-by."""
    is_passer_by: bool = False
    evidence: float = 0
    """Sum of the logits that it is a subject, each less :attr:`EngineSettings.sure`."""

    @property
    def is_subject(self) -> bool:
        return self.evidence > 0 and not self.is_passer_by


_Seen: TypeAlias = tuple[Thing, _Track]


class _ShotTracks:
    """Links the people and animals of one shot from key frame to key frame.

    Args:
        stay: seconds for which a newcomer has to stay beside earlier subjects.
        kind: as for :func:`choose_subjects`.
    """

    def __init__(self, stay: float, kind: int | None) -> None:
        self._stay, self._kind = stay, kind
        self._last: list[_Seen] = []
        self._time = 0.0
        """Of the last key frame."""
        self._has_subject = False
        self.links: list[FlowLink] = []
        """Of the frames since the last key frame."""

    def add(self, things: Sequence[Thing], found: ProbMap, time: float) -> list[_Seen]:
        """The people and animals among the *things* of the next key frame, with their tracks."""
        flow = total_backward_flow(self.links) if self._last else None
        before = [(object_mask(flow.warp(thing.probability)[0]), track) for thing, track in self._last if flow]
        self._last, self.links = [], []
        for thing, logit in zip(things, subject_features(things, found) @ WEIGHTS if things else (), strict=True):
            if thing.kind == Kind.OTHER:
                continue
            mask = object_mask(thing.probability)
            same = (track for other, track in before if iou_at_least(mask, other, SETTINGS.same_object))
            track = next(same, _Track(time, time + self._stay * self._has_subject))
            track.evidence += logit - SETTINGS.sure if self._kind is None else (thing.kind == self._kind) - 0.5
            self._last.append((thing, track))
        for _, track in before:
            track.is_passer_by = self._time < track.due and not any(track is own for _, own in self._last)
        self._time = time
        self._has_subject |= any(track.is_subject for _, track in self._last)
        return self._last


def choose_subjects(
    frames: Iterable[FrameState], network: SecondNetwork, lookahead: float, kind: int | None = None
) -> Iterator[FrameState]:
    """Adds the whole subjects to what the first network has found in each key frame.

    Args:
        lookahead: seconds for which a new thing is watched, while its frames wait. Online, it is 0.
        kind: all things of this :class:`Kind` are the subjects, and nothing else is.
    """
    waiting: deque[tuple[FrameState, list[_Seen]]] = deque()
    source = DeferredErrors(frames)
    for frame in source:
        if frame.link is None:
            shot = _ShotTracks(min(SETTINGS.stay, lookahead) if kind is None else 0, kind)
        else:
            shot.links.append(frame.link)
        seen = []
        if frame.is_keyframe and frame.found is not None:
            seen = shot.add(network.find_things(frame.image), frame.found, frame.info.time)
        waiting.append((frame, seen))
        while waiting and (frame.info.time - _newest_arrival(*waiting[0]) >= lookahead or len(waiting) > _MAX_WAITING):
            yield _pop(waiting, kind)
    while waiting:
        yield _pop(waiting, kind)
    source.raise_deferred()


def with_mask_of(frame: FrameState, find: Callable[[ImageArray], ProbMap]) -> FrameState:
    """Averages what the first network has found in a key frame with the map of another one that needs no motion."""
    if frame.is_keyframe and frame.found is not None:
        other = find(frame.image)
        frame.found = np.mean([resize(frame.found, (other.shape[0], other.shape[1])), other], axis=0)
    return frame


def _newest_arrival(frame: FrameState, seen: Sequence[_Seen]) -> float:
    """Time at which the newest thing in a frame appeared. At the start of a shot, all is new."""
    return max((track.first_seen for _, track in seen), default=-np.inf) if frame.link else frame.info.time


def _pop(waiting: deque[tuple[FrameState, list[_Seen]]], kind: int | None) -> FrameState:
    """The oldest frame with its subjects. At the start of a shot, it gets the key frames that wait, too."""
    frame = _with_subjects(*waiting.popleft(), kind)
    if frame.link is None:
        same_shot = takewhile(lambda item: item[0].link is not None, waiting)
        frame.previews = [_with_subjects(later, seen, kind) for later, seen in same_shot if later.is_keyframe]
    return frame


def _with_subjects(frame: FrameState, seen: Sequence[_Seen], kind: int | None) -> FrameState:
    if frame.found is None or not frame.is_keyframe:
        return frame
    size = (frame.found.shape[0], frame.found.shape[1])
    subjects = np.zeros(size, np.float32)
    for thing, track in seen:
        if track.is_subject:
            subjects = np.minimum(subjects + resize(thing.probability, size), 1)
    return replace(frame, found=np.maximum(subjects, frame.found) if kind is None else subjects, subjects=subjects)
