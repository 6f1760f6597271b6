"""Fits the weights with which the engine chooses subjects among the things of the head."""

import math
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray
from sklearn.linear_model import LogisticRegression

from bundled_weights.clips.library import Library
from bundled_weights.clips.shots import Style, draw_clip
from bundled_weights.first_network import find_moving
from bundled_weights.samples import Samples
from gsanet.segment.engine.evidence import subject_features
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures, Tracker
from gsanet.utils.masks import weighted_mean
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import resize

SIZES = ((360, 640), (420, 560), (560, 420))

STYLE = Style(photographs=0.7, videos=0.15, sides=(0.2, 1), still=0.3, has_passers=False)
"""One frame cannot tell a passer-by from a guest. The engine asks later frames."""

FALSE_COST = 2.0
"""Of a wrong subject, relative to a missed one. The engine can still find that one in later frames."""

PENALTY = 0.01
"""Of the squared weights. Features with a narrow range, such as the predicted IoU, need large weights."""


class Examples(NamedTuple):
    """The K things in a frame."""

    names: NDArray[np.str_]
    """Of the F features. Empty without a thing."""
    features: Maps
    """(K,F)"""
    is_subject: NDArray[np.bool_]
    added: Maps
    """Share of the frame that a thing adds to the map of GSA-Net. 0 without a label."""


def draw_examples(library: Library, network: Tracker, rng: Generator) -> Examples:
    """The things that the head finds in a new clip. A subject lies mostly on what the clip is about."""
    clip = draw_clip(rng, library, SIZES[rng.integers(len(SIZES))], STYLE)
    frame = clip.render(0)
    things = [thing for thing in FrameFeatures(network, frame.image).things if thing.is_candidate]
    found, flow = find_moving(clip, 0, frame.image)
    features = subject_features(things, found, frame.image, flow) if things else {}
    own = clip.subject_with_belongings
    others = {id: thing for id, thing in clip.things.items() if id not in own}
    subjects = [*own, *(id for id, thing in others.items() if thing.prominent == 1)]
    unknown = [id for id, thing in others.items() if math.isnan(thing.prominent) and thing.kind != Kind.OTHER]
    areas = np.array([thing.probability.mean() for thing in things], np.float32)
    return Examples(
        np.array([*features], str),
        np.array([*features.values()], np.float32).T,
        _lie_on(things, frame.alpha(subjects)),
        areas * (1 - np.asarray(features.get("found", 0))) * ~_lie_on(things, frame.alpha(unknown)),
    )


def _lie_on(things: Sequence[Detection], alpha: ProbMap) -> NDArray[np.bool_]:
    """Whether each of the *things* lies mostly on an *alpha* (H,W)."""
    maps = (thing.probability for thing in things)
    return np.array([weighted_mean(resize(alpha, own.shape[:2]), own) > 0.5 for own in maps], bool)


def fit_weights(samples: Samples[Examples]) -> dict[str, float]:
    """The weight of each feature in a logistic regression."""
    examples = [own for own in (samples[number] for number in range(len(samples))) if len(own.added)]
    _, features, is_subject, added = map(np.concatenate, zip(*examples, strict=True))
    costs = np.sqrt(added.clip(0)) * np.where(is_subject, 1, FALSE_COST)
    costs /= costs[costs > 0].mean()
    model = LogisticRegression(C=1 / PENALTY, fit_intercept=False, max_iter=1000).fit(features, is_subject, costs)
    accuracy = model.score(features, is_subject, costs)
    print(f"{100 * accuracy:.1f} % of the {np.count_nonzero(costs)} fitted choices are right")
    return dict(zip(examples[0].names.tolist(), model.coef_[0].astype(float).round(2).tolist(), strict=True))
