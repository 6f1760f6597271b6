"""The logistic regression, on labelled detections."""

import json
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray
from sklearn.linear_model import LogisticRegression

from gsanet import Segmenter
from gsanet.model_files.models import Model
from gsanet.segment.engine.evidence import Evidence
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.types import Maps
from train_networks.choice.real_clips import ClipWithBoxes, ClipWithMasks, key_frames
from train_networks.choice.rendered_clips import RenderedClip
from train_networks.pool import Pool
from train_networks.training_data import TrainingData

FALSE_COST = 2.5
"""Of a wrong subject, relative to a missed one. The engine can still find that one in later frames."""

PENALTY = 0.3
"""Of the squared weights."""

_REPORT_EVERY = 250
"""Rendered clips."""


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


def fit_choice(data: TrainingData, model: Model, pool: Pool, count: int, seed: int) -> None:
    """Fits the choice of a *model* to the real clips and *count* rendered ones. It writes its file.

    Raises:
        GsanetError: the tracker or its detector is missing, or that finds too little.
    """
    tracker = model.tracker
    assert tracker.detector and tracker.choice
    for file in (tracker.decoder, tracker.detector):
        if not file.is_file():
            raise GsanetError(f"there is no {file}: export it with `python -m train_networks.export`")
    clips, library = data.for_choice()

    @cache
    def segmenter() -> Segmenter:
        """Each worker opens its own."""
        return Segmenter.from_pretrained(model.name, runtime="onnx", device="cpu", refine=tracker.decoder)

    def render(rng: Generator) -> Examples:
        return find_examples(segmenter(), RenderedClip(rng, library), data.folder)

    real = [*pool.map(lambda number: find_examples(segmenter(), clips[number], data.folder), range(len(clips)))]
    fitted = [examples for clip, examples in zip(clips, real, strict=True) if not clip.is_held_out]
    for number, examples in enumerate(pool.draw(render, (seed,), range(count)), 1):
        fitted.append(examples)
        if number % _REPORT_EVERY == 0:
            print(f"rendered {number} of {count} clips", flush=True)
    if len({bool(label) for examples in fitted for label in examples.is_subject}) < 2:
        raise GsanetError(
            "the fit needs detections of subjects and of other things: use more clips or a trained detector"
        )
    weights = fit_weights(Examples.join(fitted))
    print(f"In the fitted clips, {describe_errors(Examples.join(fitted), weights)}")
    if held_out := [examples for clip, examples in zip(clips, real, strict=True) if clip.is_held_out]:
        print(f"In the held-out clips, {describe_errors(Examples.join(held_out), weights)}")
    write_text(tracker.choice, json.dumps(weights, indent=1) + "\n")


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
