"""Limits a correction to what was clicked.

Following a corrected mask gives new masks of all objects. They also differ from the old ones far from the click, for
example on a similar thing. Only the differences that continue the change of the clicked frame are taken, and those
under its strokes.
"""

from dataclasses import dataclass, field
from typing import Annotated

import numpy as np
from pydantic import PlainSerializer, PlainValidator

from gsanet.data.rle import decode_rle
from gsanet.results.correct.mends import Mend
from gsanet.results.store.annotations import encode_rle
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, large_components, overlapping_components, wide_parts
from gsanet.video.images.io import Mask

StoredMask = Annotated[Mask, PlainValidator(lambda code: decode_rle(code, *code["size"])), PlainSerializer(encode_rle)]
"""A mask that is run-length encoded in the file of a job."""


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

    def find(self, old: Ids, new: Ids) -> Mask:
        """The region (h,w) in the next frame, from its *old* and *new* object IDs."""
        candidates = new == self.id if self.id else _difference(old, new, adds=self.adds)
        # Thin differences along the outlines would connect all regions. Only a thin part, such as a cane, needs them.
        is_thin = 2 * wide_parts(self.place, SETTINGS.rim).sum() < self.place.sum()
        cores = candidates if self.id or is_thin else wide_parts(candidates, SETTINGS.rim)
        found = overlapping_components(cores, self.place)
        if not found.any():
            found = self._nearest(cores)
        if found.any():
            self.place = found
        return found

    def _nearest(self, candidates: Mask) -> Mask:
        """The region after fast motion. A whole object may also return anywhere."""
        distance = distance_to(self.place)
        regions = large_components(candidates, SETTINGS.large_component)
        if not self.id:
            regions = [region for region in regions if region.sum() >= SETTINGS.large_component * self.area]
            regions = [region for region in regions if distance[region].min() < SETTINGS.jump * region.shape[1]]
        return min(regions, key=lambda region: distance[region].min(), default=np.zeros_like(candidates))


@dataclass
class ClickedChanges:
    """Tracks the changes that clicks have made, in one direction of time."""

    changes: list[_Change]
    removed: list[int]
    """IDs of the objects that are gone."""
    exchanging: list[int] = field(default_factory=list)
    """IDs of the objects between which a part has moved."""

    @classmethod
    def between(cls, before: Ids, after: Ids) -> "ClickedChanges":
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
    def has_whole_objects(self) -> bool:
        """Whether an object was added or removed."""
        return bool(self.removed) or any(change.id for change in self.changes)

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
        for change in self.changes:
            if change.id or not in_other_shot:
                region = gained if change.adds else lost
                region |= change.find(old, new)
        if mend and not in_other_shot:
            kept, removed = mend
            gained |= _extended(kept, _difference(old, new, adds=True))
            lost |= _extended(removed, _difference(old, new, adds=False))
        reach = max(2, 2 * SETTINGS.rim * old.shape[1])
        return distance_to(gained) <= reach, distance_to(lost) <= reach


def _extended(stroke: Mask, difference: Mask) -> Mask:
    """A *stroke* (h,w) with the wide parts of a *difference* that reach under it."""
    return stroke | overlapping_components(wide_parts(difference, SETTINGS.rim), stroke)


def _difference(old: Ids, new: Ids, *, adds: bool) -> Mask:
    return np.asarray((new > 0) & (old == 0) if adds else (old > 0) & (new == 0))
