"""The one list of the objects of a clip, after the ``ObjectManager`` of Cutie (Cheng et al., CVPR 2024).

The choice of subjects, the prompts of a user and the stage that assigns IDs add to this list, or choose from it. The
objects of a user bring the IDs of their masks.
"""

from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, TypeAlias

import numpy as np

from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.things import Kind, Thing
from gsanet.segment.settings import SETTINGS


class ObjectState(Enum):
    """What the engine does with an object."""

    CANDIDATE = auto()
    """A person or an animal without an ID. Its votes say whether it is a subject."""
    PRESENT = auto()
    """It has an ID, and is in the mask or was there a moment ago."""
    AWAY = auto()
    """It has left, or its shot has ended. Only its appearance finds it again."""
    GIVEN = auto()
    """A user has shown it, by a mask or a click."""
    DISTRACTOR = auto()
    """Other things beside given objects. They are followed, so that these cannot take their pixels."""
    FOREGROUND = auto()
    """All subjects with their things. One pass of each network segments them together."""


class ObjectMemory:
    """The frames in which the second network has seen an object (:meth:`SecondNetwork.remember`)."""

    def __init__(self) -> None:
        self.given: list[Any] = []
        """Those with a mask of the user. They hold in all shots."""
        self._frames: dict[int, Callable[[], Any]] = {}

    def __len__(self) -> int:
        return len(self.given) + len(self._frames)

    def add(self, index: int, frame: Any) -> None:
        """Adds the frame with this *index*."""
        self.add_lazily(index, lambda: frame)

    def add_lazily(self, index: int, encode: Callable[[], Any]) -> None:
        """Adds a frame that is encoded only if it is read. A full memory stays evenly spread over the shot."""
        self._frames[index] = encode
        if len(self._frames) > SETTINGS.remembered:
            del self._frames[_most_crowded(sorted(self._frames))]

    def read(self, index: int) -> list[Any]:
        """The memory for the frame with this *index*: all others."""
        return [*self.given, *(encode() for own, encode in self._frames.items() if own != index)]

    def before(self, index: int) -> list[Any]:
        """The frames of the shot before the one with this *index*."""
        return [encode() for own, encode in self._frames.items() if own < index]

    def clear(self) -> None:
        """Forgets all frames that were not given."""
        self._frames.clear()


def _most_crowded(times: Sequence[int]) -> int:
    """The time whose neighbors are nearest to each other. The first and the last one never are."""
    return min(zip(times, times[1:], times[2:], strict=False), key=lambda three: three[2] - three[0])[1]


@dataclass
class Votes:
    """What the frames of a shot say about a person or an animal (:mod:`gsanet.segment.engine.subjects`)."""

    since: float = 0
    """Time of the first vote."""
    is_newcomer: bool = False
    """It appeared beside a subject."""
    total: float = 0
    count: int = 0
    is_reviewed: bool = False
    later: float = 0
    """Sum of the votes in samples."""
    passes_until: float = -np.inf
    """Time at which it has left, if it is a passer-by."""

    @property
    def score(self) -> float:
        """Positive for a subject."""
        return self.total / self.count + self.later


@dataclass(eq=False)
class ClipObject:
    """One object. Times are in seconds."""

    state: ObjectState
    kind: Kind = Kind.OTHER
    id: int = 0
    """0 while it has none."""
    memory: ObjectMemory = field(default_factory=ObjectMemory)
    votes: Votes = field(default_factory=Votes)
    appearance: Appearance | None = None
    """The sum of all its views."""
    arrived: float = 0
    """When it got its ID, or got it back."""
    last_seen: float = 0
    areas: deque[int] = field(default_factory=lambda: deque(maxlen=SETTINGS.measured_views))
    """Of its last views, in pixels of the flow."""

    @property
    def area(self) -> int:
        """The largest of :attr:`areas`: the other views may show a part of it."""
        return max(self.areas, default=0)


Detections: TypeAlias = Sequence[tuple[ClipObject, Thing]]
"""The people and animals in one frame."""


class ObjectManager:
    """Owns the objects of a clip. It numbers the found ones, and changes their states."""

    def __init__(self) -> None:
        self._objects: list[ClipObject] = []
        self._last_id = 0
        self._detections: dict[int, Detections] = {}

    def add(self, state: ObjectState, kind: Kind = Kind.OTHER, id: int = 0) -> ClipObject:
        """Adds an object. Only a user's object comes with an *id*."""
        self._objects.append(ClipObject(state, kind, id))
        self._last_id = max(self._last_id, id)
        return self._objects[-1]

    def in_state(self, *states: ObjectState) -> list[ClipObject]:
        """The objects in these states, in the order of the states."""
        return [item for state in states for item in self._objects if item.state is state]

    def add_detections(self, index: int, detections: Detections) -> None:
        """Stores what the newest key frame shows, and drops all other candidates."""
        self._detections[index] = detections
        seen = [item for item, _ in detections]
        self._objects = [item for item in self._objects if item.state is not ObjectState.CANDIDATE or item in seen]

    def pop_detections(self, index: int) -> Detections | None:
        """Those of a finished frame. None if it was not searched."""
        return self._detections.pop(index, None)

    def admit(self, time: float, candidate: ClipObject | None = None) -> ClipObject:
        """Gives the next ID to a *candidate*, or to a new object."""
        if candidate is None or candidate.state is not ObjectState.CANDIDATE:
            candidate = ClipObject(ObjectState.CANDIDATE)
        if candidate not in self._objects:  # the choice of subjects is some frames ahead, and may have dropped it
            self._objects.append(candidate)
        self._last_id += 1
        candidate.id, candidate.state = self._last_id, ObjectState.PRESENT
        candidate.arrived = candidate.last_seen = time
        return candidate

    def remove(self, item: ClipObject) -> None:
        """Removes an object that has turned out to be another one, or a part of it."""
        self._objects.remove(item)
        if item.appearance is None and item.id == self._last_id:  # no result had this ID
            self._last_id -= 1

    def recognize(self, item: ClipObject, view: Appearance, time: float) -> ClipObject:
        """Adds a *view* of an object. If this is an earlier object that has returned, that one replaces it."""
        # An object that comes in from the side shows little of itself at first, so later views count, too.
        if time - item.arrived <= SETTINGS.searched and (earlier := self._most_similar(view, item.arrived)):
            self.remove(item)
            if earlier.state is ObjectState.AWAY:
                earlier.state, earlier.arrived = ObjectState.PRESENT, time
            item, earlier.last_seen = earlier, time
        item.appearance = view if item.appearance is None else item.appearance.plus(view)
        return item

    def _most_similar(self, view: Appearance, before: float) -> ClipObject | None:
        """The object in a *view*, among those that were last seen *before* a time."""
        best, best_similarity = None, SETTINGS.same_appearance
        for item in self._objects:
            if item.appearance is not None and item.last_seen < before:
                similarity = view.similarity(item.appearance)
                if similarity >= best_similarity:
                    best, best_similarity = item, similarity
        return best

    def retire(self, before: float = np.inf) -> None:
        """Marks the objects that were last seen *before* a time as away, and forgets the oldest ones."""
        for item in self.in_state(ObjectState.PRESENT):
            if item.last_seen < before:
                item.state = ObjectState.AWAY
                item.memory.clear()
                item.areas.clear()
        newest_first = sorted(self.in_state(ObjectState.AWAY), key=lambda item: -item.last_seen)
        for item in newest_first[SETTINGS.recognized :]:
            self._objects.remove(item)
