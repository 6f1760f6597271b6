"""The masks and clicks of a user, as an input of the tracking pipeline."""

from bisect import bisect_right
from collections.abc import Iterable, Mapping, Sequence

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.prompt_follower import KnownFrame, Prompts
from gsanet.segment.label_images import label_pixels
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.prompts.clicks import apply_clicks, warn_of_missed_clicks
from gsanet.segment.prompts.other_objects import MaskedFrame, find_distractors
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask, wide_parts
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.clip import Clip
from gsanet.video.resize import resize

Masks = Mapping[int, NDArray[np.integer]]
"""Object IDs (H,W) by index of the frame; 0 is the background. They hold exactly."""

OTHER = 65535
"""ID of what a user has removed from the object. It is followed, too, so that the two stay apart in other frames.

Without another ID beside it, it is an object like all others: the white of a 16-bit mask."""


Clicks = Mapping[int, Sequence[Click]]
"""Clicks by index of the frame. The corrected objects are followed from there on."""


class UserPrompts(Prompts):
    """The prompts of one run through a *clip*.

    Args:
        parts: the frames that get the objects of the user. Each part has only its own masks. None: the whole clip.
        beyond: masks from outside the clip, which join the memory.
        resumed: index of a mask that is no prompt, but the last result of a stopped run.
        shared: the features of the first frame, if other runs start there, too.
    """

    def __init__(
        self,
        networks: Networks,
        clip: Clip,
        masks: Masks,
        clicks: Clicks,
        parts: Sequence[range] | None = None,
        beyond: Sequence[MaskedFrame] = (),
        resumed: int | None = None,
        shared: FrameFeatures | None = None,
    ) -> None:
        self._networks, self._clip, self._masks, self._clicks = networks, clip, masks, clicks
        self._parts, self._beyond, self._resumed, self._shared = parts, beyond, resumed, shared
        self._indices, self._ids = {*masks, *clicks}, object_ids(masks.values())
        self._starts = sorted({*self._indices, *(part.start for part in parts or ())})
        self._known: list[MaskedFrame] = []
        """The memory since the last prompt. The frame of that prompt comes first."""

    @property
    def frames(self) -> set[int]:
        return self._indices

    @property
    def ids(self) -> Sequence[int]:
        return self._ids

    def section(self, index: int) -> tuple[bool, int]:
        is_covered = self._parts is None or any(index in part for part in self._parts)
        return is_covered, bisect_right(self._starts, index)

    def has_clicks(self, index: int) -> bool:
        return index not in self._masks

    def is_followed(self, index: int) -> bool:
        return index + 1 not in self._masks and index + 1 != self._clip.length

    def apply(self, frame: FrameState, followed: ObjectMaps) -> ObjectMaps:
        index, image = frame.info.index, frame.image
        if self.has_clicks(index):
            mask, others = self._apply_clicks(frame, followed)
        elif self._clip.live:
            mask = self._masks[index]
            others = [] if _has_all_ids(mask, self._known_ids) else self._known
        else:
            mask, others = self._masks[index], self.other_masks(index) if self.is_followed(index) else []
        self._known = [MaskedFrame(image, mask), *others][: SETTINGS.given_masks + 1]
        ids = self._result_ids
        return dict(zip(ids, _to_maps(mask, ids), strict=True))

    def memory(self, frame: Keyframe) -> list[KnownFrame]:
        first, *others = self._known
        is_lost = frame.stored_mask is not None and not first.mask.any()  # what is found may be the object
        found = None if is_lost else frame.saliency
        shared = None if frame.info.index else self._shared
        return [self._known_frame(first, found, shared), *map(self._known_frame, others)]

    def other_masks(self, index: int, *, backwards: bool = False) -> list[MaskedFrame]:
        """The masks in the memory beside that of a frame. Earlier ones would undo its changes."""
        frames = self._clip.frames_at(self._remembered(index, backwards) - {index})
        return [*(MaskedFrame(frame.image, self._masks[frame.index]) for frame in frames), *self._beyond]

    def _remembered(self, index: int, backwards: bool) -> set[int]:
        """Indices of the masks in the memory from a frame on. A stopped run continues with those that it had."""
        part = next((part for part in self._parts or () if index in part), range(self._clip.length or 0))
        indices = sorted(other for other in self._masks if other in part and other != self._resumed)
        index = max((other for other in indices if other <= index), default=index)
        end = index if backwards else next((other for other in indices if other > index), part.stop)
        is_first = all(other >= index for other in indices)
        if _has_all_ids(self._masks[index], _kept_ids(self.ids) if is_first else self.ids):
            return {*indices} & {index, end}
        return {*sorted(indices, key=lambda other: min(abs(other - index), abs(other - end)))[: SETTINGS.given_masks]}

    @property
    def _known_ids(self) -> list[int]:
        return object_ids(own.mask for own in self._known)

    @property
    def _result_ids(self) -> Sequence[int]:
        return _kept_ids(self._known_ids)

    def _apply_clicks(self, frame: FrameState, followed: ObjectMaps) -> tuple[NDArray[np.integer], list[MaskedFrame]]:
        """The mask (H,W) of a frame after its clicks, and the earlier masks, unless they would undo the clicks."""
        index, size, image = frame.info.index, frame.info.size, frame.image
        if image.shape[:2] != size:  # the pipeline reduces large frames
            (image,) = (own.image for own in self._clip.frames_at([index]))
        together = sum((resize(own, size) for own in followed.values()), np.zeros(size, np.float32))
        before = label_pixels(object_mask(together, self._networks.options.threshold), followed)
        after = apply_clicks(FrameFeatures(self._networks.tracker, image), before, self._clicks[index])
        warn_of_missed_clicks(self._clip, self._clicks[index], before > 0, after > 0)
        if not before.any():  # the clicks show where the first object is
            after = after * np.uint16(self._result_ids[0])
        replaces = after.any() and (after != before).any() and _has_all_ids(before, self._result_ids)
        return with_removed(after, before > 0), [] if replaces else self._known

    def _known_frame(
        self, known: MaskedFrame, found: ProbMap | None = None, shared: FrameFeatures | None = None
    ) -> KnownFrame:
        """A frame for the memory. Its distractors are what the user has removed, and what else was *found* (h,w)."""
        maps = _to_maps(known.mask, self._result_ids)
        objects = object_mask(maps.max(0))
        distractors = (known.mask > 0) & ~objects
        if found is not None:
            distractors |= find_distractors(
                shared or FrameFeatures(self._networks.tracker, known.image), found, objects
            )
        return KnownFrame(known.image, maps, distractors.astype(np.float32) if distractors.any() else None, shared)


def object_ids(masks: Iterable[NDArray[np.integer]]) -> list[int]:
    """IDs of all objects in *masks*; 1 if they are empty."""
    return sorted({int(id) for mask in masks for id in np.unique(mask) if id}) or [1]


def with_removed(ids: NDArray[np.uint16], before: NDArray[np.bool_]) -> NDArray[np.uint16]:
    """The object IDs (H,W) with :data:`OTHER` for parts of the mask *before* a correction that are gone."""
    if not ids[ids != OTHER].any():
        return ids
    return np.where(wide_parts(before & (ids == 0), SETTINGS.removed_width), np.uint16(OTHER), ids)


def _has_all_ids(mask: NDArray[np.integer], ids: Sequence[int]) -> bool:
    """Whether a *mask* (H,W) has all objects. A hidden one needs other masks to be found again."""
    return all((mask == id).any() for id in ids)


def _kept_ids(ids: Sequence[int]) -> Sequence[int]:
    return ids[:-1] if OTHER in ids[1:] else ids


def _to_maps(mask: NDArray[np.integer], ids: Sequence[int]) -> Maps:
    """One map for each object, (K,H,W)."""
    return np.stack([mask == id for id in ids]).astype(np.float32)
