"""The chosen and the removed objects of single frames. A new run starts from these masks, whatever its model is."""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from math import ceil
from typing import Any

import numpy as np

from gsanet.data.rle import decode_rle
from gsanet.preview.frames import PreviewFrame
from gsanet.preview.shots import best_frame, ids_in
from gsanet.results.correct.mends import CorrectedFrame
from gsanet.results.store.annotations import encode_rle
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.prompts.user_prompts import OTHER
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask

_SAMPLES = 8
"""Number of evenly spaced frames that show the objects of a shot."""

_Rle = dict[str, Any]
"""A run-length encoded mask of any size."""


@dataclass(frozen=True)
class ChosenMask:
    """The objects of one frame."""

    time: float
    objects: dict[int, _Rle]
    """By their IDs. :data:`OTHER` is what the user has removed."""
    mend: _Rle | None = None
    """As in :class:`CorrectedFrame`. None if the frame is only a sample, which the user has not corrected."""

    @classmethod
    def encode(cls, time: float, ids: Ids, mend: Mask | None = None) -> ChosenMask:
        """From the object *ids* (H,W) of a frame."""
        objects = {id: encode_rle(ids == id) for id in visible_ids(ids)}
        return cls(time, objects, None if mend is None else encode_rle(mend))

    @property
    def kept_ids(self) -> set[int]:
        """The IDs of the chosen objects."""
        return self.objects.keys() - {OTHER}

    def decode(self, size: tuple[int, int]) -> CorrectedFrame:
        """The masks at a *size* (H,W)."""
        ids = np.zeros(size, np.uint16)
        for id, code in self.objects.items():
            ids[_decode(code, size)] = id
        return CorrectedFrame(ids, np.zeros(size, bool) if self.mend is None else _decode(self.mend, size))

    def with_ids(self, new_ids: Mapping[int, int]) -> ChosenMask:
        """A copy in which some objects have *new_ids*."""
        return replace(self, objects={new_ids.get(id, id): code for id, code in self.objects.items()})


def sample_indices(frames: Sequence[PreviewFrame], shot: range) -> set[int]:
    """Evenly spaced frames of a *shot*, and one that shows each of its objects well."""
    ids = ids_in(frames[index] for index in shot)
    return {*shot[:: ceil(len(shot) / _SAMPLES)], *(best_frame(frames, shot, {id}) for id in ids)}


def prompt_indices(masks: Mapping[int, ChosenMask]) -> set[int]:
    """The frames from which a shot is followed: the corrected ones, and the fewest others that show all objects."""
    indices = {index for index, mask in masks.items() if mask.mend is not None}
    while (missing := kept_ids(masks.values()) - kept_ids(masks[index] for index in indices)) or not indices:
        indices.add(_showing_most(masks, missing))
    return indices


def kept_ids(masks: Iterable[ChosenMask]) -> set[int]:
    """The IDs of the chosen objects in some *masks*."""
    return {id for mask in masks for id in mask.kept_ids}


def _showing_most(masks: Mapping[int, ChosenMask], ids: Set[int]) -> int:
    return max(masks, key=lambda index: (len(masks[index].kept_ids & ids), len(masks[index].objects)))


def _decode(code: _Rle, size: tuple[int, int]) -> Mask:
    return resize_mask(decode_rle(code, *code["size"]), size)
