"""Merges the followed masks of a correction into the stored ones, only where the marks have changed something."""

from collections.abc import Callable

import numpy as np

from gsanet.results.correct.changes import ClickedChanges, clear_differences
from gsanet.results.correct.marks import kept_objects
from gsanet.results.correct.mends import Mends
from gsanet.results.correct.options import Correction
from gsanet.results.correct.store import FrameMaps, FrameStore
from gsanet.segment.engine.cleaning import remove_specks
from gsanet.segment.label_images import Ids, nearest_label, visible_ids
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.utils.masks import THRESHOLD, bounding_box, dilated, object_mask, overlapping_components
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Frame
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size, resize, resize_mask

_SIDE = 960
"""Maximum long side at which changes are tracked."""

_QUIET_SECONDS = 2.0
"""A corrected part is followed until the old masks have been right for this time, apart from their outlines."""


class LocalCorrection:
    """Limits a correction in the frames with these *indices*. The first one has the marks.

    Args:
        changes: those of :func:`marked_changes`, or of a stopped job. They move with each frame.
        painted: returns the pixels (H,W) under the strokes of a frame, if it has any.
        cleans: whether to remove the specks and fill the small holes that a change leaves.
    """

    def __init__(
        self,
        store: FrameStore,
        step: Correction,
        changes: ClickedChanges,
        painted: Callable[[int], Mask | None],
        indices: range,
        *,
        cleans: bool = True,
    ) -> None:
        self._store, self._step, self._painted, self._marked = store, step, painted, indices.start
        self._changes, self._cleans = changes, cleans
        is_part = not changes.has_whole_objects and step.objects is None
        self._may_end = is_part and store.maps(indices[-1]) is not None
        self._last_change: float | None = None
        self.is_finished = False
        """Whether all further frames stay as they are."""

    def apply(self, followed: FrameResult, mends: Mends) -> FrameResult | None:
        """The new result of the next frame. None if it stays as it is."""
        if (stored := self._store.maps(followed.index)) is None:  # the corrected job was unfinished
            return followed
        merged = self._merge(followed, stored, mends)
        if self._last_change is None or (self._may_end and merged and _changes_clearly(stored, merged)):
            self._last_change = followed.time
        self.is_finished = self._may_end and abs(followed.time - self._last_change) > _QUIET_SECONDS
        return merged

    def _merge(self, followed: FrameResult, stored: FrameMaps, mends: Mends) -> FrameResult | None:
        """The *stored* mask of a frame with the changes of the *followed* one. None if it stays as it is."""
        assert followed.ids is not None
        painted, is_marked = self._painted(followed.index), followed.index == self._marked
        if painted is not None and not is_marked:  # strokes were not meant for an object that their frame lacked
            painted = painted & ~np.isin(followed.ids, [*self._changes.added - {*visible_ids(_labels(stored))}])
        regions = self._regions(stored, followed, mends)
        size = max(regions[0].shape[:2], stored.probability.shape[:2], followed.low_res_probability.shape[:2])
        gained, lost = (resize_mask(region, size) for region in regions)
        changes_ids = self._step.objects is not None or bool(self._changes.removed or self._changes.exchanging)
        box = np.s_[:, :] if is_marked or changes_ids else bounding_box(gained | lost)
        if box is None:
            return None
        probability, nearest = resize(stored.probability, size).copy(), resize_mask(stored.nearest_ids, size)
        old = FrameMaps(probability[box], nearest[box])
        new = FrameMaps(resize(followed.low_res_probability, size)[box], resize_mask(followed.ids, size)[box])
        strokes = None if painted is None else resize(painted.astype(np.float32), size)[box] > 0
        merged = self._merge_maps(old, new, gained[box], lost[box], strokes, is_marked=is_marked)
        has_new_alpha = is_marked and painted is not None
        if not has_new_alpha and np.array_equal(_labels(merged), _labels(old)):
            return None
        ids, before = np.maximum(nearest, np.uint16(1)), object_mask(probability)
        probability[box], ids[box] = merged
        if self._cleans:
            probability = without_leftovers(
                probability, before, None if painted is None else resize_mask(painted, size)
            )
        labels = ids * object_mask(probability)
        frame = Frame(followed.index, followed.time, followed.name, followed.pixels)
        result = result_from_masks(frame, probability, nearest_label(labels) if labels.any() else ids)
        return result.copy_with(predicted_iou=followed.predicted_iou)

    def _merge_maps(
        self, old: FrameMaps, new: FrameMaps, gained: Mask, lost: Mask, strokes: Mask | None, *, is_marked: bool
    ) -> FrameMaps:
        """The *old* maps with the *new* values where they may gain or lose. All arrays have one size.

        Changes from other frames leave the pixels under *strokes* alone, unless they remove the whole object.
        """
        (kept, old_ids), (followed, new_ids), changes = old, new, self._changes
        if self._step.objects is not None:
            kept = kept * np.isin(old_ids, self._step.objects)
        probability = np.where((gained & (followed > kept)) | (lost & (followed < kept)), followed, kept)
        if is_marked:  # this frame has every change that the user has seen
            probability = np.where(object_mask(probability) == (new_ids > 0), probability, followed)
        is_removed = np.isin(old_ids, changes.removed)
        if strokes is not None:
            probability = np.where(strokes, followed if is_marked else kept * ~is_removed, probability)
        has_moved = np.isin(old_ids, changes.exchanging) & np.isin(new_ids, changes.exchanging)
        has_new_id = (new_ids > 0) & (is_removed | has_moved | ~object_mask(kept))
        return FrameMaps(probability, np.where(has_new_id, new_ids, np.maximum(old_ids, np.uint16(1))))

    def _regions(self, stored: FrameMaps, followed: FrameResult, mends: Mends) -> tuple[Mask, Mask]:
        """Where a frame may gain pixels, and where it may lose some, at a reduced size."""
        assert followed.ids is not None
        new = _reduced(followed.ids)
        old = resize_mask(kept_objects(_labels(stored), self._step), new.shape[:2])
        mend = mends.at(followed.index, new.shape[:2])
        return self._changes.regions(old, new, mend, in_other_shot=followed.shot > 0)


def without_leftovers(probability: ProbMap, before: Mask, painted: Mask | None = None) -> ProbMap:
    """A changed map (h,w) without the specks and small holes that remain of the mask *before*, beside the change.

    So the cleaning completes a change, and never undoes one. It also spares what has *painted* pixels.
    """
    mask, cleaned = object_mask(probability), remove_specks(probability, THRESHOLD)
    changed, flaws = mask != before, object_mask(cleaned) != mask
    if not flaws.any():
        return probability
    wanted = overlapping_components(flaws, changed if painted is None else changed | painted)
    return np.where(overlapping_components(flaws & ~wanted, dilated(changed, 1)), cleaned, probability)


def marked_changes(step: Correction, before: Ids, after: Ids) -> ClickedChanges:
    """The changes between the object IDs (H,W) of a marked frame *before* and *after* its correction."""
    return ClickedChanges.between(_reduced(kept_objects(before, step)), _reduced(after))


def _changes_clearly(stored: FrameMaps, merged: FrameResult) -> bool:
    """Whether a frame changes by more than its outline. Two runs never agree on that."""
    assert merged.ids is not None
    new = _reduced(merged.ids)
    return bool(clear_differences(resize_mask(_labels(stored), new.shape[:2]), new).any())


def _labels(maps: FrameMaps) -> Ids:
    """The object IDs (h,w) at the size of the *maps*."""
    return np.maximum(maps.nearest_ids, np.uint16(1)) * object_mask(maps.probability)


def _reduced(ids: Ids) -> Ids:
    """Object IDs (H,W) at the size at which changes are tracked."""
    return resize_mask(ids, limited_size(ids.shape[:2], _SIDE))
