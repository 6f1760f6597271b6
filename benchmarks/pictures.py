"""Measures J and F on single images with synthetic motion.

    python benchmarks/pictures.py DATA/DUTS_val [--model FILE ...] [--flow NAME ...] [--count 500] [-o scores.json]

Use images that the weights have not seen. `--state` chooses their motion:

- `moving`: a second frame is rendered with the synthetic motion of the training. The background moves like a slanted
  floor, and there are no distractors;
- `resting`: the same, but parts of the object move with the background (`data/background_motion.py`);
- `still`: no motion;
- `both`: `moving` and `still`.

Each score is that of one forward pass. The image is its own reference.

Flow is computed by DIS, or by the methods of `--flow`. `dis+dis-fast` runs the network once with each method and
averages the probabilities.

J and F are in percent. All models and flow methods are compared with the first one. The difference has a 95 % bootstrap
interval over the images.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gsanet.data.background_motion import freeze_parts
from gsanet.data.layout import image_pairs
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.data.synthetic import Scene, SyntheticMotion
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.evaluation.compare import bootstrap
from gsanet.flow.color_wheel import Flow
from gsanet.flow.methods import flow_methods, parse_methods
from gsanet.model.input_size import network_size
from gsanet.runtime.interface import NetworkInput, Runtime
from gsanet.runtime.load import load_runtime
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize

MOTION = SyntheticMotion(slant=0.7)
SMALL = 0.1
"""An object is small if it covers less than this fraction of the image."""

Scores = NDArray[np.float64]
"""J and F of each image and variant, (images,variants,2). A variant is a model with a flow method."""


def main() -> None:
    """Scores all models and flow methods on the same images."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", action="append", help="weights; default: the packaged weights")
    parser.add_argument(
        "--flow", action="append", help="method of gsanet flow, or several, separated by +; default: dis"
    )
    parser.add_argument("--count", type=int, default=500, help="number of images")
    parser.add_argument("--size", type=int, default=448, help="long side of the network's input, in pixels")
    parser.add_argument("--state", choices=("moving", "resting", "still", "both"), default="both")
    parser.add_argument("-o", "--out", type=Path, help="JSON file for the scores of each image")
    arguments = parser.parse_args()
    models = arguments.model or ["lite"]
    networks = [load_runtime(model) for model in models]
    flow_names = arguments.flow or ["dis"]
    methods = flow_methods(name for names in flow_names for name in names.split("+"))
    variants = [(network, parse_methods(names)) for network in networks for names in flow_names]
    labels = [f"{model}, {names}" for model in models for names in flow_names]
    pairs = image_pairs(arguments.data, check_sizes=False)[: arguments.count]
    states = ("moving", "still") if arguments.state == "both" else (arguments.state,)
    scores: dict[str, Scores] = {state: np.full((len(pairs), len(variants), 2), np.nan) for state in states}
    areas = np.zeros(len(pairs))
    for i, pair in enumerate(pairs):
        image = read_rgb(pair.rgb)
        assert pair.gt is not None
        truth = read_mask_annotation(pair.gt)
        areas[i] = truth.mean()
        for state in states:
            flows = dict.fromkeys(methods, np.zeros((*truth.shape, 2), np.float32))
            if state != "still":
                for name, method in methods.items():
                    flow = method(image, MOTION.next_frame(np.random.default_rng(i), Scene(image, truth)))
                    flows[name] = freeze_parts(np.random.default_rng(i), flow, truth) if state == "resting" else flow
            for v, (network, names) in enumerate(variants):
                probability = _predict(network, image, [flows[name] for name in names], arguments.size)
                mask = object_mask(resize(probability, truth.shape))
                scores[state][i, v] = region_similarity(mask, truth), boundary_accuracy(mask, truth)
        if i % 50 == 49:
            print(f"{i + 1} of {len(pairs)}", flush=True)
    for state, values in scores.items():
        _print_scores(f"{state}, {len(pairs)} images", labels, 100 * values)
        _print_scores(f"{state}, {int((areas < SMALL).sum())} small objects", labels, 100 * values[areas < SMALL])
    if arguments.out:
        results = {"models": labels, **{state: values.tolist() for state, values in scores.items()}}
        arguments.out.write_text(json.dumps(results))


def _predict(network: Runtime, image: ImageArray, flows: list[Flow], long_side: int) -> ProbMap:
    """Probability map, (h,w).

    Args:
        flows: one for each flow method, (H,W,2) each. Their predictions are averaged.
        long_side: of the network's input, in pixels.
    """
    height, width = image.shape[:2]
    size = network_size(height, width, network.config, long_side)
    inputs = [NetworkInput(resize(image, size), flow_input_image(flow, size, True, False)) for flow in flows]
    return np.mean([network([item], [])[0].probability for item in inputs], axis=0, dtype=np.float32)


def _print_scores(title: str, labels: list[str], scores: Scores) -> None:
    print(f"\n{title}: J / F")
    for v, label in enumerate(labels):
        j, f = scores[:, v].mean(0)
        print(f"  {j:.2f} / {f:.2f}  {label}")
    for v in range(1, len(labels)):
        difference = bootstrap((scores[:, v] - scores[:, 0]).mean(1))
        print(f"  J&F {difference:+.2f}  {labels[v]} against {labels[0]}")


if __name__ == "__main__":
    main()
