"""Recognizes an object that was away, also in another shot, by the features of the encoder and by its colors."""

from collections.abc import Container
from typing import NamedTuple, Protocol, runtime_checkable

import cv2
import numpy as np

from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.mask_network import MARGIN, Features, SecondNetwork, box_around
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize, resize_mask

SAME = 0.7
"""Minimum similarity of two views of one object. ``benchmarks/recognition.py`` counts the errors."""

_KEPT = 50
"""Objects in the gallery. With more, a stranger would too often resemble one of them."""

_SIDE, _BINS = 168, 6


@runtime_checkable
class Describer(Protocol):
    """A second network with its own features for recognition. Others use those of the packaged encoder."""

    def describe(self, image: ImageArray, side: int) -> Features:
        """Features (h,w,C) of an *image* (H,W,3), resized to the area of a square with this *side*."""


class Appearance(NamedTuple):
    """Sums over the pixels of an object. Those of several views add up."""

    features: Features
    colors: Features

    @classmethod
    def of(cls, image: ImageArray, mask: Mask, network: SecondNetwork | Describer | None = None) -> "Appearance":
        """That of the *mask* (h,w) in an *image* (H,W,3). The network sees it on gray."""
        size = (image.shape[0], image.shape[1])
        mask = resize_mask(mask, size)
        probability, on_gray = mask.astype(np.float32), np.where(mask[..., None], image, np.uint8(128))
        box = box_around([probability], (), size, MARGIN)
        if isinstance(network, Describer):
            features, in_box = network.describe(on_gray[box.pixels(size)], _SIDE), probability[box.pixels(size)]
        else:
            crop = load_mask_network().encode(on_gray, box, _SIDE)
            features, in_box = crop.patch_features, crop.take(probability)
        weights = resize(in_box, features.shape[:2])
        colors = cv2.calcHist([image], [0, 1, 2], mask.view(np.uint8), [_BINS] * 3, [0, 256] * 3).ravel()
        return cls(np.tensordot(weights, features) * colors.sum() / (weights.sum() + 1e-6), colors)

    def similarity(self, other: "Appearance") -> float:
        """Cosine of the features, times the Bhattacharyya coefficient of the colors. 1 is the same."""
        pairs = (self.features, other.features), (np.sqrt(self.colors), np.sqrt(other.colors))
        return float(np.prod([a @ b / (np.linalg.norm(a) * np.linalg.norm(b) + 1e-6) for a, b in pairs]))


class Gallery(dict[int, tuple[Appearance, float]]):
    """For the IDs that were seen last: the sum of their views, and the time of the last one."""

    def add(self, id: int, view: Appearance, time: float) -> None:
        """Adds a view of an object."""
        self[id] = Appearance(*map(np.add, self.pop(id)[0], view)) if id in self else view, time
        if len(self) > _KEPT:
            del self[next(iter(self))]

    def find(self, view: Appearance, before: float, visible: Container[int]) -> int | None:
        """The object in a *view*, among those that were last seen *before* a time and are not *visible*."""
        absent = {id: view.similarity(own) for id, (own, time) in self.items() if time < before and id not in visible}
        return max((id for id in absent if absent[id] >= SAME), key=lambda id: absent[id], default=None)
