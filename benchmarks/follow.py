"""J&F of objects that are followed from the true mask of the first frame, or from clicks.

    python benchmarks/follow.py DATA/DAVIS_train --sequences hike,lucia [--clicks 3] [--model FILE --refine FILE]

Clicks are simulated. The first one is in the middle of the object in the first frame. Each further one is in the middle
of the largest error of the frame with the lowest J, and the clip is followed again from there. The first frame does not
count if its mask is given. CPU time is that of one pass.
"""

from __future__ import annotations

import argparse
import time
from collections.abc import Callable
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet import open_clip
from gsanet.data.layout import sequences
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.runtime.load import load_runtime, resolve_device
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.options import preset
from gsanet.segment.prompts.clicks import segment_at_clicks
from gsanet.segment.prompts.follow import follow_objects
from gsanet.utils.masks import object_mask
from gsanet.video.images.io import read_mask, read_rgb

Mask = NDArray[np.bool_]


def main() -> None:
    """Print one row for each sequence, and the mean."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--sequences", required=True, help="names, separated by commas")
    parser.add_argument("--clicks", type=int, default=0, help="number of clicks for each sequence; 0: the first mask")
    parser.add_argument("--model", help="weights of GSA-Net, which helps to follow; default: it does not")
    parser.add_argument("--quality", default="balanced")
    parser.add_argument("--refine", help="sam2 or an exported network; default: the packaged one")
    parser.add_argument("--refine-size", type=int, help="side of the input of SAM 2")
    parser.add_argument("--frames", type=int, help="number of frames of each sequence; default: all")
    arguments = parser.parse_args()
    runtime = None if arguments.model is None else load_runtime(arguments.model, "auto", "cpu", "auto")
    given = {name: value for name in ("refine", "refine_size") if (value := getattr(arguments, name))}
    networks = Networks(preset(arguments.quality, given), resolve_device(), runtime)

    def follow(clip: NDArray[np.uint8], first: Mask, clicks: dict[int, list[Click]] | None = None) -> list[Mask]:
        masks, stored = {0: first.astype(np.uint16)}, None if runtime else lambda _: None
        results = follow_objects(open_clip(clip), masks, networks, clicks=clicks or {}, stored=stored)
        return [result.mask for result in results]

    names = arguments.sequences.split(",")
    found = {video.name: video.frames for video in sequences(arguments.data, need_gt=True, check_sizes=False)}
    scores, start = [], time.process_time()
    frame_count = 0
    for name in names:
        files = found[name][: arguments.frames]
        clip = np.stack([read_rgb(file.rgb) for file in files])
        truth = [read_mask(file.gt) for file in files if file.gt]
        if arguments.clicks:
            results = _from_clicks(networks.tracker, follow, clip, truth, arguments.clicks)
        else:
            masks = follow(clip, truth[0])
            results = [_score(masks[1:], truth[1:])]
        frame_count += len(clip) * len(results)
        scores.append(results)
        print(f"{name:20}", *(f"{100 * j:5.1f} {100 * f:5.1f}" for j, f in results), flush=True)
    seconds = (time.process_time() - start) / frame_count
    for number, (j, f) in enumerate(np.mean(scores, axis=0), start=1):
        label = f"{number} clicks" if arguments.clicks else "first mask"
        print(f"{label}: J {100 * j:.1f}, F {100 * f:.1f}, J&F {50 * (j + f):.1f}")
    print(f"{seconds:.2f} s of CPU time per frame")


def _from_clicks(
    network: DinoTracker, follow: Callable[..., list[Mask]], clip: NDArray[np.uint8], truth: list[Mask], count: int
) -> list[tuple[float, float]]:
    """J and F after each of *count* clicks."""
    clicks = {0: [click_on_error(np.zeros_like(truth[0]), truth[0])]}
    results = []
    while True:
        masks = follow(clip, object_mask(segment_at_clicks(FrameFeatures(network, clip[0]), clicks[0])), clicks)
        results.append(_score(masks, truth))
        if len(results) == count:
            return results
        worst = int(np.argmin([region_similarity(mask, true) for mask, true in zip(masks, truth, strict=True)]))
        clicks.setdefault(worst, []).append(click_on_error(masks[worst], truth[worst]))


def click_on_error(mask: Mask, truth: Mask) -> Click:
    """Click in the middle of the largest error of *mask*."""
    distances = [
        cv2.distanceTransform(np.pad(error, 1).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_5)[1:-1, 1:-1]
        for error in (truth & ~mask, mask & ~truth)
    ]
    on_object = bool(distances[0].max() >= distances[1].max())
    row, column = divmod(int(distances[not on_object].argmax()), mask.shape[1])
    return Click(column, row, on_object)


def _score(masks: list[Mask], truth: list[Mask]) -> tuple[float, float]:
    """Mean J and F."""
    pairs = list(zip(masks, truth, strict=True))
    return (
        float(np.mean([region_similarity(*pair) for pair in pairs])),
        float(np.mean([boundary_accuracy(*pair) for pair in pairs])),
    )


if __name__ == "__main__":
    main()
