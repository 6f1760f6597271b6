"""Carries the change of one frame through its shot: for the marks of the page, and for ``gsanet correct``.

The tracker follows the corrected mask in both directions (:mod:`.directions`). The changed pixels overrule it while the
flow can carry them (:mod:`.mends`). The stored masks then take only what continues the change
(:mod:`.local_correction`).
"""

from collections.abc import Callable, Generator
from contextlib import ExitStack, closing
from copy import deepcopy
from heapq import merge

import numpy as np

from gsanet.results.correct.directions import Direction, Directions, frames_from, track
from gsanet.results.correct.local_correction import LocalCorrection, marked_changes
from gsanet.results.correct.marks import corrected_ids, features_for_clicks, kept_objects
from gsanet.results.correct.mends import CorrectedFrame, CorrectedFrames, Mends
from gsanet.results.correct.options import Correction, Steps
from gsanet.results.correct.store import FrameStore, Scope, stored_ids
from gsanet.results.correct.strokes import marks_in_frame, painted_in_frame, painted_pixels
from gsanet.results.render.two_passes import Results
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.prompts.user_prompts import OTHER, with_removed
from gsanet.segment.result import FrameResult
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask


class Corrector:
    """Applies corrections to the frames in a *store*. Each one needs :meth:`begin`, and then :meth:`follow`.

    It stores each changed frame at once, so it may be stopped at any time.

    Args:
        corrected: the frames with the earlier corrections. It gets the new ones, too.
        steps: the earlier corrections, whose strokes hold. It gets the new ones, too.
        on_corrected: called with the index of each frame that changes in *corrected*.
    """

    def __init__(
        self,
        clip: Clip,
        networks: Networks,
        store: FrameStore,
        corrected: dict[int, CorrectedFrame],
        steps: Steps,
        on_corrected: Callable[[int], object],
    ) -> None:
        self._clip, self._store, self._size = clip, store, (clip.height, clip.width)
        self.networks = networks.with_options(object=None, hint=None, exclude=None)
        self.corrected, self.steps, self._on_corrected = corrected, steps, on_corrected

    def ids(self, index: int) -> Ids:
        """The present object IDs (H,W) of a frame."""
        return stored_ids(self._store, index, self._size)

    def apply_marks(self, index: int, step: Correction, before: Ids) -> Ids:
        """The object IDs (H,W) of a frame after the clicks and strokes of a correction."""
        (frame,) = self._clip.frames_at([index])
        features = features_for_clicks(self.networks.tracker, frame.image)
        return corrected_ids(features, before, step, marks_in_frame(self.steps, index))

    def with_clip_ids(self, step: Correction, before: Ids, after: Ids, shot: range) -> Ids:
        """The IDs (H,W) *after* marks. An added object gets an ID that no other frame has, unless it was only lost."""
        if step.replace or not before.any():
            ids = self.kept_ids(step, shot)
            if step.object and not step.replace:
                return after
            if len(ids) == 1 and not (step.replace or step.whole):  # the marks show where it is
                return (after > 0) * np.uint16(*ids)
            return self._with_unused_ids(after, before * 0)
        return after if step.object else self._with_unused_ids(after, before)

    def kept_ids(self, step: Correction, shot: range) -> set[int]:
        """The IDs of the objects of a *shot* that a correction keeps."""
        ids = self._store.object_ids(shot)
        return ids if step.objects is None else ids & {*step.objects}

    def begin(self, index: int, step: Correction, before: Ids, after: Ids, frames: range) -> Directions:
        """Takes the object IDs (H,W) of a frame *before* and *after* a correction that may change some *frames*."""
        self.steps.append((index, step))
        self._add_corrected(index, after, before > 0, _mend(step, before, after))
        # Only a choice of objects gets new masks. The objects that stay may have been part of those that go.
        is_choice = step.objects is not None and not step.points and bool(self.kept_ids(step, frames))
        changes = None if step.replace or is_choice else marked_changes(step, before, after)
        return {sign: Direction(0, deepcopy(changes)) for sign in ((1, -1) if index > frames.start else (1,))}

    def follow(self, marked: int, step: Correction, frames: range, directions: Directions) -> Generator[Directions]:
        """Corrects the *frames* near the *marked* one first. Yields the unfinished *directions* after each frame."""
        scope = _scope(directions)
        corrected = self._all_corrected(marked, step, frames) if scope == "all" else {marked: self.corrected[marked]}
        indices = {sign: frames_from(marked, frames, sign) for sign in directions}
        limits = {
            sign: LocalCorrection(
                self._store, step, changes, self.painted, indices[sign], cleans=self.networks.options.clean
            )
            for sign, (_, changes) in directions.items()
            if changes
        }
        (frame,) = self._clip.frames_at([marked])
        shared = FrameFeatures(self.networks.tracker, frame.pixels)
        with closing(Mends(self._clip, corrected)) as mends, ExitStack() as stack:
            streams = []
            for sign, (done, _) in directions.items():
                followed = track(self._clip, self.networks, self._store, corrected, indices[sign], done, shared)
                stream = _new_results(followed, mends, limits.get(sign), skipped=marked if sign < 0 else None)
                streams.append(stack.enter_context(closing(stream)))
            for index, result in merge(*streams, key=lambda frame: abs(frame[0] - marked)):
                if result is not None:
                    self._put(result, scope)
                directions = {
                    sign: own._replace(done=abs(index - marked) + 1) if index in indices[sign] else own
                    for sign, own in directions.items()
                }
                directions = {
                    sign: own
                    for sign, own in directions.items()
                    if own.done < len(indices[sign]) and not (sign in limits and limits[sign].is_finished)
                }
                yield directions

    def hold(self, index: int) -> None:
        """Lets later runs keep the present mask of a frame."""
        nothing = np.zeros(self._size, bool)
        self._add_corrected(index, self.ids(index), nothing, nothing)

    def painted(self, index: int) -> Mask | None:
        """The pixels (H,W) under the strokes of a frame, if it has any."""
        return painted_in_frame(self.steps, index, self._size)

    def _all_corrected(self, marked: int, step: Correction, frames: range) -> CorrectedFrames:
        """The corrected ones of some *frames*, with the objects that a *step* keeps. They must hold in new masks."""
        earlier = {
            index: CorrectedFrame(self._with_removed(index, kept_objects(ids, step), ids > 0), mend)
            for index, (ids, mend) in self.corrected.items()
            if index in frames
        }
        return earlier | {marked: self.corrected[marked]}

    def _put(self, result: FrameResult, scope: Scope) -> None:
        is_marked = result.index in self.corrected
        self._store.put(result.copy_with(painted=self.painted(result.index)), scope, is_marked=is_marked)
        if is_marked:
            self.hold(result.index)

    def _add_corrected(self, index: int, ids: Ids, before: Mask, mend: Mask) -> None:
        """Stores the new *ids* of a frame. What its earlier corrections have removed and mended stays marked."""
        if earlier := self.corrected.get(index):
            before, mend = before | (earlier.ids > 0), mend | earlier.mend
        self.corrected[index] = CorrectedFrame(self._with_removed(index, ids, before), mend)
        self._on_corrected(index)

    def _with_removed(self, index: int, ids: Ids, before: Mask) -> Ids:
        """As :func:`with_removed`, for a frame. The parts that its strokes have removed may have any width."""
        if (painted := self.painted(index)) is not None and ids[ids != OTHER].any():
            ids = np.where(painted & before & (ids == 0), np.uint16(OTHER), ids)
        return with_removed(ids, before)

    def _with_unused_ids(self, after: Ids, before: Ids) -> Ids:
        added = [id for id in visible_ids(after) if not (before[after == id] == id).any()]
        table = np.arange(OTHER + 1, dtype=np.uint16)
        objects = ObjectManager([int(before.max()), *self._store.object_ids()])
        table[added] = [objects.new_id() for _ in added]
        return table[after]


def frames_left(marked: int, frames: range, directions: Directions) -> int:
    """Number of the *frames* that the unfinished *directions* from a *marked* frame may still change."""
    return sum(len(frames_from(marked, frames, sign)) - done for sign, (done, _) in directions.items())


def _new_results(
    followed: Results, mends: Mends, limit: LocalCorrection | None, skipped: int | None
) -> Generator[tuple[int, FrameResult | None]]:
    """Index and new result of each frame in one direction; None if it stays as it is.

    Args:
        skipped: index of a frame that the other direction yields.
    """
    with closing(followed):
        for result in map(mends.apply, followed):
            new = limit.apply(result, mends) if limit else result
            if result.index != skipped:
                yield result.index, new
            if limit and limit.is_finished:
                return


def _scope(directions: Directions) -> Scope:
    """That of the correction with these unfinished *directions*. Only a local one has changes."""
    changes = [own.changes for own in directions.values() if own.changes]
    if not changes:
        return "all"
    return "objects" if changes[0].has_whole_objects else "part"


def _mend(step: Correction, before: Ids, after: Ids) -> Mask:
    """The pixels (H,W) that a correction has painted, and the parts that it has changed. Whole objects need no mend."""
    common = [*{*visible_ids(before)} & {*visible_ids(after)}]
    parts = ((before > 0) != (after > 0)) & np.isin(np.maximum(before, after), common)
    return (parts & (not step.replace)) | painted_pixels(step.all_marks, after.shape[:2])
