"""The one list of the objects of a clip, after the ``ObjectManager`` of Cutie (Cheng et al., CVPR 2024).

Each object has its own map and memory. The engine takes its IDs from this list.
The objects of a user bring those of their masks.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any

import numpy as np

from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.settings import SETTINGS
from gsanet.utils.types import ProbMap

_WHITE = 65535
"""Of a 16-bit mask. No ID can follow it."""


class Role(Enum):
    """Why the engine follows an object."""

    GIVEN = auto()
    """A user has shown it, by a mask or a click."""
    LIVING = auto()
    """A person or an animal that the shot is about."""
    THING = auto()
    """Another thing that the shot is about."""
    UNKNOWN = auto()
    """GSA-Net finds it, and no whole thing explains it."""
    DISTRACTOR = auto()
    """The neighbors of a user's objects. They are followed, so that these cannot take their pixels."""


class ObjectMemory:
    """The frames in which the tracker has seen an object (:meth:`Tracker.remember`)."""

    def __init__(self, frames: dict[int, Any] | None = None) -> None:
        self.given: list[Any] = []
        """Those with a mask of the user. They hold in all shots."""
        self._frames = frames or {}

    def __len__(self) -> int:
        return len(self.given) + len(self._frames)

    def add(self, index: int, frame: Any) -> None:
        """Adds the frame with this *index*. A full memory stays evenly spread over the shot."""
        self._frames[index] = frame
        if len(self._frames) > SETTINGS.remembered:
            del self._frames[_most_crowded(sorted(self._frames))]

    def read(self, index: int) -> list[Any]:
        """The memory for the frame with this *index*: all others."""
        return [*self.given, *(frame for stored, frame in self._frames.items() if stored != index)]

    def clear(self) -> None:
        """Forgets all frames that were not given."""
        self._frames.clear()


def _most_crowded(times: Sequence[int]) -> int:
    """The time whose neighbors are nearest to each other. The first and the last one never are."""
    return min(zip(times, times[1:], times[2:], strict=False), key=lambda three: three[2] - three[0])[1]


@dataclass(eq=False)
class ClipObject:
    """One object. Times are in seconds."""

    role: Role
    id: int = 0
    """0 until a result shows it."""
    probability: ProbMap = field(default_factory=lambda: np.zeros((1, 1), np.float32))
    """Its map (h,w) in the last key frame."""
    memory: ObjectMemory = field(default_factory=ObjectMemory)
    appearance: Appearance | None = None
    """The sum of all its views."""
    arrived: float = 0
    """When it got its ID."""
    last_seen: float = 0

    @property
    def is_subject(self) -> bool:
        """Whether the engine has chosen it for its own sake."""
        return self.role in (Role.LIVING, Role.THING, Role.UNKNOWN)


class ObjectManager:
    """Owns the objects of a clip. Iteration gives those that are followed now.

    Args:
        used_ids: of masks that exist already.
    """

    def __init__(self, used_ids: Iterable[int] = ()) -> None:
        self._followed: list[ClipObject] = []
        self._away: list[ClipObject] = []
        """Objects that have left, oldest first. Only their appearance finds them again."""
        self._last_id = int(max((id for id in used_ids if id != _WHITE), default=0))

    def __iter__(self) -> Iterator[ClipObject]:
        return iter([*self._followed])

    def new_id(self) -> int:
        """An ID that no object of the clip has had."""
        self._last_id += 1
        return self._last_id

    def reserve(self, id: int) -> int:
        """Keeps :meth:`new_id` from returning this ID, and returns it."""
        self._last_id = max(self._last_id, id)
        return id

    def add(self, item: ClipObject) -> ClipObject:
        """Follows an object from now on, and returns it."""
        self._followed.append(item)
        self.reserve(item.id)
        return item

    def restore(self, id: int) -> ClipObject:
        """Follows an object of a stopped run again, and returns it."""
        item = next((away for away in self._away if away.id == id), None) or ClipObject(Role.THING, id)
        self._away = [other for other in self._away if other is not item]
        return self.add(item)

    def retire(self, item: ClipObject) -> None:
        """Stops following an object."""
        self._followed = [other for other in self._followed if other is not item]
        if item.appearance is not None:
            away = ClipObject(item.role, item.id, appearance=item.appearance, last_seen=item.last_seen)
            self._away = [*self._away, away][-SETTINGS.recognized :]

    def identify(self, item: ClipObject, view: Appearance, time: float) -> None:
        """Adds a *view* of an object. A new object gets the ID of an earlier one that it resembles, or a new ID."""
        if not item.id:
            item.arrived = time
        # An object that comes in from the side shows little of itself at first, so later views count, too.
        if earlier := self._most_similar(view, item.arrived):
            self.retire(earlier)
            self._away = [other for other in self._away if other.id != earlier.id]
            item.id, item.appearance = earlier.id, earlier.appearance
        item.id = item.id or self.new_id()
        item.appearance = view if item.appearance is None else item.appearance.plus(view)

    def _most_similar(self, view: Appearance, before: float) -> ClipObject | None:
        """The object in a *view*, among those that were last seen *before* a time."""
        best, best_similarity = None, SETTINGS.same_appearance
        for item in (*self._away, *self._followed):
            if item.appearance is not None and item.last_seen < before:
                similarity = view.similarity(item.appearance)
                if similarity >= best_similarity:
                    best, best_similarity = item, similarity
        return best
