"""Repeats the corrections of a clip on new masks, whose objects have other IDs."""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace

import numpy as np

from gsanet.preview.correct.drafts import Drafts
from gsanet.preview.correct.marked_shots import KeptMask
from gsanet.preview.correct.unfinished import count_until
from gsanet.preview.shots import best_frame, ids_in, shot_ranges
from gsanet.results.correct.options import Correction, Steps
from gsanet.results.correct.store import stored_ids
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.utils.masks import overlapping_components
from gsanet.video.resize import resize_mask

_STRAY_SHARE = 0.02
"""Share of a mask from which its stray regions are worth another pass through the shot."""


class RepeatedCorrections:
    """Adapts *corrections* to new *drafts*, in which only the objects of the *kept* masks stay."""

    def __init__(self, corrections: Steps, kept: Iterable[KeptMask], drafts: Drafts) -> None:
        self._corrections, self._drafts = corrections, drafts
        times = [frame.time for frame in drafts.frames]
        self._kept = {count_until(times, own.time) - 1: own.mask for own in kept}

    def __iter__(self) -> Iterator[tuple[int, Correction]]:
        """Yields each correction with the index of its frame. Apply each before the next."""
        for shot in shot_ranges(self._drafts.frames):
            steps = [(index, step) for index, step in self._corrections if index in shot]
            marked = [step for _, step in steps if step.points]
            if marked and steps[0][1].points and not marked[0].replace:
                yield from self._removal(shot)  # a marked frame would hold the removed objects
            for index, step in steps:
                if step.points:
                    owner, replaces = None if step.object else step.object, step.replace and step is marked[0]
                    yield index, replace(step, objects=None, object=owner, replace=replaces)
                else:
                    yield from self._removal(shot)

    def without_strays(self, index: int, ids: Ids) -> Ids:
        """The *ids* (H,W) of a frame without the regions that touch nothing that the user has kept.

        Another model may give a piece of a removed object to a kept one.
        """
        if index not in self._kept:
            return ids
        return ids * overlapping_components(ids > 0, resize_mask(self._kept[index], ids.shape[:2]))

    def _removal(self, shot: range) -> Iterator[tuple[int, Correction]]:
        """The correction that removes what lies outside the kept masks of a *shot*, if anything does."""
        samples = {
            index: stored_ids(self._drafts, index, mask.shape[:2])
            for index, mask in self._kept.items()
            if index in shot
        }
        votes, has_strays = Counter[int](), False
        for index, ids in samples.items():
            own = self.without_strays(index, ids)
            votes.update({id: int(np.where(self._kept[index][own == id], 1, -1).sum()) for id in visible_ids(ids)})
            has_strays |= bool(np.count_nonzero(ids != own) > _STRAY_SHARE * np.count_nonzero(ids))
        removed = {id for id, count in votes.items() if count <= 0}
        lacks_kept_objects = removed == votes.keys() and any(self._kept[index].any() for index in samples)
        if (removed or has_strays) and not lacks_kept_objects:
            kept = ids_in(self._drafts.views[index] for index in shot) - removed
            yield best_frame(self._drafts.frames, samples, kept), Correction(objects=tuple(sorted(kept)))
