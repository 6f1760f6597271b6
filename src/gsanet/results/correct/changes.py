"""Limits a correction to what was clicked.

Following a corrected mask gives new masks of all objects. They also differ from the old ones far from the click, for
example on a similar thing. Only the differences that continue the change of the clicked frame are taken, and those
under its strokes.
"""

from dataclasses import dataclass, field
from math import ceil
from typing import Annotated

import numpy as np
from numpy.typing import NDArray
from pydantic import PlainSerializer, PlainValidator

from gsanet.data.rle import decode_rle
from gsanet.results.correct.mends import Mend
from gsanet.results.store.annotations import encode_rle
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import (
    bounding_box,
    distance_to,
    label_components,
    large_components,
    wide_parts,
)
from gsanet.video.images.io import Mask

StoredMask = Annotated[Mask, PlainValidator(lambda code: decode_rle(code, *code["size"])), PlainSerializer(encode_rle)]
"""A mask that is run-length encoded in the file of a job."""

_Components = tuple[NDArray[np.int32], NDArray[np.intp]]
"""As from :func:`label_components`."""


@dataclass
class _Change:
    """A region that a click has added or removed."""

    adds: bool
    id: int
    """ID of a whole added object; 0 for a part."""
    area: int
    """Pixels in the clicked frame."""
    place: StoredMask
    """Where it was last."""

    def find(self, differences: _Differences) -> Mask:
        """The region (h,w) in the next frame."""
        # Thin differences along the outlines would connect all regions. Only a thin part, such as a cane, needs them.
        is_thin = 2 * np.count_nonzero(wide_parts(self.place, SETTINGS.rim)) < np.count_nonzero(self.place)
        labels, areas = differences.components(self.id, self.adds, bool(self.id or is_thin))
        is_found = _labels_under(self.place, labels, len(areas))
        if not is_found.any() and (nearest := self._nearest(labels, areas)):
            is_found[nearest] = True
        if not is_found.any():
            return np.zeros_like(self.place)
        self.place = is_found.take(labels)
        return self.place

    def _nearest(self, labels: NDArray[np.int32], areas: NDArray[np.intp]) -> int:
        """Label of the region after fast motion, or 0. A whole object may also return anywhere."""
        min_area = SETTINGS.large_component * max(int(areas[1:].max(initial=0)), 0 if self.id else self.area)
        large = [label for label in (-areas).argsort(kind="stable").tolist() if label and areas[label] >= min_area]
        if not large:
            return 0
        reach = SETTINGS.jump * labels.shape[1]
        box = np.s_[:, :] if self.id else bounding_box(self.place, ceil(reach) + 1)
        distance, near = distance_to(self.place[box]), labels[box]
        gaps = {label: distance[near == label].min(initial=np.inf) for label in large}
        nearest = min(gaps, key=gaps.__getitem__)
        return int(nearest) if self.id or gaps[nearest] < reach else 0


class _Differences:
    """The regions in which the *old* and the *new* object IDs (h,w) of a frame differ. All changes share them."""

    def __init__(self, old: Ids, new: Ids) -> None:
        self._old, self._new = old, new
        self._known: dict[tuple[int, bool, bool], _Components] = {}

    def components(self, id: int, adds: bool, has_thin_parts: bool) -> _Components:
        """Those of the new object with this *id*. With 0, those of the added or of the removed pixels."""
        if (key := (id, adds, has_thin_parts)) not in self._known:
            pixels = self._new == id if id else _difference(self._old, self._new, adds=adds)
            self._known[key] = label_components(pixels if has_thin_parts else wide_parts(pixels, SETTINGS.rim))
        return self._known[key]

    def around(self, stroke: Mask, *, adds: bool) -> Mask:
        """A *stroke* (h,w) with the wide added or removed parts that reach under it."""
        if not stroke.any():
            return stroke
        labels, areas = self.components(0, adds, False)
        return stroke | _labels_under(stroke, labels, len(areas)).take(labels)


@dataclass
class ClickedChanges:
    """Tracks the changes that clicks have made, in one direction of time."""

    changes: list[_Change]
    removed: list[int]
    """IDs of the objects that are gone."""
    exchanging: list[int] = field(default_factory=list)
    """IDs of the objects between which a part has moved."""

    @classmethod
    def between(cls, before: Ids, after: Ids) -> ClickedChanges:
        """The changes between the object IDs (h,w) *before* and *after* the clicks."""
        old_ids, new_ids = {*visible_ids(before)}, {*visible_ids(after)}
        added = [*(new_ids - old_ids)]
        changes = [_Change(True, id, int((after == id).sum()), after == id) for id in added]
        for adds in (True, False):
            parts = _difference(before, after, adds=adds) & ~np.isin(after, added)
            for part in large_components(parts, SETTINGS.changed_part):
                changes.append(_Change(adds, 0, int(part.sum()), part))
        moved = wide_parts((before != after) & (before > 0) & (after > 0), SETTINGS.rim)
        return cls(changes, [*(old_ids - new_ids)], np.union1d(before[moved], after[moved]).tolist())

    @property
    def added(self) -> set[int]:
        """IDs of the new objects."""
        return {change.id for change in self.changes if change.id}

    @property
    def has_whole_objects(self) -> bool:
        """Whether an object was added or removed."""
        return bool(self.removed or self.added)

    def regions(
        self, old: Ids, new: Ids, mend: Mend | None = None, *, in_other_shot: bool = False
    ) -> tuple[Mask, Mask]:
        """Where the next frame may gain pixels, and where it may lose some. Both (h,w) include the soft border.

        Only whole objects change *in_other_shot*. The place of a part means nothing there.

        Args:
            mend: in this frame. Errors come and go, such as holes in dark clothes. So a stroke also counts where its
                own frame was right.
        """
        gained, lost = np.zeros(old.shape, bool), np.isin(old, self.removed) & (new == 0)
        differences = _Differences(old, new)
        for change in self.changes:
            if change.id or not in_other_shot:
                region = gained if change.adds else lost
                region |= change.find(differences)
        if mend and not in_other_shot:
            kept, removed = mend
            gained |= differences.around(kept, adds=True)
            lost |= differences.around(removed, adds=False)
        reach = max(2, 2 * SETTINGS.rim * old.shape[1])
        return _near(gained, reach), _near(lost, reach)


def clear_differences(old: Ids, new: Ids) -> Mask:
    """The wide differences of two label images (h,w), and thin ones beyond the rim of an object, such as a cane."""
    rim = max(2, round(SETTINGS.rim * old.shape[1]))
    differences = wide_parts(old != new, SETTINGS.coarse_rim)
    if box := bounding_box((old > 0) != (new > 0), rim + 1):
        before, after = old[box] > 0, new[box] > 0
        differences[box] |= (after & (distance_to(before) > rim)) | (before & (distance_to(after) > rim))
    return differences


def _near(region: Mask, reach: float) -> Mask:
    """The pixels (h,w) that are at most this far from a *region*."""
    near = np.zeros_like(region)
    if box := bounding_box(region, ceil(reach) + 1):
        near[box] = distance_to(region[box]) <= reach
    return near


def _labels_under(pixels: Mask, labels: NDArray[np.int32], count: int) -> NDArray[np.bool_]:
    """For each of *count* labels, whether its region has one of the *pixels* (h,w). 0 is no region."""
    is_under = np.zeros(count, bool)
    is_under[labels[pixels]] = True
    is_under[0] = False
    return is_under


def _difference(old: Ids, new: Ids, *, adds: bool) -> Mask:
    return np.asarray((new > 0) & (old == 0) if adds else (old > 0) & (new == 0))
