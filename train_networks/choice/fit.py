"""The logistic regression, on labelled detections."""

from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray
from sklearn.linear_model import LogisticRegression

from gsanet import Segmenter
from gsanet.segment.engine.evidence import Evidence
from gsanet.utils.types import Maps
from train_networks.choice.real_clips import ClipWithBoxes, ClipWithMasks, key_frames
from train_networks.choice.rendered_clips import RenderedClip

FALSE_COST = 2.5
"""Of a wrong subject, relative to a missed one. The engine can still find that one in later frames."""

PENALTY = 0.3
"""Of the squared weights."""


class Examples(NamedTuple):
    """K labelled detections."""

    names: NDArray[np.str_]
    """Of the F features. Empty without a detection."""
    features: Maps
    """(K,F)"""
    is_subject: NDArray[np.bool_]
    areas: Maps
    """Shares of the frame."""

    @classmethod
    def join(cls, parts: Iterable[Examples]) -> Examples:
        """Those of several clips."""
        names, *others = zip(*(own for own in parts if len(own.areas)), strict=True)
        return cls(names[0], *map(np.concatenate, others))


def find_examples(segmenter: Segmenter, clip: ClipWithBoxes | ClipWithMasks | RenderedClip, data: Path) -> Examples:
    """The labelled detections in the key frames of a *clip*."""
    names, rows, labels, areas = [], [], [], []
    for frame in key_frames(segmenter, clip.images(data)):
        evidence = Evidence(frame, segmenter.networks.tracker)
        for detection, row in zip(evidence.things, np.array([*evidence.features.values()]).T, strict=True):
            if (label := clip.is_subject(frame.info.index, detection)) is not None:
                names = [*evidence.features]
                rows.append(row)
                labels.append(label)
                areas.append(detection.probability.mean())
    return Examples(np.array(names, str), np.array(rows, np.float32), np.array(labels, bool), np.array(areas))


def fit_weights(examples: Examples) -> dict[str, float]:
    """The weight of each feature. An error counts by the side of its detection."""
    sides = np.sqrt(examples.areas)
    costs = sides / sides.mean() * np.where(examples.is_subject, 1, FALSE_COST)
    model = LogisticRegression(alpha=PENALTY, fit_intercept=False, max_iter=1000)
    model.fit(examples.features, examples.is_subject, costs)
    return dict(zip(examples.names.tolist(), model.coef_[0].astype(float).round(2).tolist(), strict=True))


def describe_errors(examples: Examples, weights: Mapping[str, float]) -> str:
    """Counts the wrong choices of some *weights*."""
    is_chosen, is_subject = (
        examples.features @ [weights.get(name, 0) for name in examples.names] > 0,
        examples.is_subject,
    )
    missed = f"{np.sum(is_subject & ~is_chosen)} of {is_subject.sum()} subjects are missed"
    return f"{missed}, and {np.sum(is_chosen & ~is_subject)} of {np.sum(~is_subject)} other detections are chosen"
