"""What the decoder is told about its object: a soft mask with errors, clicks or a box."""

from collections.abc import Sequence
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.data.prompts import add_click, draw_box, less_certain
from gsanet.model.mask_refiner import PATCH
from gsanet.model.refiner_task import Task
from gsanet.segment.label_images import nearest_label
from gsanet.segment.networks.detector import detect
from gsanet.utils.masks import convex_hull, distance_to, iou_at_least, large_components, object_mask, random_pixel
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize
from train_networks.clips.library import pick
from train_networks.labels.photographs import OWNER_KINDS, UNLABELLED, Instance, with_belongings
from train_networks.mask_errors import add_mask_errors, random_ellipse
from train_networks.views import StoredViews, View

TASKS = {Task.OBJECT: 0.2, Task.SUBJECT: 0.27, Task.CLICKS: 0.53}
"""Their shares in the first key frame. After clicks, the object is followed like any other."""

REAL_ERRORS = 0.6
"""Share of the soft masks that come from the detector and GSA-Net, if these have found the object."""

REAL_SUBJECTS = 0.9
"""The same for subjects in clips on which GSA-Net has run. In the engine, a subject always has its map."""

WITH_ROOM = 0.4
"""Share of the soft masks of subjects that include a piece of the room.

GSA-Net adds such pieces to somebody who hardly moves. In rendered clips, it rarely does.
"""

UNDETECTED, DETECTED_ROOM = 0.2, 0.2
"""Share of the subjects without a map of the detector, and of the pieces of the room that this map includes."""

MISSED_PART = 0.35
"""Share of the detector's maps that lack a part of the subject. It misses few parts in its own training views."""

NEW_OBJECT, BOX = 0.6, 0.45
"""Share of the clicks that show an object and correct no mask, and share of the boxes among these."""

EXCLUDED = 0.2
"""Share of the clicks on a new object that come with a click beside it."""

UNKNOWN, MOSTLY_LOST = 0.15, 0.12
"""Shares of the later key frames without a soft mask, and with little of it. The memory shows the object."""

SEARCHED = 0.55
"""Share of the key frames with a hidden object that have no soft mask. The engine then searches the whole frame."""

MIN_PIXELS = 80
"""Of an object in a view."""

Clicks = NDArray[np.int8]


class Proposals(NamedTuple):
    """The things that the trained detector finds in the two views of a clip, (K,h,w) each."""

    first: NDArray[np.uint8]
    second: NDArray[np.uint8]


def propose(detector: Any, stored: StoredViews) -> Proposals:
    """Runs the session of a *detector* on both views."""
    maps = []
    for features in (stored.view(number).features for number in range(2)):
        things = [255 * thing.probability for thing in detect(detector, features)]
        maps.append(np.reshape(things, (-1, 2 * features.shape[0], 2 * features.shape[1])).astype(np.uint8))
    return Proposals(*maps)


class Target(NamedTuple):
    """The object of a sample."""

    task: Task
    ids: list[int]
    """The things that it consists of."""
    chosen: list[int]
    """Those that the engine has chosen. A subject also includes their belongings."""
    is_prominent: bool
    """Whether it is all that the clip is about. GSA-Net finds such an object."""
    other_subjects: Sequence[int] = ()
    """People and animals beside it. The engine gives each of them its own part of GSA-Net's map."""


class Prompt(NamedTuple):
    """For one view, (H,W) each."""

    mask: ProbMap
    clicks: Clicks
    detected: ProbMap
    """The detector's map of a subject. The soft mask includes it."""

    @classmethod
    def of(cls, mask: ProbMap) -> Prompt:
        """A soft *mask* alone."""
        return cls(mask, np.zeros(mask.shape, np.int8), np.zeros_like(mask))

    @classmethod
    def unknown(cls, view: View) -> Prompt:
        """It says nothing about the object."""
        return cls.of(np.full(view.ids.shape, 0.5, np.float32))


def choose_task(rng: Generator) -> Task:
    """One of the :data:`TASKS`."""
    return Task(int(rng.choice([*TASKS], p=[*TASKS.values()])))


def choose_target(rng: Generator, task: Task, things: dict[int, Instance], view: View, focus: int) -> Target:
    """An object that is visible in the *view*, unless nothing is."""
    areas = np.bincount(view.ids.ravel(), minlength=UNLABELLED + 1)
    visible = [id for id in things if areas[id] >= MIN_PIXELS] or [focus]
    prominent = [id for id in visible if things[id].prominent == 1]
    if focus not in visible or rng.random() < (0.25 if task == Task.SUBJECT else 0.55):
        weights = np.array([(areas[id] + 1) ** 0.25 * (2 if things[id].owner else 1) for id in visible])
        focus = int(rng.choice(visible, p=weights / weights.sum()))
    chosen = prominent if focus in prominent and task != Task.CLICKS and rng.random() < 0.3 else [focus]
    if task == Task.OBJECT and len(visible) > 2 and rng.random() < 0.15:  # the distractors may be one object
        chosen = [id for id in visible if id != focus]
    if task == Task.CLICKS or (task == Task.OBJECT and rng.random() < 0.25):  # a user means all of a person
        chosen = with_belongings(things, chosen)
    ids = with_belongings(things, chosen) if task == Task.SUBJECT else chosen
    others = [id for id, own in things.items() if id not in ids and own.kind in OWNER_KINDS and own.prominent != 0]
    is_prominent = bool(prominent) and set(prominent) == set(ids) & set(visible)
    return Target(task, ids, chosen, is_prominent, others)


def first_prompt(rng: Generator, view: View, proposals: NDArray[np.uint8], target: Target) -> Prompt:
    """For a key frame without a memory."""
    truth = np.isin(view.ids, target.ids)
    if not truth.any():
        return Prompt.of(truth.astype(np.float32))
    if target.task != Task.CLICKS:
        is_guessed = target.is_prominent and rng.random() < 0.2
        return Prompt.unknown(view) if is_guessed else _found_object(rng, view, proposals, target)
    if rng.random() > NEW_OBJECT:
        mask = _with_other_thing(rng, view, truth, target.ids)
        if np.array_equal(mask, truth) or rng.random() < 0.4:
            mask = object_mask(add_mask_errors(rng, view.rgb, truth))
        wrong = Prompt.of(mask.astype(np.float32))
        return wrong._replace(clicks=click_on_errors(rng, wrong.mask, truth))
    return show_object(rng, view, target)


def show_object(rng: Generator, view: View, target: Target) -> Prompt:
    """Of a user who shows a new object, by a box or a click."""
    if rng.random() < BOX:
        return Prompt.of(draw_box(random_box(rng, np.isin(view.ids, target.ids)), view.ids.shape))
    main = max((view.ids == id for id in target.ids), key=np.count_nonzero)  # a click on a held thing means that thing
    clicks = _click_inside(rng, main)
    if rng.random() < EXCLUDED and (beside := distance_to(np.isin(view.ids, target.ids)) > PATCH).any():
        add_click(clicks, *random_pixel(rng, beside), on_object=False)
    return Prompt.unknown(view)._replace(clicks=clicks)


def later_prompt(
    rng: Generator, view: View, proposals: NDArray[np.uint8], target: Target, *, is_hidden: bool = False
) -> Prompt:
    """For a key frame with a memory. The soft mask is less certain, as in clips.

    Args:
        is_hidden: whether the remembered object is hidden, and the *target* is another one.
    """
    if rng.random() < (SEARCHED if is_hidden else UNKNOWN):
        return Prompt.unknown(view)
    mask, clicks, detected = _found_object(rng, view, proposals, target)
    if is_hidden:  # a detected subject is visible, also if it has turned and differs from its memory
        detected = np.zeros_like(detected)
    if rng.random() < MOSTLY_LOST:
        kept = resize(rng.uniform(-2.5, 1.5, (5, 5)).astype(np.float32), mask.shape[:2]).clip(0, 1)
        mask, detected = mask * kept, detected * kept
    return Prompt(less_certain(mask) if rng.random() < 0.8 else mask, clicks, detected)


def _found_object(rng: Generator, view: View, proposals: NDArray[np.uint8], target: Target) -> Prompt:
    """The :func:`expected_map`. A subject also has the map of the detector, and may include a piece of the room."""
    mask, clicks, detected = Prompt.of(expected_map(rng, view, proposals, target))
    truth = np.isin(view.ids, target.ids)
    if target.task != Task.SUBJECT or not truth.any():
        return Prompt(mask, clicks, detected)
    if rng.random() >= UNDETECTED:
        detected = _head_map(rng, view, proposals, target)
        if rng.random() < MISSED_PART:
            radius = rng.uniform(0.15, 0.5) * np.sqrt(truth.sum())
            part = random_ellipse(rng, truth.shape, random_pixel(rng, truth), radius)
            detected = detected * (1 - cv2.blur(part.astype(np.float32), (PATCH, PATCH)))
    if rng.random() < WITH_ROOM:
        piece = piece_of_room(rng, view, truth) * np.float32(rng.uniform(0.7, 1))
        piece = cv2.GaussianBlur(piece, (0, 0), rng.uniform(0.7, 3))
        mask, detected = np.maximum(mask, piece), np.maximum(detected, piece * (rng.random() < DETECTED_ROOM))
    return Prompt(np.maximum(mask, detected), clicks, detected)


def _head_map(rng: Generator, view: View, proposals: NDArray[np.uint8], target: Target) -> ProbMap:
    """The *proposals* that lie on the chosen things, as one map (H,W). The engine also chooses some belongings."""
    ids = target.ids if rng.random() < 0.5 else target.chosen
    chosen = resize(np.isin(view.ids, ids).astype(np.float32), proposals.shape[1:3])
    on_target = (proposals * chosen).sum((1, 2)) > 0.5 * proposals.sum((1, 2))
    coarse = proposals[on_target].max(0, initial=0) / np.float32(255)
    # In the engine, the detector sees the whole frame. So the map of a small object has few cells.
    return resize(limit_size(coarse, int(rng.integers(12, 70))), view.ids.shape[:2])


def piece_of_room(rng: Generator, view: View, subject: Mask) -> Mask:
    """Background (H,W) at a *subject* (H,W): a gap, as between chin and arm, or a region with similar features."""
    room = view.ids == 0
    side, distance = float(np.sqrt(subject.sum())), distance_to(subject)
    gaps = large_components(convex_hull(subject) & room, 0.2)
    if gaps and rng.random() < 0.4:
        return room & (distance_to(pick(rng, gaps)) <= rng.uniform(0, 0.1) * side)
    if not (near := room & (distance > PATCH / 2) & (distance < PATCH + 0.1 * side)).any():
        return near
    row, column = center = random_pixel(rng, near)
    features = view.features / np.linalg.norm(view.features, axis=2, keepdims=True)
    similarity = resize(features @ features[row // PATCH, column // PATCH], room.shape[:2])
    is_similar = similarity > rng.uniform(0.5, 0.8) * similarity[center]
    return room & is_similar & random_ellipse(rng, room.shape, center, rng.uniform(0.4, 0.9) * side)


def expected_map(rng: Generator, view: View, proposals: NDArray[np.uint8], target: Target) -> ProbMap:
    """The map (H,W) of the *target*, with the real errors of the detector and GSA-Net, or with imitated ones."""
    size, truth = view.ids.shape[:2], np.isin(view.ids, target.ids)
    is_found_subject = target.task == Task.SUBJECT and view.found.any()
    if rng.random() < (REAL_SUBJECTS if is_found_subject else REAL_ERRORS):
        real = _head_map(rng, view, proposals, target)
        if is_found_subject or (target.is_prominent and view.found.any()):
            found = resize(view.found, size) * _region(rng, view, target)
            real = np.maximum(found, real * (rng.random() < 0.7))
        if iou_at_least(object_mask(real), truth, 0.35):
            return real
    soft = np.isin(view.ids, target.chosen if rng.random() < 0.5 else target.ids).astype(np.float32)
    if rng.random() < 0.3:
        wrong = _with_other_thing(rng, view, truth, target.ids)
        soft = np.where(wrong != truth, np.float32(rng.uniform(0.25, 0.75)), soft)
    return add_mask_errors(rng, view.rgb, soft)


def _region(rng: Generator, view: View, target: Target) -> Mask:
    """The pixels (H,W) that are nearer to the *target* than to other subjects.

    As in the engine, the border follows coarse maps. The true outline would give the answer away.
    """
    masks = np.dstack([np.isin(view.ids, target.ids), np.isin(view.ids, target.other_subjects)])
    coarse = resize(limit_size(masks.astype(np.float32), int(rng.integers(10, 30))), view.ids.shape[:2])
    labels = (coarse > rng.uniform(0.5, 0.9, 2)).astype(np.uint16) @ np.array([1, 2], np.uint16)
    return nearest_label(labels) == 1 if (labels == 1).any() else np.ones(labels.shape, bool)


def _with_other_thing(rng: Generator, view: View, truth: Mask, ids: Sequence[int]) -> Mask:
    """The *truth* (H,W) with one more thing, or without one of its own."""
    shown = np.flatnonzero(np.bincount(view.ids.ravel())[1:UNLABELLED] >= MIN_PIXELS) + 1
    others = [id for id in shown if id not in ids or (view.ids == id).sum() < 0.5 * truth.sum()]
    return truth ^ (view.ids == pick(rng, others)) if others else truth


def _click_inside(rng: Generator, mask: Mask) -> Clicks:
    """Mostly one click, away from the outline of a *mask* (H,W)."""
    depth, clicks = distance_to(~mask), np.zeros(mask.shape, np.int8)
    for _ in range(rng.choice([1, 1, 1, 2])):
        add_click(clicks, *random_pixel(rng, depth >= rng.uniform(0.2, 0.9) * depth.max()), on_object=True)
    return clicks


def click_on_errors(rng: np.random.Generator, mask: ProbMap, truth: Mask) -> NDArray[np.int8]:
    """Up to three clicks like those of a user: in the middle of the largest errors of *mask* (h,w).

    Returns:
        (h,w): 1 at clicks on the object, -1 at clicks beside it, and 0 elsewhere.
    """
    clicks = np.zeros(truth.shape, np.int8)
    missing, added = truth & (mask <= 0.5), ~truth & (mask > 0.5)
    for _ in range(int(rng.integers(1, 4))):
        distances = [
            cv2.distanceTransform(np.pad(error, 1).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_5)[1:-1, 1:-1]
            for error in (missing, added)
        ]
        error = int(distances[1].max() > distances[0].max())
        distance = distances[error]
        if distance.max() < 2:
            break
        row, column = random_pixel(rng, distance > 0.7 * distance.max())
        add_click(clicks, row, column, on_object=not error)
        (missing, added)[error][distance > 0] = False
    return clicks


def random_box(rng: np.random.Generator, mask: Mask) -> tuple[float, ...]:
    """A box that a user draws around the object in *mask* (h,w): x, y, width and height."""
    box = np.array(cv2.boundingRect(mask.view(np.uint8)), float)
    before, after = rng.normal(0.04, 0.05, (2, 2)) * box[2:]
    return (*(box[:2] - before), *(box[2:] + before + after))
