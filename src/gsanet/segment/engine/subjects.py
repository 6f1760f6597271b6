"""Chooses the subjects of a shot among its whole things (docs/engine.md).

The first network finds what moves or stands out, often only a head or an arm. The second one sees whole people and
animals. Each of them is linked from key frame to key frame, and gets one decision from all frames that show it. If its
first second leaves a doubt, samples from the rest of the shot vote, too.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import islice, takewhile
from typing import NamedTuple, TypeAlias

import numpy as np

from gsanet.segment.engine.evidence import Evidence, touching_or_moving
from gsanet.segment.engine.objects import ClipObject, ObjectManager, ObjectState, Votes
from gsanet.segment.motion.evidence_maps import EvidenceMaps
from gsanet.segment.motion.frames import FlowLink, FrameInfo, FrameState
from gsanet.segment.motion.keyframes import total_backward_flow
from gsanet.segment.motion.links import CUT
from gsanet.segment.networks.mask_network import SecondNetwork
from gsanet.segment.networks.things import Thing
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import CERTAIN, distance_to, iou_at_least, object_mask, wide_parts
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_MAX_WAITING = 48
"""Frames that wait with their images. Without a limit, slow motion would take gigabytes."""

Sampler: TypeAlias = Callable[[FrameInfo, Sequence[float]], Iterable[FrameState]]
"""Returns the frames that are these seconds after a frame, with what the first network finds in them."""


class _KeyFrame(NamedTuple):
    """A key frame, and the object of each of its things."""

    evidence: Evidence
    objects: list[ClipObject]


class _Shot:
    """Links the people and animals of a shot from key frame to key frame. Arguments: see :func:`choose_subjects`."""

    def __init__(self, objects: ObjectManager, network: SecondNetwork, kind: int | None, sample: Sampler) -> None:
        self._objects, self._network, self._kind, self._sample = objects, network, kind, sample
        self._recent: deque[_KeyFrame] = deque(maxlen=2)
        self._links: list[FlowLink] = []
        """Of the frames since the last key frame."""
        self._clearest: list[Evidence] = []
        """The key frame with the highest votes, as soon as there is one."""
        self._samples: list[Evidence] = []
        self._sampled = -np.inf

    def add(self, frame: FrameState) -> _KeyFrame | None:
        """Adds the next frame. Returns None unless it is a key frame."""
        self._links += [frame.link] if frame.link else []
        if not frame.is_keyframe or frame.found is None:
            return None
        evidence = Evidence(frame, self._network)
        objects = self._link_things(frame, evidence.things)
        for item, thing, vote in zip(objects, evidence.things, evidence.votes, strict=True):
            item.votes.total += vote if self._kind is None else (thing.kind == self._kind) - 0.5
            item.votes.count += 1
        self._objects.add_detections(frame.info.index, [*zip(objects, evidence.things, strict=True)])
        self._clearest = [max([*self._clearest, evidence], key=lambda own: own.strength)]
        self._recent.append(_KeyFrame(evidence, objects))
        self._links = []
        return self._recent[-1]

    def _link_things(self, frame: FrameState, things: Sequence[Thing]) -> list[ClipObject]:
        """For each of the *things* in the next key frame, the object that the flow leads to it, or a new candidate."""
        before = []
        if self._recent and (last := self._recent[-1]).objects:
            flow = frame.to_keyframe or total_backward_flow(self._links)
            masks = (object_mask(flow.warp(thing.probability)[0]) for thing in last.evidence.things)
            before = [*zip(last.objects, masks, strict=True)]
        known = [
            next((item for item, other in before if iou_at_least(mask, other, SETTINGS.same_object)), None)
            for mask in (object_mask(thing.probability) for thing in things)
        ]
        has_subject = any(item and item.votes.score > 0 for item in known)
        objects: list[ClipObject] = []
        for item, thing in zip(known, things, strict=True):
            if item is None or item in objects:  # two things that come from one keep its votes
                votes = item.votes if item else Votes(frame.info.time, has_subject)
                item = self._objects.add(ObjectState.CANDIDATE, thing.kind)
                item.votes = votes
            objects.append(item)
        return objects

    def with_subjects(self, frame: FrameState, key: _KeyFrame | None) -> FrameState:
        """The frame with its subjects, and without what other frames show to be a passer-by or background."""
        if key is None:
            return frame
        evidence, is_reliable = key.evidence, False
        found, subjects = evidence.found, np.zeros_like(evidence.found)
        for thing, item in zip(evidence.things, key.objects, strict=True):
            if self._kind is None and not item.votes.is_reviewed:
                self._review(item)
            probability = resize(thing.probability, found.shape[:2])
            if evidence.time < item.votes.passes_until:
                found = found * (probability < CERTAIN)
            elif item.votes.score > 0:
                subjects = np.minimum(subjects + probability, 1)
                is_reliable |= thing.score >= SETTINGS.reliable
        neighbor, background = self._neighbor(evidence), np.zeros_like(found)
        changed, moved = evidence.motion(neighbor)
        shows_room = is_reliable and neighbor is not None
        if self._kind is not None:
            found = subjects
        elif not is_reliable and self._is_furniture(evidence, object_mask(subjects if subjects.any() else found)):
            found = subjects = np.zeros_like(found)  # an empty room
        elif subjects.any():
            # A part of a subject that the first network does not find may rest, or belong to the room.
            samples = self._current_samples() if lacks_parts(object_mask(found), subjects) else self._samples
            background = evidence.background([*self._clearest, *samples])
            found, subjects = found * (1 - background), subjects * (1 - background)
            if shows_room:
                kept = touching_or_moving(found, subjects, changed)
                found *= distance_to(kept) < SETTINGS.part_width * found.shape[1]
        maps = EvidenceMaps(found, subjects, background, changed, moved)
        return replace(
            frame, found=np.maximum(subjects, found), subjects=subjects, evidence=maps, shows_room=shows_room
        )

    def _review(self, item: ClipObject) -> None:
        """Lets later frames vote: a newcomer may only pass by, and somebody who rests may act later."""
        now, visible = self._recent[-1]
        if item.votes.is_newcomer and item.votes.score > 0:
            item.votes.is_reviewed = True
            if item not in visible:
                item.votes.passes_until = now.time
                return
            for later in self._sample_shot(SETTINGS.samples[:1]):
                if later.strength and not later.votes_for(now, visible.index(item), 0):
                    item.votes.passes_until = later.time
        elif -SETTINGS.doubt < item.votes.score <= 0 and item in visible:
            number = visible.index(item)
            if now.things[number].score >= SETTINGS.reliable:
                votes = sum(
                    vote for later in self._later() for vote in later.votes_for(now, number, SETTINGS.same_appearance)
                )
                item.votes.is_reviewed, item.votes.later = True, max(0, votes)

    def _neighbor(self, evidence: Evidence) -> Evidence | None:
        """The newest key frame beside this one."""
        return next((key.evidence for key in reversed(self._recent) if key.evidence is not evidence), None)

    def _is_furniture(self, evidence: Evidence, mask: Mask) -> bool:
        """Whether what a *mask* (h,w) shows stands still, and is background in frames that have a subject."""
        neighbor = self._neighbor(evidence)
        if not mask.any() or (neighbor and evidence.unchanged(neighbor)[mask].mean() < SETTINGS.still):
            return False
        return bool(evidence.background([*self._clearest, *self._later()])[mask].mean() >= SETTINGS.still)

    def _later(self) -> list[Evidence]:
        """Samples of the rest of the shot."""
        return [sample for sample in self._current_samples() if sample.time > self._recent[-1].evidence.time]

    def _current_samples(self) -> list[Evidence]:
        """Samples of the shot. New ones are taken when the last one is reached."""
        now = self._recent[-1].evidence.time
        if now >= self._sampled + max(SETTINGS.samples, default=0):
            self._samples, self._sampled = self._sample_shot(SETTINGS.samples), now
        return self._samples

    def _sample_shot(self, seconds: Sequence[float]) -> list[Evidence]:
        """The frames these *seconds* after the newest key frame, up to the first one that shows another place."""
        now = self._recent[-1].evidence
        samples = (Evidence(frame, self._network) for frame in self._sample(now.info, seconds))
        return [*takewhile(lambda sample: now.overlap(sample) >= CUT, samples)]


def choose_subjects(
    frames: Iterable[FrameState],
    objects: ObjectManager,
    network: SecondNetwork,
    lookahead: float,
    kind: int | None = None,
    sample: Sampler = lambda *_: (),
) -> Iterator[FrameState]:
    """Adds the whole subjects to what the first network has found in each key frame.

    Args:
        objects: each person and animal joins them.
        lookahead: seconds for which a new thing is watched, while its frames wait. Online, it is 0.
        kind: all things of this :class:`Kind` are the subjects, and nothing else is.
        sample: reads later frames of the clip. Without it, the frames that wait decide alone.
    """
    waiting: deque[tuple[FrameState, _KeyFrame | None]] = deque()

    def pop() -> FrameState:
        oldest = shot.with_subjects(*waiting.popleft())
        if oldest.link is None:
            oldest.previews = [shot.with_subjects(later, key) for later, key in waiting if key]
        return oldest

    source = DeferredErrors(frames)
    for frame in source:
        if frame.link is None:
            while waiting:
                yield pop()
            shot = _Shot(objects, network, kind, sample)
        waiting.append((frame, shot.add(frame)))
        while waiting and _has_waited(waiting, lookahead):
            yield pop()
    while waiting:
        yield pop()
    source.raise_deferred()


def lacks_parts(mask: Mask, subjects: ProbMap) -> bool:
    """Whether a *mask* (h,w) lacks larger parts of the *subjects* (h,w)."""
    whole = object_mask(subjects)
    return bool(wide_parts(whole & ~mask, SETTINGS.part_width).sum() > SETTINGS.missing * whole.sum())


def with_mask_of(frame: FrameState, find: Callable[[ImageArray], ProbMap]) -> FrameState:
    """Averages what the first network has found in a key frame with the map of another one that needs no motion."""
    if frame.is_keyframe and frame.found is not None:
        other = find(frame.image)
        frame.found = np.mean([resize(frame.found, (other.shape[0], other.shape[1])), other], axis=0)
    return frame


def _has_waited(waiting: Sequence[tuple[FrameState, _KeyFrame | None]], lookahead: float) -> bool:
    """Whether the frames after the oldest *waiting* one say enough about it."""
    (oldest, key), (newest, _) = waiting[0], waiting[-1]
    if not lookahead or len(waiting) > _MAX_WAITING:
        return True
    if oldest.link is None:  # at the start of a shot, all is new, and the memory needs a later key frame
        has_preview = any(later for _, later in islice(waiting, 1, None))
        return has_preview and newest.info.time - oldest.info.time >= lookahead
    return key is None or all(newest.info.time - item.votes.since >= lookahead for item in key.objects)
