"""The masks of a result folder, with the changes in the journal of a correction."""

from collections.abc import Callable, Container
from contextlib import closing
from functools import lru_cache

import numpy as np

from gsanet.data.mask_file import list_masks
from gsanet.results.correct.journal import CorrectionJournal
from gsanet.results.correct.store import FrameMaps, Scope
from gsanet.results.render.two_passes import Results
from gsanet.results.store.stored_masks import agree_with_mask, read_nearest_ids, read_stored_mask, soften
from gsanet.results.store.stored_results import StoredResults
from gsanet.segment.label_images import Ids
from gsanet.segment.result import FrameResult, list_objects, result_from_masks
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import dilated
from gsanet.video.clip import Frame

OnChange = Callable[[FrameResult, FrameResult], object]
"""Called with the old and the new result of each replaced frame."""


class FolderMasks:
    """Reads the mask files of *stored* results in any order. Without ``ids/``, a shot has one object."""

    def __init__(self, stored: StoredResults) -> None:
        self._stored, self._size = stored, (stored.clip.height, stored.clip.width)
        self.has_ids = (stored.folder / "ids").is_dir()
        self._id_files = list_masks(stored.folder / "ids") if self.has_ids else {}

    def ids(self, index: int) -> Ids:
        """The object IDs (H,W) of a frame.

        Raises:
            GsanetError: its mask is missing, or has another size than the frame.
        """
        if index not in self._stored.mask_files:
            (frame,) = self._stored.clip.frames_at([index])
            raise GsanetError(f"{self._stored.folder} has no mask {frame.name}.png: restore it")
        name, file = self._stored.mask_files[index]
        if (mask := read_stored_mask(file)).shape != self._size:
            height, width = self._size
            raise GsanetError(f"{file} has another size than its frame: scale it to {width}x{height} pixels")
        nearest = read_nearest_ids(self._id_files[name], mask) if name in self._id_files else None
        return mask * (np.uint16(self._main_object(index)) if nearest is None else nearest)

    def object_ids(self, indices: range | None) -> set[int]:
        """As :meth:`FrameStore.object_ids`."""
        if indices is None:
            return {item["id"] for item in self._stored.summary.ids or ()} or {1}
        return {*self._pixels_by_object(indices)} if self.has_ids else {self._main_object(indices.start)}

    def _main_object(self, index: int) -> int:
        """ID of the largest object in the shot of a frame; a new ID if there is none."""
        pixels = self._pixels_by_object(next(shot for shot in self._stored.shots if index in shot))
        unused = 1 + max((item["id"] for item in self._stored.summary.ids or ()), default=0)
        return max(pixels, key=pixels.__getitem__, default=unused)

    def _pixels_by_object(self, indices: range) -> dict[int, float]:
        """ID of each chosen object whose time reaches into some frames -> the sum of its areas."""
        pixels = {}
        for item in self._stored.summary.ids or ():
            first, last = (self._stored.clip.index_of(name) or 0 for name in (item["first_frame"], item["last_frame"]))
            if item["picked"] and first < indices.stop and indices.start <= last:
                pixels[item["id"]] = item["area"] * item["frames"]
        return pixels


class FolderStore:
    """A :class:`FrameStore` of *stored* results. Its changes go to a *journal*, and the folder stays as it is.

    Args:
        painted: indices of the frames whose masks never change.

    Attributes:
        unpainted: object IDs (H,W) that replace those of a painted frame until it is stored. A correction compares
            its new masks with the old ones, also in that frame.
    """

    def __init__(self, stored: StoredResults, journal: CorrectionJournal, painted: Container[int]) -> None:
        self._stored, self._masks, self._journal, self._painted = stored, FolderMasks(stored), journal, painted
        self._read = lru_cache(4)(self._read_maps)  # the tracker and the merge read each frame
        self.unpainted: dict[int, Ids] = {}

    def maps(self, index: int) -> FrameMaps:
        """The objects of a frame, at its size."""
        return _to_maps(self.unpainted[index]) if index in self.unpainted else self._read(index)

    def result(self, frame: Frame) -> FrameResult:
        """The result of a *frame*."""
        return result_from_masks(frame, *self.maps(frame.index))

    def object_ids(self, indices: range | None = None) -> set[int]:
        """As :meth:`FrameStore.object_ids`."""
        changed = (ids for index, ids in self._journal.object_ids.items() if indices is None or index in indices)
        return self._masks.object_ids(indices).union(*changed)

    def put(self, result: FrameResult, scope: Scope, *, is_marked: bool) -> None:
        """Replaces a frame, unless it is painted. Only the mask of a whole new object may be unsure."""
        self.unpainted.pop(result.index, None)
        if result.index not in self._painted:
            self._journal.add(result if scope == "objects" and not is_marked else result.copy_with(predicted_iou=None))
            self._read.cache_clear()

    def has_changed(self, index: int) -> bool:
        """Whether a frame is replaced."""
        return index in self._journal.object_ids and index not in self._painted

    def with_changes(self, results: Results, on_change: OnChange) -> Results:
        """The stored *results* as a later run will read them from the corrected folder."""
        with closing(results):
            for old in results:
                if self.has_changed(old.index):
                    new = self._with_mask_of(self._journal.read(old.index), old)
                    on_change(old, new)
                    yield new
                elif self._masks.has_ids and old.ids is None and old.mask.any():  # painted into an empty frame
                    ids = self._masks.ids(old.index)
                    yield old.copy_with(ids=ids, objects=list_objects(ids))
                else:
                    yield old

    def _with_mask_of(self, changed: FrameResult, old: FrameResult) -> FrameResult:
        mask, ids = changed.mask, changed.ids if self._masks.has_ids else None
        probability = soften(mask)
        if "probability" in self._stored.saved:  # the network's values stay away from the change
            is_near = dilated(mask != old.mask, round(SETTINGS.coarse_rim * max(mask.shape)))
            probability = np.where(is_near, probability, old.probability)
        return old.copy_with(
            probability=agree_with_mask(probability, mask, old.threshold),
            ids=ids,
            objects=() if ids is None else list_objects(ids),
            predicted_iou=changed.predicted_iou,
        )

    def _read_maps(self, index: int) -> FrameMaps:
        changed = self._journal.read(index).ids if self.has_changed(index) else None
        return _to_maps(self._masks.ids(index) if changed is None else changed)


def _to_maps(ids: Ids) -> FrameMaps:
    return FrameMaps((ids > 0).astype(np.float32), ids)
