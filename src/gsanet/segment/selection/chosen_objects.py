"""Keeps the objects that the user chose (``--object``, ``--hint``).

:mod:`gsanet.segment.engine.objects` gives each object an ID. A choice only removes objects: it never adds a pixel to
the mask.

Some choices depend on later frames of the shot: ``largest``, and a hint at a later time. The results of the shot then
wait on disk (:mod:`gsanet.segment.selection.result_buffer`), so that the choice holds for the whole shot. Online no
result waits: a choice holds from the moment at which it is known, and ``largest`` is the largest object so far. A shot
without a hint keeps the objects that earlier hints chose. A warning names the shots in which none is recognized.
"""

from collections import Counter
from collections.abc import Generator, Iterable, Mapping
from contextlib import closing
from math import ceil

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.label_images import nearest_label
from gsanet.segment.object_choice import ALL, ObjectChoice, PointOrBox
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.selection.result_buffer import ResultBuffer
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import bounding_box
from gsanet.utils.threads import DeferredErrors
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list

_TIME_TOLERANCE = 0.0005
"""Seconds. Players show rounded times."""


class NothingAtHintError(GsanetError):
    """No object was found at a hint. The message does not name the clip."""


class PartAtHintError(NothingAtHintError):
    """A hint lies beside the object of another one, so it shows a missing part."""


def select_objects(
    results: Iterable[FrameResult], choice: ObjectChoice, clip: Clip, *, online: bool, resume: ResumePoint | None = None
) -> Generator[FrameResult]:
    """Removes the objects that were not chosen from the masks.

    Args:
        results: in frame order, with IDs.
        online: no result waits for later frames.
        resume: a stopped run for which :func:`is_decided` holds. The *results* continue it.

    Raises:
        GsanetError: there is no object at a hint, or none with a requested ID. For a live clip this is a note.
    """
    selector = _ObjectSelector(choice, clip, online)
    if resume is not None:
        selector.restore(resume)
    source = DeferredErrors(results)
    shot = -1
    with closing(ResultBuffer(clip)) as buffer:
        for result in source:
            if result.shot != shot:
                selector.end_shot()
                yield from map(selector.select, buffer.pop_all())
                selector.begin_shot(shot := result.shot)
            selector.update(result)
            if not selector.is_final:
                buffer.put(result)
                continue
            yield from map(selector.select, buffer.pop_all())
            yield selector.select(result)
        if source.error is None:  # before the results that wait, because the caller may replace them
            selector.finish()
        yield from map(selector.select, buffer.pop_all())
        selector.report_empty_shots()
        if source.error is None and resume is None:
            selector.report_idle_hints()
    source.raise_deferred()


def is_decided(choice: ObjectChoice, resume: ResumePoint) -> bool:
    """Whether a stopped run has seen all chosen objects. It stores no others, so later ones would get other IDs."""
    has_later_hint = any((hint.time or 0) > resume.last.time + _TIME_TOLERANCE for hint in choice.hints)
    return choice.ids <= resume.views.keys() and not has_later_hint and bool(resume.views or not choice.hints)


class _ObjectSelector:
    """Finds out from each result which IDs the user means."""

    def __init__(self, choice: ObjectChoice, clip: Clip, online: bool) -> None:
        self._choice, self._clip, self._online = choice, clip, online
        self._open_hints = []
        for hint in choice.hints:
            # The coordinates may come from an image of another size. The nearest object is then the wrong one.
            if problem := hint.outside(clip.width, clip.height):
                self._report(f"the hint {problem}")
            else:
                self._open_hints.append(hint)
        self._misses: dict[PointOrBox, str] = {}
        """For each hint without an object in its frame, a message that names the others there."""
        self._selected_ids: set[int] = set(choice.ids)
        self._hinted_ids: set[int] = set()
        """Of all shots so far."""
        self._total_areas: Counter[int] = Counter()
        self._shots: dict[int, tuple[Counter[int], set[int]]] = {}
        self._all_ids: set[int] = set()
        self._times: tuple[float, float] | None = None
        """Of the first and of the latest frame."""
        self._empty_shots: dict[int, float | None] = {}
        """Start time of each shot without a chosen object; None for the other shots."""
        self._has_removed = False

    @property
    def is_final(self) -> bool:
        """Whether later frames of this shot cannot change the selection."""
        return self._online or not (self._open_hints or self._choice.is_largest)

    def restore(self, resume: ResumePoint) -> None:
        """Takes the objects that a stopped run has chosen, in the place of the hints."""
        self._open_hints, self._all_ids = [], {*range(1, resume.highest_id + 1)}
        if self._choice.hints:
            self._hinted_ids = {*resume.views}

    def begin_shot(self, shot: int) -> None:
        """Starts a new selection. After a flash, that of the shot before it continues."""
        self._shots = {number: own for number, own in self._shots.items() if shot - 1 <= number <= shot}
        self._total_areas, self._selected_ids = self._shots.setdefault(shot, (Counter(), set(self._choice.ids)))

    def end_shot(self) -> None:
        """Reports hints that matched nothing in the shot that ends. A live clip is searched further."""
        for hint in self._open_hints:
            if hint in self._misses and not self._clip.live:
                self._report(self._misses[hint], NothingAtHintError)

    def update(self, result: FrameResult) -> None:
        """Updates the selection with the next result, which has all objects."""
        is_start = self._times is None
        start_time, _ = self._times or (result.time, 0)
        self._times = start_time, result.time
        for tracked in result.objects:
            self._all_ids.add(tracked.id)
            self._total_areas[tracked.id] += tracked.area
        if self._choice.is_largest:
            self._selected_ids = {id for id, _ in self._total_areas.most_common(1)}
        matches: dict[PointOrBox, set[int]] = {}
        for hint in list(self._open_hints):
            hint_time = start_time if hint.time is None else hint.time
            if result.time < hint_time - _TIME_TOLERANCE:
                continue
            # The first frame after the hint always counts, even if it is much later.
            expired = result.time > hint_time + SETTINGS.hint_time and (is_start or hint in self._misses)
            ids = set() if expired else objects_at(hint, result, near=hint not in self._misses)
            matches[hint] = ids
            self._selected_ids |= ids
            self._hinted_ids |= ids
            if not ids and hint not in self._misses:
                objects = ", ".join(f"{tracked.id} at {','.join(map(str, tracked.box))}" for tracked in result.objects)
                self._misses[hint] = (
                    f"no object found at the hint {hint}; at {result.time:.2f} s there is "
                    f"{f'object {objects} (x,y,width,height)' if objects else 'no object'}"
                )
                if not expired:
                    self._clip.add_warning(f"{self._misses[hint]}; searching the next second")
            if ids or expired:
                self._open_hints.remove(hint)
            if expired:
                self._report(self._misses[hint], NothingAtHintError)
        self._report_parts(matches, result)

    def _report_parts(self, matches: Mapping[PointOrBox, set[int]], result: FrameResult) -> None:
        """Reports the hints of a frame that lie beside an object on which another hint lies."""
        exact = {hint: objects_at(hint, result, near=False) for hint, ids in matches.items() if ids}
        for hint, ids in exact.items():
            if not ids and matches[hint] <= set().union(*exact.values()):
                self._report(f"the hint {hint} changes nothing: another one shows its object", PartAtHintError)

    def select(self, result: FrameResult) -> FrameResult:
        """The result without other objects, and without the pixels that are nearer to them."""
        assert result.ids is not None
        selected = [tracked.id for tracked in result.objects if tracked.id in (self._selected_ids or self._hinted_ids)]
        if selected or self._selected_ids:
            self._empty_shots[result.shot] = None
        elif self._choice.hints and result.objects and not self._online:
            self._empty_shots.setdefault(result.shot, result.time)
        if self._choice.object == ALL or len(selected) == len(result.objects):
            return result
        self._has_removed = True
        probability, ids = result.resize_probability().copy(), result.ids.copy()
        place = bounding_box(probability > 0) or np.s_[:, :]
        is_kept = np.isin(np.arange(int(ids.max()) + 1), selected).take(nearest_label(ids[place]))
        probability[place] *= is_kept
        ids[place] *= is_kept
        return result.copy_with(
            probability=probability,
            size=None,
            ids=ids,
            objects=tuple(tracked._replace(picked=tracked.id in selected) for tracked in result.objects),
        )

    def finish(self) -> None:
        """Reports hints and IDs that matched nothing in the whole clip."""
        for hint in self._open_hints:
            if hint in self._misses:
                self._report(self._misses[hint], NothingAtHintError)
            else:
                _, end = self._times or (0, 0)
                self._report(f"the hint {hint} was never reached: the last frame is at {end:.2f} s")
        missing = sorted(self._choice.ids - self._all_ids)
        if missing and self._all_ids:
            message = (
                f"there is no object {', '.join(map(str, missing))}: objects are numbered 1 to {max(self._all_ids)}"
            )
            if len(missing) == len(self._choice.ids):
                self._report(message)
            else:
                self._clip.add_warning(message)

    def report_empty_shots(self) -> None:
        """Warns about shots whose masks are empty, because no hint is in them."""
        if times := [f"{time:.2f}" for time in self._empty_shots.values() if time is not None]:
            self._clip.add_warning(
                f"the shots from {shorten_list(times, 5)} s have no hint, so their masks are empty: add a hint for "
                f"each, as in --hint 320,180@{times[0]}"
            )

    def report_idle_hints(self) -> None:
        """Warns if the hints have chosen all objects of the clip."""
        if self._hinted_ids and not self._has_removed:
            self._clip.add_warning(
                "--hint has changed nothing, because no other object was found. To add a missing part, give one hint "
                "on the object and one where the mask lacks the part, or use `gsanet correct --keep`"
            )

    def _report(self, message: str, error: type[NothingAtHintError] | None = None) -> None:
        if self._clip.live:
            self._clip.add_warning(message)
        elif error is not None:
            raise error(message)
        else:
            raise GsanetError(f"{self._clip.path or self._clip.name}: {message}")


def objects_at(hint: PointOrBox, result: FrameResult, *, near: bool = True) -> set[int]:
    """The objects at a hint: the nearest one to a point, or those of which a box holds a large part.

    Args:
        near: a point may lie beside its object, up to ``SETTINGS.hint_radius``.
    """
    assert result.ids is not None
    if not hint.width:
        return _object_near(hint, result.ids, SETTINGS.hint_radius if near else 0)
    box = result.ids[int(hint.y) : ceil(hint.y + hint.height), int(hint.x) : ceil(hint.x + hint.width)]
    shares = {tracked.id: np.count_nonzero(box == tracked.id) / tracked.area for tracked in result.objects}
    largest = max(shares.values(), default=0)
    return {id for id, share in shares.items() if share > 0.5 or share == largest > SETTINGS.min_in_box}


def _object_near(point: PointOrBox, ids: NDArray[np.uint16], radius: float) -> set[int]:
    """The object at a point, or the nearest one within *radius*, a fraction of the long side."""
    rows, columns = np.nonzero(ids)
    distances = np.hypot(rows - int(point.y), columns - int(point.x))
    if distances.min(initial=np.inf) > max(1, round(radius * max(ids.shape))):
        return set()
    nearest = distances.argmin()
    return {int(ids[rows[nearest], columns[nearest]])}
