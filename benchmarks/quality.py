"""Scores the masks of all clips with labels, and compares each clip with a stored run. `make quality` calls this.

    python benchmarks/quality.py [--sets subjects,moving] [--set online=true] [--model free] [--store]

quality_sets.py describes the sets. The outputs of the large networks stay in `runs/quality`, so a second run computes
only what has changed. Before each set, that folder is cut to 12 GB.
"""

from __future__ import annotations

import argparse
import hashlib
import json
from itertools import product
from pathlib import Path

import numpy as np
import onnxruntime
from belongings import Faults
from cached_session import CachedSession, prune_cache
from quality_sets import (
    ALPHA_ERRORS,
    FAULTS,
    FLASHES,
    HELD_OUT_MODEL,
    HELD_OUT_SETS,
    HOLDERS,
    KEY_GAINS,
    SETS,
    SHARED,
    WARNINGS,
    Score,
)

from gsanet import Segmenter
from gsanet.evaluation.compare import bootstrap
from gsanet.segment.settings import SETTINGS
from gsanet.weights.packaged import FREE, find_weights

HERE = Path(__file__).parent
STORED = {"lite": HERE / "quality.json", FREE: HERE / "quality_free.json"}

RIGHT, BAD = 90, 80


def print_set(name: str, scores: dict[str, Score], stored: dict[str, list[float]]) -> None:
    """Prints the mean of a set, and its difference to the *stored* scores with a 95 % interval."""
    right = sum(score.lowest >= RIGHT for score in scores.values())
    mean = np.mean([score.mean for score in scores.values()])
    differences = [score.mean - stored[clip][0] for clip, score in scores.items() if clip in stored]
    change = f"{bootstrap(np.array(differences)):+.1f}" if differences else ""
    print(f"| **{name}** | mean | **{mean:.1f}** | {right} of {len(scores)} right | {change} |", flush=True)
    if FLASHES:
        print(f"| {name} | flashing pieces | {sum(FLASHES)} | in {np.count_nonzero(FLASHES)} of {len(FLASHES)} | |")
        FLASHES.clear()


def print_unsure(group: str, js: np.ndarray, is_unsure: np.ndarray) -> None:
    """Prints how many bad and good frames the warning names."""
    bad, good = (f"{is_unsure[own].sum():.0f} of {own.sum()}" for own in (js < BAD, js >= BAD))
    print(f"Unsure in {group}: {bad} frames with a J below {BAD}, and {good} others")


def print_alpha_errors() -> None:
    """Prints the errors of regular key frames and of the others apart."""
    groups = (("all frames", {True, False}), ("key frames", {True}), ("other frames", {False}))
    for (folder, errors), (name, kinds) in product(ALPHA_ERRORS.items(), groups):
        if frames := [frame for frame in errors if frame.is_keyframe in kinds]:
            _, faults, mad = np.mean(frames, axis=0)
            print(f"{folder}, {name}: {100 * faults:.0f} % with a fault, MAD {mad:.2f}")


def gsanet_hash(model: str) -> str:
    """Of the weights of GSA-Net, which are no part of its graph."""
    if model == FREE:
        return hashlib.sha1().hexdigest()
    with find_weights(model) as weights:
        return hashlib.sha1(weights.read_bytes()).hexdigest()


def main() -> None:
    """Prints a row for each clip and for each set."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sets", default=",".join(SETS), help="names, separated by commas")
    parser.add_argument("--clips", default="", help="only these, separated by commas")
    parser.add_argument("--model", choices=STORED, default="lite")
    parser.add_argument("--quality", default="balanced")
    parser.add_argument(
        "--set", action="append", default=[], metavar="NAME=JSON", help="change an option or a setting of the engine"
    )
    parser.add_argument("--stored", type=Path, help="scores to compare with")
    parser.add_argument("--store", action="store_true", help="replace the stored scores")
    parser.add_argument("--cache", type=Path, default=HERE.parent / "runs" / "quality")
    arguments = parser.parse_args()
    if not SHARED.is_dir():
        parser.error(f"there are no clips in {SHARED}: set GSANET_SHARED to their folder")
    changes = {name: json.loads(value) for name, _, value in (text.partition("=") for text in arguments.set)}
    vars(SETTINGS).update({name: changes.pop(name) for name in vars(SETTINGS).keys() & changes.keys()})
    arguments.stored = arguments.stored or STORED[arguments.model]
    stored = json.loads(arguments.stored.read_text()) if arguments.stored.is_file() else {}
    onnxruntime.InferenceSession = CachedSession
    print("| set | clip | score | lowest | difference |\n|---|---|---|---|---|")
    for name in arguments.sets.split(","):
        prune_cache(arguments.cache)
        model = HELD_OUT_MODEL if name in HELD_OUT_SETS and arguments.model != FREE else arguments.model
        CachedSession.folder = arguments.cache / gsanet_hash(model)
        segmenter = Segmenter.from_pretrained(
            model, quality=arguments.quality, runtime="onnx", device="cpu", refine=arguments.model
        )
        before, scores = stored.get(name, {}), {}
        for clip, score in SETS[name]():
            if not arguments.clips or clip in arguments.clips.split(","):
                mean, lowest = scores[clip] = score(segmenter.with_options(**changes))
                change = f"{mean - before[clip][0]:+.1f}" if clip in before else ""
                note = " (its holder does not count)" * (clip in HOLDERS)
                print(f"| {name} | {clip}{note} | {mean:.1f} | {lowest:.1f} | {change} |", flush=True)
        if scores:
            print_set(name, scores, before)
        if arguments.store:
            stored[name] = before | {clip: [round(value, 2) for value in score] for clip, score in scores.items()}
            arguments.stored.write_text(json.dumps(stored).replace("], ", "],\n  ").replace("}, ", "},\n ") + "\n")
    print_alpha_errors()
    if KEY_GAINS:
        losses = sum(gain < -1 for gain in KEY_GAINS)
        print(f"even: backdrops change J by {np.mean(KEY_GAINS):+.2f}, and cost more than 1 in {losses} photographs")
    if FAULTS:
        kept, holes, pieces = Faults(*np.nanmean(FAULTS, axis=0))
        print(
            f"held: {kept:.1%} of the things are kept, {holes:.1%} of the frames have holes, {pieces:.1%} loose pieces"
        )
    for group, frames in WARNINGS.items():
        print_unsure(group, *np.transpose(frames))


if __name__ == "__main__":
    main()
