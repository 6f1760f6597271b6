"""Recognizes an object that was away, also in another shot, by the features of the encoder and by its colors."""

from typing import NamedTuple

import cv2
import numpy as np

from gsanet.segment.networks.tracker import MARGIN, Features, Tracker, box_around
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize, resize_mask

_SIDE, _BINS = 168, 6


class Appearance(NamedTuple):
    """Sums over the pixels of an object. Those of several views add up."""

    features: Features
    colors: Features

    @classmethod
    def of(cls, image: ImageArray, mask: Mask, network: Tracker) -> Appearance:
        """That of the *mask* (h,w) in an *image* (H,W,3). The network sees it on gray."""
        size = (image.shape[0], image.shape[1])
        mask = resize_mask(mask, size)
        probability, on_gray = mask.astype(np.float32), np.where(mask[..., None], image, np.uint8(128))
        box = box_around([probability], (), size, MARGIN)
        features = network.describe(on_gray, box, _SIDE)
        weights = resize(probability[box.pixels(size)], features.shape[:2])
        colors = cv2.calcHist([image], [0, 1, 2], mask.view(np.uint8), [_BINS] * 3, [0, 256] * 3).ravel()
        return cls(np.tensordot(weights, features) * colors.sum() / (weights.sum() + 1e-6), colors)

    def similarity(self, other: Appearance) -> float:
        """Cosine of the features, times the Bhattacharyya coefficient of the colors. 1 is the same."""
        pairs = (self.features, other.features), (np.sqrt(self.colors), np.sqrt(other.colors))
        return float(np.prod([a @ b / (np.linalg.norm(a) * np.linalg.norm(b) + 1e-6) for a, b in pairs]))

    def plus(self, other: Appearance) -> Appearance:
        """That of both views together."""
        return Appearance(self.features + other.features, self.colors + other.colors)
