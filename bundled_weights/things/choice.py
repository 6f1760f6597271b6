"""Fits the weights with which the engine chooses subjects among whole things.

    python -m bundled_weights.things.choice DATA

It prints ``SUBJECT_WEIGHTS`` for ``gsanet.segment.settings``. A thing is a subject if most of it is in the mask of the
data set. The examples are frames of DAVIS train, and images of DUTS_val that move, partly rest or stand still.
"""

import argparse
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from sklearn.linear_model import LogisticRegression

from bundled_weights.things.labels import FRAME_STEP, HELD_OUT
from gsanet.data.background_motion import freeze_parts
from gsanet.data.layout import FrameFiles, image_pairs, sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.data.synthetic import Scene, SyntheticMotion
from gsanet.flow.color_wheel import Flow
from gsanet.flow.methods import flow_method
from gsanet.model.input_size import network_size
from gsanet.runtime.interface import NetworkInput
from gsanet.runtime.load import load_runtime
from gsanet.segment.engine.evidence import subject_features
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.things import Kind
from gsanet.utils.masks import weighted_mean
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask, read_rgb
from gsanet.video.resize import resize

SIDE = 384
"""Of the first network's input, as with ``balanced``."""


def examples(data: Path) -> Iterator[tuple[ImageArray, Mask, Iterator[Flow]]]:
    """Images with the mask of their subjects, and with flow for each kind of motion."""
    method, rng = flow_method("dis-sharp"), np.random.default_rng(0)

    def read(files: FrameFiles) -> tuple[ImageArray, Mask]:
        assert files.gt is not None
        return read_rgb(files.rgb), read_mask_annotation(files.gt)

    def synthetic_flows(image: ImageArray, truth: Mask) -> Iterator[Flow]:
        flow = method(image, SyntheticMotion(slant=0.7).next_frame(rng, Scene(image, truth)))
        yield from (flow, freeze_parts(rng, flow, truth), np.zeros_like(flow))

    for video in sequences(data / "DAVIS_train", need_gt=True, check_sizes=False):
        for number in range(0, len(video.frames) - 1, FRAME_STEP) if video.name not in HELD_OUT else ():
            image, truth = read(video.frames[number])
            yield image, truth, iter([method(image, read_rgb(video.frames[number + 1].rgb))])
    for image, truth in map(read, image_pairs(data / "DUTS_val", check_sizes=False)):
        yield image, truth, synthetic_flows(image, truth)


def only_a_part(rng: np.random.Generator, found: ProbMap) -> ProbMap:
    """A fifth to a half of what was *found* (h,w), as if only a head, an arm or one of two people had moved."""
    pixels = np.argwhere(found >= found.max() / 2)
    distance = np.linalg.norm(np.moveaxis(np.indices(found.shape), 0, -1) - rng.choice(pixels), axis=-1)
    return found * (distance <= np.quantile(distance[found >= found.max() / 2], rng.uniform(0.2, 0.5)))


def main() -> None:
    """Prints the weights, and how often they choose right."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    first, second, rng = load_runtime("lite"), load_mask_network(), np.random.default_rng(1)
    evidence, is_subject, areas = [], [], []
    for image, truth, flows in examples(parser.parse_args().data):
        things = second.find_things(image)
        living = [number for number, thing in enumerate(things) if thing.kind != Kind.OTHER]
        size = network_size(image.shape[0], image.shape[1], first.config, SIDE)
        inputs = [
            NetworkInput(resize(image, size), flow_input_image(flow, size, True, False)) for flow in flows if living
        ]
        found = [first([one], [])[0].probability for one in inputs]
        for probability in found + [only_a_part(rng, one) for one in found[:1]]:
            features = subject_features(things, probability, image)
            evidence += [*np.column_stack([*features.values()])[living]]
            for own in (things[number].probability for number in living):
                is_subject.append(weighted_mean(resize(truth.astype(np.float32), (len(own), own.shape[1])), own) > 0.5)
                areas.append(own.mean())
    weights = np.sqrt(areas) / np.sqrt(areas).mean()  # a wrong choice of a large thing costs more
    model = LogisticRegression(fit_intercept=False, max_iter=1000).fit(evidence, is_subject, weights)
    print(f"SUBJECT_WEIGHTS = {dict(zip(features, model.coef_[0].round(2).tolist(), strict=True))}")
    print(f"{100 * model.score(evidence, is_subject, weights):.1f} % of {len(areas)} choices are right")


if __name__ == "__main__":
    main()
