"""Decides which whole things of a shot are in the masks (docs/engine.md).

GSA-Net finds what moves or stands out, often only a head or a lid. The detector sees whole things. Each of
them is linked from key frame to key frame, and gets one decision from all frames that show it. If its first second
leaves a doubt, samples from the rest of the shot vote, too.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import takewhile
from typing import NamedTuple

import numpy as np

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.backdrop.surface import border_of
from gsanet.segment.engine.association import around, lacks_parts, match_masks, share_in
from gsanet.segment.engine.evidence import Evidence
from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.motion.frames import DetectedSubject, FrameInfo, FrameState, Keyframe
from gsanet.segment.motion.links import CUT
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import Tracker
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import CERTAIN, THRESHOLD, distance_to, large_components, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize, resize_mask

_MAX_WAITING = 48
"""Frames that wait with their images. Without a limit, slow motion would take gigabytes."""

type Sampler = Callable[[FrameInfo, Sequence[float]], Iterable[Keyframe]]
"""Returns the frames that are these seconds after a frame, with what GSA-Net finds in them."""


@dataclass(eq=False)
class Votes:
    """What the frames of a shot say about a thing."""

    since: float = 0
    """Time of the first vote."""
    is_newcomer: bool = False
    """It appeared beside a subject."""
    total: float = 0
    """Sum of the votes for a subject."""
    count: int = 0
    apart: int = 0
    """Key frames in which it consists of separate pieces."""
    is_reviewed: bool = False
    is_rejected: bool | None = None
    """At its first decision. That is one more vote, so that scenery with a mean near 0 does not appear later."""
    later: float = 0
    """Sum of the votes in samples."""
    passes_until: float = -np.inf
    """Time at which it has left, if it is a passer-by."""

    @classmethod
    def of_stored(cls, thing: Detection, mask: Mask) -> Votes:
        """Stands for the votes of a stopped run, which has chosen the things in this *mask* (H,W)."""
        pixels = object_mask(thing.probability)
        vote = SETTINGS.nearly_sure * (1 if share_in(pixels, resize_mask(mask, pixels.shape[:2])) > THRESHOLD else -1)
        return cls(total=vote * SETTINGS.remembered, count=SETTINGS.remembered, is_reviewed=True)

    @property
    def score(self) -> float:
        """Positive for a subject."""
        # Rule "first rejection"
        return (self.total - SETTINGS.nearly_sure * bool(self.is_rejected)) / self.count + self.later

    def record_decision(self) -> None:
        """Keeps the first decision that rests on more than one key frame."""
        if self.is_rejected is None and self.count > 1:
            self.is_rejected = bool(self.score <= 0)

    @property
    def stays_apart(self) -> bool:
        """Whether most key frames show it in pieces. A post in front of it divides it only for a moment."""
        return self.apart > max(1, self.count / 2)


class _VotedFrame(NamedTuple):
    """A key frame, and the votes for each of its things."""

    evidence: Evidence
    votes: list[Votes]

    def withdraw_votes(self) -> None:
        """Takes back its votes for furniture. They would outweigh the few key frames after a person has entered."""
        for votes, thing, vote in zip(self.votes, self.evidence.things, self.evidence.votes, strict=True):
            if thing.kind == Kind.OTHER:
                votes.total -= max(0, vote)  # rule "withdrawn votes"


class SubjectChoice:
    """Links the things of one shot from key frame to key frame, and chooses its subjects by their votes.

    Args:
        sample: reads later frames of the clip. Without it, the frames that wait decide alone.
    """

    def __init__(self, network: Tracker, plan: EnginePlan, sample: Sampler = lambda *_: ()) -> None:
        self._network, self._plan, self._kind, self._sample = network, plan, plan.kind, sample
        self._keeps_decisions = plan.kind is None and plan.lookahead > 0  # online, the first have too little evidence
        self._recent: deque[_VotedFrame] = deque(maxlen=2)
        self._undecided: dict[int, _VotedFrame] = {}
        """The key frames between :meth:`vote` and :meth:`choose`, by their index."""
        self._flow: AccumulatedFlow | None = None
        """From the last key frame to the last one with votes, if they differ."""
        self._clearest: list[Evidence] = []
        """The key frame with the highest votes, as soon as there is one."""
        self._samples: list[Evidence] = []
        self._sampled = -np.inf

    def vote(self, frame: Keyframe) -> None:
        """Counts the votes of the next key frame, if it has saliency."""
        self._flow = frame.to_keyframe.then(self._flow) if frame.to_keyframe else None
        if frame.saliency is None:
            return
        evidence = Evidence(frame, self._network, self._kind if self._plan.searches_tiles else None)
        linked = self._link_things(replace(frame, to_keyframe=self._flow), evidence.things)
        if frame.stored_mask is not None:
            linked = [Votes.of_stored(thing, frame.stored_mask > 0) for thing in evidence.things]
        for votes, thing, vote in zip(linked, evidence.things, evidence.votes, strict=True):
            votes.total += vote if self._kind is None else (thing.kind == self._kind) - 0.5
            votes.count += 1
            votes.apart += len(_separate_pieces(thing)) > 1
        self._clearest = [max([*self._clearest, evidence], key=lambda seen: seen.strength)]
        self._recent.append(_VotedFrame(evidence, linked))
        self._undecided[frame.info.index], self._flow = self._recent[-1], None

    def can_choose(self, waiting: Sequence[FrameState]) -> bool:
        """Whether the frames after the oldest *waiting* one say enough about it."""
        oldest, now, lookahead = waiting[0], waiting[-1].info.time, self._plan.lookahead
        if not lookahead or len(waiting) > _MAX_WAITING:
            return True
        if oldest.link is None:  # at the start of a shot, all is new, and a second key frame shows what rests
            return bool(self._undecided.keys() - {oldest.info.index}) and now - oldest.info.time >= lookahead
        key = self._undecided.get(oldest.info.index)
        things = zip(key.evidence.things, key.votes, strict=True) if key else ()
        in_doubt = (votes for thing, votes in things if thing.kind != Kind.OTHER or votes.score > -SETTINGS.nearly_sure)
        return all(now - votes.since >= lookahead for votes in in_doubt)

    def _link_things(self, frame: Keyframe, things: Sequence[Detection]) -> list[Votes]:
        """For each of the *things* in the next key frame, the votes of the thing that the flow leads to it."""
        known: dict[int, Votes] = {}
        before = [*zip(self._recent[-1].evidence.things, self._recent[-1].votes, strict=True)] if self._recent else []
        before.sort(key=lambda pair: pair[1].since)
        for is_other in (False, True):  # the map of a person includes held things
            earlier = [(thing, votes) for thing, votes in before if (thing.kind == Kind.OTHER) == is_other]
            numbers = [number for number, thing in enumerate(things) if (thing.kind == Kind.OTHER) == is_other]
            matches = match_masks(
                [object_mask(frame.from_keyframe(thing.probability)) for thing, _ in earlier],
                [object_mask(things[number].probability) for number in numbers],
            )
            known |= {numbers[new]: earlier[old][1] for new, old in matches.items()}
        has_subject = any(_is_owner(things[number], votes) for number, votes in known.items())
        return [known.get(number) or Votes(frame.info.time, has_subject) for number in range(len(things))]

    def choose(self, frame: Keyframe) -> None:
        """Sets the subjects of a key frame that has voted. Passers-by and known background leave its foreground."""
        if (key := self._undecided.pop(frame.info.index, None)) is None:
            return
        evidence, neighbor = key.evidence, self._neighbor(key.evidence)
        found, subjects = evidence.saliency, np.zeros_like(evidence.saliency)
        things = [
            (thing._replace(probability=resize(thing.probability, found.shape[:2])), votes)
            for thing, votes in zip(evidence.things, key.votes, strict=True)
        ]
        # Rule "two sightings": a thing that only one of several key frames shows may be an error.
        confirmed = [
            (thing, votes) for thing, votes in things if votes.count > 1 or thing.is_living or neighbor is None
        ]
        if self._kind is not None:  # its vote ignores the score, so a ball that is once taken for an animal would count
            things = confirmed
        has_owner = False
        for thing, votes in things:
            if self._kind is None and thing.is_living and not votes.is_reviewed:
                self._review(votes)
            if self._keeps_decisions and thing.score >= SETTINGS.reliable:
                votes.record_decision()
            if evidence.time < votes.passes_until:
                found = found * (thing.probability < CERTAIN)
            elif _is_owner(thing, votes):
                subjects = np.minimum(subjects + thing.probability, 1)
                has_owner |= thing.is_living
        near_owners = around(object_mask(subjects))
        belongings = _belongings(things, evidence.time, near_owners)
        detections = _subjects(confirmed, evidence.time, near_owners)
        subjects = np.minimum(sum(belongings, subjects), 1)  # their maximum would have seams
        subjects = np.max([subjects, *(thing.probability for thing in detections)], axis=0)
        difference = None if neighbor is None else evidence.difference(neighbor)
        background = np.zeros_like(found)
        if self._kind is not None:
            found = subjects
        # Rule "empty scene"
        elif not has_owner and self._is_furniture(evidence, object_mask(subjects if subjects.any() else found)):
            found, subjects = np.zeros_like(found), np.zeros_like(found)
            key.withdraw_votes()
        elif subjects.any():
            active = found if difference is None else np.maximum(found, difference)
            objects = [*belongings, *(thing.probability for thing in detections if not thing.is_living)]
            # A chosen bowl rests, and stays whole.
            beside_objects = np.all([probability < CERTAIN for probability in objects], axis=0)  # rule "resting bowl"
            # Rule "background elsewhere"
            background = self._find_background(evidence, subjects * beside_objects, active) * beside_objects
        frame.foreground = foreground = np.maximum(found, subjects) * (1 - background)
        frame.subjects, frame.frame_difference = subjects * (1 - background), difference
        frame.detections = [thing for thing in detections if _is_found(thing, foreground)]

    def _find_background(self, evidence: Evidence, subjects: ProbMap, active: ProbMap) -> ProbMap:
        """The pixels (h,w) of a key frame that other frames show as background.

        Args:
            active: what was found or has changed. Another part of the *subjects* may rest, or belong to the room.
        """
        samples = self._current_samples() if lacks_parts(object_mask(active), subjects) else self._samples
        return evidence.background([*self._clearest, *samples])

    def _review(self, votes: Votes) -> None:
        """Lets later frames vote: a newcomer may only pass by, and somebody who rests may act later."""
        now, visible = self._recent[-1]
        if votes.is_newcomer and votes.score > 0:  # rule "passer-by"
            votes.is_reviewed = True
            if votes not in visible:
                votes.passes_until = now.time
                return
            for later in self._sample_shot(self._plan.samples[:1]):
                if later.strength and not later.votes_for(now, visible.index(votes), 0):
                    votes.passes_until = later.time
        elif -SETTINGS.nearly_sure < votes.score <= 0 and votes in visible:
            number = visible.index(votes)
            if now.things[number].score >= SETTINGS.reliable:
                votes.is_reviewed, samples, thing = True, self._later(), (now, number, SETTINGS.same_appearance)
                if any(later.may_vote_for(*thing) for later in samples):
                    # Rule "resting person"
                    votes.later = max(0, sum(vote for later in samples for vote in later.votes_for(*thing)))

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
        if now >= self._sampled + max(self._plan.samples, default=0):
            self._samples, self._sampled = self._sample_shot(self._plan.samples), now
        return self._samples

    def _sample_shot(self, seconds: Sequence[float]) -> list[Evidence]:
        """The frames these *seconds* after the newest key frame, up to the first one that shows another place."""
        now = self._recent[-1].evidence
        frames = takewhile(lambda frame: now.overlap(frame) >= CUT, self._sample(now.info, seconds))
        return [Evidence(frame, self._network) for frame in frames]


def _belongings(things: Iterable[tuple[Detection, Votes]], time: float, near_owners: Mask) -> list[ProbMap]:
    """The maps of the chosen *things* that belong to a person or an animal. They need no second sighting."""
    chosen = (thing for thing, votes in things if _is_chosen(thing, votes, time))
    return [thing.probability for thing in chosen if _is_belonging(thing, near_owners)]


def _subjects(things: Iterable[tuple[Detection, Votes]], time: float, near_owners: Mask) -> list[DetectedSubject]:
    """The other chosen *things*. The decoder decides about all other pixels."""
    subjects = []
    for thing, votes in things:
        if _is_chosen(thing, votes, time) and not _is_belonging(thing, near_owners):
            # Rule "split twins"
            maps = _separate_pieces(thing) if votes.stays_apart else [thing.probability]
            subjects += [DetectedSubject(probability, thing.kind != Kind.OTHER) for probability in maps]
    return subjects


def _is_chosen(thing: Detection, votes: Votes, time: float) -> bool:
    min_score = SETTINGS.reliable if thing.kind == Kind.OTHER else SETTINGS.candidate
    return votes.score > 0 and time >= votes.passes_until and thing.score >= min_score


def _is_belonging(thing: Detection, near_owners: Mask) -> bool:
    """Rule "belongings": an inanimate thing touches the pixels (h,w) around the chosen people and animals."""
    return thing.kind == Kind.OTHER and bool(near_owners[object_mask(thing.probability)].any())


def _separate_pieces(thing: Detection) -> list[ProbMap]:
    """The map (h,w) of each large piece of a person or an animal. The detector may take two similar ones for one.

    Pieces at the border may be connected outside the frame, as two hands are. They stay one map.
    """
    pieces = large_components(object_mask(thing.probability), SETTINGS.similar_area)
    if thing.kind == Kind.OTHER or len(pieces) < 2 or any(piece[border_of(piece.shape)].any() for piece in pieces):
        return [thing.probability]
    nearest = np.argmin([*map(distance_to, pieces)], axis=0)
    return [thing.probability * (nearest == number) for number in range(len(pieces))]


def _is_owner(thing: Detection, votes: Votes) -> bool:
    """Whether it is a chosen person or animal."""
    return thing.kind != Kind.OTHER and votes.score > 0


def _is_found(thing: DetectedSubject, found: ProbMap) -> bool:
    """Whether most of a *thing* lies in what was *found* (h,w)."""
    return share_in(object_mask(thing.probability), object_mask(found)) > THRESHOLD
