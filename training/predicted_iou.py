"""Fits the weights with which gsanet predicts the IoU of its masks.

    python -m training.predicted_iou DATA

It prints ``WEIGHTS`` and ``UNSURE`` for ``gsanet.segment.networks.predicted_iou``. The examples are masks of 15 videos
of DAVIS train, from networks that have not seen them. ``fast`` adds examples with more errors.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
from numpy.typing import NDArray
from sklearn.linear_model import Ridge
from sklearn.metrics import f1_score

from gsanet import Segmenter
from gsanet.data.layout import sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import region_similarity
from gsanet.segment.networks.predicted_iou import OFFSET, IouPredictor
from gsanet.video.images.io import read_rgb
from training.things.labels import HELD_OUT

NETWORKS = Path(__file__).parents[1] / "benchmarks" / "lite-fold1"

BAD = 0.8
"""IoU below which a frame should be named."""


def examples(data: Path) -> Iterator[tuple[NDArray[np.float64], float]]:
    """The features and the true IoU of each frame."""
    features: list[NDArray[np.float64]] = []

    def record(predictor: IouPredictor, *frame: Any) -> float:
        features.append(predictor.features(*frame))
        return len(features) - 1  # a result then tells which features are its own

    videos = [
        video for video in sequences(data / "DAVIS_train", need_gt=True, check_sizes=False) if video.name in HELD_OUT
    ]
    for quality in ("balanced", "fast"):
        segmenter = Segmenter.from_pretrained(
            f"{NETWORKS}.safetensors", quality=quality, refine=f"{NETWORKS}.refiner.onnx"
        )
        for video in videos:
            with patch.object(IouPredictor, "__call__", record):
                results = segmenter.stream([read_rgb(frame.rgb) for frame in video.frames])
                for result, frame in zip(results, video.frames, strict=True):
                    assert result.predicted_iou is not None and frame.gt is not None
                    iou = region_similarity(result.mask, read_mask_annotation(frame.gt))
                    yield features[int(result.predicted_iou)], iou


def main() -> None:
    """Prints the weights, and the threshold with the best F1 score."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    features, ious = map(np.array, zip(*examples(parser.parse_args().data), strict=True))
    model = Ridge(positive=True).fit(features[:, :-1], np.log(OFFSET - ious))
    predicted = OFFSET - np.exp(model.predict(features[:, :-1]))
    score, unsure = max((f1_score(ious < BAD, predicted < value), value) for value in np.arange(0.7, 0.95, 0.01))
    print(f"WEIGHTS = np.array({np.append(model.coef_, model.intercept_).round(2).tolist()})\nUNSURE = {unsure:.2f}")
    print(f"F1 score {score:.2f} for the {np.sum(ious < BAD)} bad ones of {len(ious)} frames")


if __name__ == "__main__":
    main()
