"""The masks that a correction reads and changes. The page keeps them in a preview, and a result folder in a journal."""

from typing import Literal, NamedTuple, Protocol

import cv2
import numpy as np

from gsanet.segment.label_images import Ids
from gsanet.segment.result import FrameResult
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask, wide_parts
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Frame
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask

Scope = Literal["part", "objects", "all"]
"""What a correction changes: parts of objects, whole objects, or all masks."""


class FrameMaps(NamedTuple):
    """The stored objects of a frame, (h,w)."""

    probability: ProbMap
    nearest_ids: Ids
    """ID of the nearest object; 0 if it is unknown."""

    def ids(self, size: tuple[int, int]) -> Ids:
        """The object IDs at a *size* (H,W)."""
        nearest = cv2.resize(self.nearest_ids, size[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        mask = object_mask(cv2.resize(self.probability, size[::-1]).astype(np.float32))
        return np.where(mask, np.maximum(nearest, np.uint16(1)), np.uint16(0))


class FrameStore(Protocol):
    """The frames of a clip by their indices, with all changes so far."""

    def maps(self, index: int) -> FrameMaps | None:
        """The objects of a frame. None if it is not segmented yet."""

    def result(self, frame: Frame) -> FrameResult:
        """The result of a segmented *frame*, from which a stopped correction continues."""

    def object_ids(self, indices: range | None = None) -> set[int]:
        """The IDs of the objects in some frames. Without *indices*, all IDs that are in use."""

    def put(self, result: FrameResult, scope: Scope, *, is_marked: bool) -> None:
        """Replaces a frame. If it *is_marked*, the user has decided its mask."""


def stored_ids(store: FrameStore, index: int, size: tuple[int, int]) -> Ids:
    """The object IDs of a frame at a *size* (H,W). They are all 0 if it is not segmented yet."""
    maps = store.maps(index)
    return np.zeros(size, np.uint16) if maps is None else maps.ids(size)


def differ_visibly(old: Mask, new: Mask) -> bool:
    """Whether two masks of a frame differ by more than their outlines. They may have any sizes."""
    return bool(wide_parts(resize_mask(old, new.shape[:2]) != new, SETTINGS.rim).any())
