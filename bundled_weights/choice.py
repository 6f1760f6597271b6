"""Fits the weights with which the engine chooses subjects among the things of the head."""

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
from gsanet.segment.networks.second_network import FrameFeatures, SecondNetwork
from gsanet.utils.masks import weighted_mean
from gsanet.utils.types import Maps
from gsanet.video.resize import resize

SIZES = ((360, 640), (420, 560), (560, 420))

STYLE = Style(photographs=0.7, videos=0.15, sides=(0.2, 1), still=0.3)


class Examples(NamedTuple):
    """The K candidates in a frame."""

    names: NDArray[np.str_]
    """Of the F features. Empty without a candidate."""
    features: Maps
    """(K,F)"""
    is_subject: NDArray[np.bool_]
    areas: Maps


def draw_examples(library: Library, network: SecondNetwork, rng: Generator) -> Examples:
    """The things that the head finds in a new clip. A subject lies mostly on what the clip is about."""
    clip = draw_clip(rng, library, SIZES[rng.integers(len(SIZES))], STYLE)
    frame = clip.render(0)
    things = FrameFeatures(network, frame.image).things
    features = subject_features(things, find_moving(clip, 0, frame.image), frame.image) if things else {}
    truth = frame.alpha(id for id, thing in clip.things.items() if thing.prominent == 1)
    maps = [thing.probability for thing in things]
    return Examples(
        np.array([*features], str),
        np.array([*features.values()], np.float32).T,
        np.array([weighted_mean(resize(truth, own.shape[:2]), own) > 0.5 for own in maps], bool),
        np.array([own.mean() for own in maps], np.float32),
    )


def fit_weights(samples: Samples[Examples]) -> dict[str, float]:
    """The weight of each feature in a logistic regression."""
    examples = [own for own in (samples[number] for number in range(len(samples))) if len(own.areas)]
    _, features, is_subject, areas = map(np.concatenate, zip(*examples, strict=True))
    costs = np.sqrt(areas) / np.sqrt(areas).mean()  # a wrong choice of a large thing costs more
    model = LogisticRegression(fit_intercept=False, max_iter=1000).fit(features, is_subject, costs)
    print(f"{100 * model.score(features, is_subject, costs):.1f} % of the {len(areas)} fitted choices are right")
    return dict(zip(examples[0].names.tolist(), model.coef_[0].astype(float).round(2).tolist(), strict=True))
