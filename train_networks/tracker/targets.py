"""Chooses the objects that the samples of a clip segment."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.model.refiner_task import Task
from train_networks.clips.library import pick
from train_networks.labels.photographs import Ids, Instance, with_belongings

TASKS = {Task.OBJECT: 0.2, Task.SUBJECT: 0.5, Task.CLICKS: 0.3}
"""Their shares in the first view. After clicks, the object is followed like any other."""

SEGMENTS = 0.4
"""Share of the targets that are a segment of the background, in a photograph that has some."""

_MIN_AREA, _MIN_TOGGLED = 2880, 200
"""Pixels of a thing that can be chosen, and of one that a wrong mask adds or lacks."""

_STEP = 3
"""Areas and boxes are measured at every third pixel."""


class IdSets[Value](NamedTuple):
    """The things that matter for a target: as sets of bits for IDs, or as masks."""

    members: Value
    """All that it consists of."""
    chosen: Value
    """Those that the engine has chosen. A subject also includes their belongings."""
    main: Value
    """The largest member. A click on a held thing would mean only that thing."""
    heavy: Value
    """Those that count more in the loss: belongings, and the other things beside a subject."""
    toggled: Value
    """At most one thing that a wrong mask adds or lacks."""


class Target(NamedTuple):
    """The object of a sample."""

    task: Task
    sets: IdSets[int]
    is_prominent: bool
    """Whether it is all that the clip is about. Such an object needs no prompt."""
    boxes: NDArray[np.int64]
    """Left, top, right and bottom in both frames, (2,4)."""


def measure_areas(ids: Ids) -> NDArray[np.int64]:
    """The pixels of each ID in a frame, (256,)."""
    return _STEP**2 * np.bincount(ids[1::_STEP, 1::_STEP].ravel(), minlength=256)


class Targets:
    """Makes targets in two frames with these *ids* and *things*."""

    def __init__(self, ids: Sequence[Ids], things: dict[int, Instance]) -> None:
        self._ids, self._things, self._areas = ids, things, measure_areas(ids[0])

    def draw(self, rng: Generator, focus: int, segments: Sequence[int]) -> Target:
        """Mostly the thing *focus*. The others are another thing, several things, or one of the *segments*."""
        if segments and rng.random() < SEGMENTS:
            return self.of(rng, Task.CLICKS, [pick(rng, segments)])
        things, task = self._things, Task(int(rng.choice([*TASKS], p=[*TASKS.values()])))
        visible = [id for id in things if self._areas[id] >= _MIN_AREA] or [focus]
        prominent = [id for id in visible if things[id].prominent == 1]
        if focus not in visible or rng.random() < (0.25 if task == Task.SUBJECT else 0.55):
            weights = np.array([(self._areas[id] + 1) ** 0.25 * (2 if things[id].owner else 1) for id in visible])
            focus = int(rng.choice(visible, p=weights / weights.sum()))
        chosen = prominent if focus in prominent and task != Task.CLICKS and rng.random() < 0.3 else [focus]
        if task == Task.OBJECT and len(visible) > 2 and rng.random() < 0.15:  # the distractors may be one object
            chosen = [id for id in visible if id != focus]
        if task == Task.CLICKS or (task == Task.OBJECT and rng.random() < 0.25):  # a user means all of a person
            chosen = with_belongings(things, chosen)
        return self.of(rng, task, chosen, prominent)

    def of(self, rng: Generator, task: Task, chosen: list[int], prominent: Sequence[int] = ()) -> Target:
        """The target for some *chosen* IDs, in a frame that is about the *prominent* ones."""
        things, areas = self._things, self._areas
        members = with_belongings(things, chosen) if task == Task.SUBJECT else chosen
        belongings = [id for id, thing in things.items() if id in members and thing.owner in members]
        others = [id for id in things if id not in members]
        minor = [id for id in things if id in others or areas[id] < 0.5 * areas[members].sum()]
        toggles = [id for id in minor if areas[id] > _MIN_TOGGLED]
        sets = IdSets(
            members=_bits(members),
            chosen=_bits(chosen),
            main=_bits([max(members, key=lambda id: areas[id])]),
            heavy=_bits(belongings + others if task == Task.SUBJECT else belongings),
            toggled=_bits([pick(rng, toggles)] if toggles else []),
        )
        is_prominent = bool(prominent) and set(prominent) == {id for id in members if areas[id] >= _MIN_AREA}
        return Target(task, sets, is_prominent, np.array([_box(ids, members) for ids in self._ids]))


def _bits(ids: Iterable[int]) -> int:
    return sum(1 << id for id in set(ids))


def _box(ids: Ids, members: list[int]) -> list[int]:
    """The box of the *members*, or the whole frame if it shows none."""
    left, top, width, height = cv2.boundingRect(np.isin(ids[1::_STEP, 1::_STEP], members).view(np.uint8))
    return [_STEP * side for side in (left, top, left + width, top + height)] if width else [0, 0, *ids.shape[::-1]]
