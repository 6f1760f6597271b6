"""Chooses the subjects of the model ``free`` by size and place. No constant here is fitted to research data."""

import math
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from gsanet.segment.motion.frames import DetectedSubject, FrameState
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures, Tracker
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.resize import resize


def prominence(probability: ProbMap, kind: Kind) -> float:
    """Logarithm of the area of a thing (h,w). A pixel counts less the nearer it is to the left or right border."""
    weights = 1 - np.abs(np.linspace(-1, 1, probability.shape[1]))
    area = float(object_mask(probability).mean(0) @ weights) / len(weights)
    return math.log(area * (SETTINGS.other_weight if kind == Kind.OTHER else 1) + 1e-9)


def choose_prominent(things: Sequence[Detection]) -> list[Detection]:
    """The most prominent of the *things*, and similar ones: either people and animals, or other things."""
    if not things:
        return []
    main = max(things, key=lambda thing: thing.prominence)
    alike = [thing for thing in things if (thing.kind == Kind.OTHER) == (main.kind == Kind.OTHER)]
    return [thing for thing in alike if thing.prominence >= main.prominence + math.log(SETTINGS.similar_area)]


def with_prominent_subjects(frames: Iterable[FrameState], network: Tracker) -> Iterator[FrameState]:
    """Adds the most prominent things of each key frame as its subjects."""
    for frame in frames:
        if frame.is_keyframe and frame.saliency is not None:
            size = (frame.saliency.shape[0], frame.saliency.shape[1])
            frame.detections = [
                DetectedSubject(resize(thing.probability, size), thing.kind != Kind.OTHER)
                for thing in choose_prominent(FrameFeatures.of(frame, network).things)
            ]
        yield frame
