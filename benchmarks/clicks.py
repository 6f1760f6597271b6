"""J after clicks that show an object or correct a mask.

    python -m bundled_weights.label_segments DATA/DUTS_val -o runs/segments --count 160
    python benchmarks/clicks.py DATA/DUTS_val --segments runs/segments [--odd]

The even images decided how clicks are used, the odd ones did not. Each click is in the middle of the largest error.

1. Images with two separate objects. The mask lacks the smaller one, and a click adds it.
2. Every sixth image: a click on the object, and three more.
3. Things beside the prominent object, which are model-labelled: a click or a box shows one.
4. Large parts of the prominent object, such as one of two people, likewise: a click removes one.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
from follow import click_on_error

from gsanet.data.layout import FrameFiles, image_pairs
from gsanet.data.mask_file import list_masks, read_raw
from gsanet.data.mask_rules import read_mask_annotation, to_object_ids
from gsanet.evaluation import region_similarity
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.prompts.clicks import apply_clicks
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb


def main() -> None:
    """Print J for each task."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--odd", action="store_true", help="the odd images instead of the even ones")
    parser.add_argument("--segments", type=Path, help="label images of the same images")
    parser.add_argument("--refine", help="an exported network; default: the packaged one")
    arguments = parser.parse_args()
    measure(load_tracker(arguments.refine), arguments.data, arguments.segments, int(arguments.odd))


def measure(network: DinoTracker, data: Path, segments: Path | None, first: int) -> None:
    """Print the mean J of each task, for every second image from number *first* on."""
    pairs = image_pairs(data, check_sizes=False)
    scores = [add_object(network, pair) for pair in [pair for pair in pairs if has_two_objects(pair)][1 - first :: 2]]
    report("before and after a click that adds an object", scores)
    report("after 1 to 4 clicks", [correct_errors(network, pair) for pair in pairs[6 * (1 - first) :: 12]])
    shown, removed = [], []
    files = list_masks(segments) if segments else {}
    for pair in [pair for pair in pairs if pair.name in files][first::2]:
        image, prominent = read_rgb(pair.rgb), read_mask_annotation(pair.gt)
        labels = to_object_ids(read_raw(files[pair.name]), pair.name)
        found = [labels == label for label in np.unique(labels) if label]
        beside = [mask for mask in found if not (mask & prominent).any() and 0.01 < mask.mean() < 0.2]
        parts = [mask for mask in found if 0.15 < (mask & prominent).sum() / prominent.sum() < 0.6]
        shown += [show_thing(network, image, prominent, mask) for mask in beside[:1]]
        removed += [click_once(network, image, prominent, prominent & ~mask) for mask in parts[:1]]
    if files:
        report("of a thing beside the object, after a click and after a box", shown)
        report("before and after a click that removes a part", removed)


def report(task: str, scores: list[list[float]]) -> None:
    """Print the means of *scores*, which have a row for each image."""
    print(f"{len(scores)} images: J {', '.join(f'{100 * j:.1f}' for j in np.mean(scores, axis=0))} {task}", flush=True)


def components(pair: FrameFiles) -> list[Mask]:
    """The separate objects of an image, largest first."""
    count, labels = cv2.connectedComponents(read_mask_annotation(pair.gt).view(np.uint8))
    return sorted((labels == label for label in range(1, count)), key=np.count_nonzero, reverse=True)


def has_two_objects(pair: FrameFiles) -> bool:
    """Whether an image has a second object that is large enough."""
    found = components(pair)
    return len(found) > 1 and found[1].mean() >= max(0.2 * found[0].mean(), 0.01)


def add_object(network: DinoTracker, pair: FrameFiles) -> list[float]:
    """J before and after a click on the second object."""
    truth = read_mask_annotation(pair.gt)
    return click_once(network, read_rgb(pair.rgb), truth & ~components(pair)[1], truth)


def click_once(network: DinoTracker, image: ImageArray, mask: Mask, truth: Mask) -> list[float]:
    """J before and after a click."""
    corrected = apply_clicks(FrameFeatures(network, image), mask.astype(np.uint16), [click_on_error(mask, truth)]) > 0
    return [region_similarity(mask, truth), region_similarity(corrected, truth)]


def show_thing(network: DinoTracker, image: ImageArray, prominent: Mask, truth: Mask) -> list[float]:
    """J after a click on a thing beside the *prominent* object, and after a box around it."""
    left, top, width, height = cv2.boundingRect(truth.view(np.uint8))
    clicks = (
        click_on_error(np.zeros_like(truth), truth),
        Click(left + width / 2, top + height / 2, True, width, height),
    )
    masks = (
        apply_clicks(FrameFeatures(network, image), prominent.astype(np.uint16), [click], replace=True)
        for click in clicks
    )
    return [region_similarity(mask > 0, truth) for mask in masks]


def correct_errors(network: DinoTracker, pair: FrameFiles) -> list[float]:
    """J after each of four clicks."""
    image, truth = read_rgb(pair.rgb), read_mask_annotation(pair.gt)
    frame = FrameFeatures(network, image)
    first = apply_clicks(frame, np.zeros(truth.shape, np.uint16), [click_on_error(np.zeros_like(truth), truth)])
    masks, clicks = [first > 0], []
    while len(masks) < 4:
        clicks.append(click_on_error(masks[-1], truth))
        masks.append(apply_clicks(frame, first, clicks) > 0)
    return [region_similarity(mask, truth) for mask in masks]


if __name__ == "__main__":
    main()
