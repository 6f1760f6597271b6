"""The detector, which finds whole people, animals and other objects in the features of the tracker's encoder.

Each patch proposes the mask of the thing that it lies on. ``train_networks/detector`` trains it.
"""

from collections.abc import Iterable
from enum import IntEnum
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.graph import Features, Graph, batched
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, object_mask
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import resize

MAX_DETECTIONS = 12

_MIN_KIND_PROBABILITY = 0.05
"""Probability of a kind below which it is ruled out."""

ANIMALS = {"bird", "cat", "dog", "horse", "sheep", "cow", "elephant", "bear", "zebra", "giraffe"}
"""Classes of COCO."""


class Kind(IntEnum):
    """What a thing is."""

    PERSON = 0
    ANIMAL = 1
    OTHER = 2


def kind_of(name: str) -> Kind:
    """Kind of a class of COCO."""
    return Kind.PERSON if name == "person" else Kind.ANIMAL if name in ANIMALS else Kind.OTHER


class Detection(NamedTuple):
    """A whole thing in an image."""

    probability: ProbMap
    """Coarse map (h,w), with two cells for each side of a patch."""
    kind: Kind
    score: float
    """IoU of its mask with the true one, as the network predicts it."""
    prominence: float
    """Logit: whether a photographer meant this thing."""
    may_be_other: bool = False
    """Whether the network gives :attr:`Kind.OTHER` a chance. For a real person, it hardly ever does."""

    @property
    def is_living(self) -> bool:
        """Whether it is a person or an animal with a reliable score."""
        return self.kind != Kind.OTHER and self.score >= SETTINGS.reliable

    @property
    def is_candidate(self) -> bool:
        """Whether the engine decides about it. Other things with a low score are mostly scraps."""
        return self.kind != Kind.OTHER or self.score >= SETTINGS.candidate


def detect(graph: Graph, features: Features) -> list[Detection]:
    """The things in an image with these *features* (h,w,2C), the best first.

    People and animals do not overlap each other, nor do other things. The map of a person may include a held thing.
    """
    return suppress_overlaps(*(output[0] for output in graph.run(None, batched({"features": features}))))


def suppress_overlaps(
    masks: Maps, kinds: NDArray[np.float32], scores: NDArray[np.float32], prominence: NDArray[np.float32]
) -> list[Detection]:
    """The best of the n proposals of the detector: *masks* (n,h,w), logits of *kinds* (n,3), and two values (n,).

    The map of a thing is the mean of the proposals that show it (mask voting).
    """
    things: list[Detection] = []
    inside = object_mask(masks).reshape(len(masks), -1).astype(np.float32)
    areas, is_free = inside.sum(1), scores >= SETTINGS.min_score
    layers = (kinds.argmax(1) == Kind.OTHER).astype(np.intp)
    taken = np.zeros((2, *masks.shape[1:]), np.float32)
    is_free &= areas > 0
    while len(things) < MAX_DETECTIONS and is_free.any():  # non-maximum suppression
        best = int((scores * is_free).argmax())
        layer, common = layers[best], inside @ inside[best]
        is_same = common >= THRESHOLD * (areas + areas[best] - common)
        voted = np.average(masks[is_same], axis=0, weights=scores[is_same] ** 2)
        probability = np.minimum(voted, 1 - taken[layer])
        kind, odds = Kind(kinds[best].argmax()), np.exp(kinds[best] - kinds[best].max())
        may_be_other = bool(odds[Kind.OTHER] > _MIN_KIND_PROBABILITY * odds.sum())
        things.append(Detection(probability, kind, float(scores[best]), float(prominence[best]), may_be_other))
        taken[layer] = np.maximum(taken[layer], voted)
        is_covered = inside @ object_mask(taken[layer]).ravel().astype(np.float32) >= THRESHOLD * areas
        is_free &= ~is_same & ~(is_covered & (layers == layer))
    return things


def find_living(things: Iterable[Detection], size: tuple[int, int]) -> list[ProbMap]:
    """Maps of the reliable people and animals among *things*, with *size* (h,w)."""
    return [resize(own.probability, size) for own in things if own.is_living]
