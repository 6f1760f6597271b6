"""Merges the followed masks of a correction into the stored ones, only where the marks have changed something."""

from collections.abc import Callable

import numpy as np

from gsanet.results.correct.changes import ClickedChanges
from gsanet.results.correct.marks import kept_objects
from gsanet.results.correct.mends import Mends
from gsanet.results.correct.options import Correction
from gsanet.results.correct.store import FrameMaps, FrameStore
from gsanet.segment.label_images import Ids, nearest_label
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.utils.masks import object_mask
from gsanet.video.clip import Frame
from gsanet.video.images.io import Mask
from gsanet.video.resize import limited_size, resize, resize_mask

_SIDE = 960
"""Maximum long side at which changes are tracked."""

_QUIET_SECONDS = 2.0
"""A corrected part is followed until the old masks have been right for this time."""


class LocalCorrection:
    """Limits a correction in the frames with these *indices*. The first one has the marks.

    Args:
        changes: those of :func:`marked_changes`, or of a stopped job. They move with each frame.
        painted: returns the pixels (H,W) under the strokes of a frame, if it has any.
    """

    def __init__(
        self,
        store: FrameStore,
        step: Correction,
        changes: ClickedChanges,
        painted: Callable[[int], Mask | None],
        indices: range,
    ) -> None:
        self._store, self._step, self._painted, self._marked = store, step, painted, indices.start
        self._changes = changes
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
        if merged is not None or self._last_change is None:
            self._last_change = followed.time
        self.is_finished = self._may_end and abs(followed.time - self._last_change) > _QUIET_SECONDS
        return merged

    def _merge(self, followed: FrameResult, stored: FrameMaps, mends: Mends) -> FrameResult | None:
        """The *stored* mask of a frame with the changes of the *followed* one. None if it stays as it is.

        Changes from other frames leave its painted pixels alone, unless they remove the whole object.
        """
        assert followed.ids is not None
        painted, is_marked = self._painted(followed.index), followed.index == self._marked
        old, nearest = stored
        gained, lost = self._regions(nearest.clip(1) * object_mask(old), followed, mends)
        size = max(gained.shape[:2], old.shape[:2], followed.low_res_probability.shape[:2])
        old, nearest = resize(old, size), resize_mask(nearest, size)
        new_ids, gained, lost = resize_mask(followed.ids, size), resize_mask(gained, size), resize_mask(lost, size)
        new = resize(followed.low_res_probability, size)
        kept = old if self._step.objects is None else old * np.isin(nearest, self._step.objects)
        probability = np.where((gained & (new > kept)) | (lost & (new < kept)), new, kept)
        if is_marked:  # this frame has every change that the client has seen
            probability = np.where(object_mask(probability) == (new_ids > 0), probability, new)
        is_removed = np.isin(nearest, self._changes.removed)
        if painted is not None:
            held = new if is_marked else kept * ~is_removed
            probability = np.where(resize(painted.astype(np.float32), size) > 0, held, probability)
        has_moved = np.isin(nearest, self._changes.exchanging) & np.isin(new_ids, self._changes.exchanging)
        ids = np.where((new_ids > 0) & (is_removed | has_moved | ~object_mask(kept)), new_ids, nearest.clip(1))
        labels = ids * object_mask(probability)
        has_new_alpha = is_marked and painted is not None
        if not has_new_alpha and np.array_equal(labels, nearest * object_mask(old)):
            return None
        frame = Frame(followed.index, followed.time, followed.name, followed.image)
        merged = result_from_masks(frame, probability, nearest_label(labels) if labels.any() else ids)
        return merged.copy_with(predicted_iou=followed.predicted_iou)

    def _regions(self, old_ids: Ids, followed: FrameResult, mends: Mends) -> tuple[Mask, Mask]:
        """Where a frame may gain pixels, and where it may lose some, at a reduced size."""
        assert followed.ids is not None
        new = _reduced(followed.ids)
        old = resize_mask(kept_objects(old_ids, self._step), new.shape[:2])
        mend = mends.at(followed.index, new.shape[:2])
        return self._changes.regions(old, new, mend, in_other_shot=followed.shot > 0)


def marked_changes(step: Correction, before: Ids, after: Ids) -> ClickedChanges:
    """The changes between the object IDs (H,W) of a marked frame *before* and *after* its correction."""
    return ClickedChanges.between(_reduced(kept_objects(before, step)), _reduced(after))


def _reduced(ids: Ids) -> Ids:
    """Object IDs (H,W) at the size at which changes are tracked."""
    return resize_mask(ids, limited_size(ids.shape[:2], _SIDE))
