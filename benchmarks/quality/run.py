"""Scores the masks of all clips with labels, and compares each clip with a stored run. `make quality` calls this.

    python -m benchmarks.quality.run [--sets subjects,moving] [--set online=true] [--model free] [--store]

sets.py describes the sets. The outputs of the large networks stay in `runs/quality`, so a second run computes
only what has changed. Before each set, that folder is cut to 16 GB.

Missing clips of the public sets are downloaded. The last lines name all sets and clips without data.
The exit status is 1 if one of them was requested with --sets or --clips, or belongs to a public set.
"""

import argparse
import hashlib
import json
import sys
from itertools import product
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime

from benchmarks.quality.belongings import Faults
from benchmarks.quality.cached_session import CachedSession, prune_cache
from benchmarks.quality.folders import HERE, RUNS
from benchmarks.quality.mends import print_mends
from benchmarks.quality.plan import SetPlan, plan_sets
from benchmarks.quality.scores import ALPHA_ERRORS, FAULTS, FLASHES, HOLDERS, KEY_GAINS, WARNINGS, Score
from benchmarks.quality.sets import HELD_OUT_MODEL, HELD_OUT_SETS, PUBLIC_SETS, SETS
from gsanet import Segmenter
from gsanet.evaluation.compare import bootstrap
from gsanet.model_files.models import find_model
from gsanet.model_files.packaged import find_weights
from gsanet.runtime.load import load_runtime
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder, write_text
from gsanet.utils.locks import FOREVER, hold_lock

RIGHT, BAD = 90, 80


def print_set(name: str, scores: dict[str, Score], stored: dict[str, list[float]], *, is_whole: bool) -> None:
    """Prints the mean of a set, and its difference to the *stored* scores with a 95 % interval."""
    right = sum(score.lowest >= RIGHT for score in scores.values())
    mean = np.mean([score.mean for score in scores.values()])
    differences = [score.mean - stored[clip][0] for clip, score in scores.items() if clip in stored]
    change = f"{bootstrap(np.array(differences)):+.1f}" if differences else ""
    title = "mean" if is_whole else "mean of an incomplete set"
    print(f"| **{name}** | {title} | **{mean:.1f}** | {right} of {len(scores)} right | {change} |", flush=True)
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


def print_statistics() -> None:
    """Prints what the sets have recorded besides their scores."""
    print_mends()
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


def gsanet_hash(model: str) -> str:
    """Of the weights of GSA-Net, which are no part of its graph."""
    with find_weights(model) as weights:
        return hashlib.sha1(weights.read_bytes()).hexdigest()


def stored_scores(model: str) -> Path:
    """The file with the scores of the model with this name."""
    return HERE / f"{model}.json"


def read_stored(file: Path) -> dict[str, dict[str, list[float]]]:
    """The mean and the lowest score, by set and clip."""
    try:
        return json.loads(file.read_text()) if file.is_file() else {}
    except ValueError as error:
        raise GsanetError(f"{file} is no JSON ({error}): restore it, or pass another file as --stored") from None


def store_scores(file: Path, name: str, scores: dict[str, Score], cache: Path) -> None:
    """Replaces some scores of a set. Those that another run on the same *cache* has stored meanwhile are kept."""
    make_folder(cache)
    with hold_lock(cache / "store.lock", FOREVER):
        stored = read_stored(file)
        stored.setdefault(name, {}).update({clip: [round(value, 2) for value in own] for clip, own in scores.items()})
        write_text(file, json.dumps(stored).replace("], ", "],\n  ").replace("}, ", "},\n ") + "\n", parents=True)


def open_segmenter(name: str, arguments: argparse.Namespace) -> Segmenter:
    """The segmenter for a set. Its networks use the cache."""
    has_seen_davis = name in HELD_OUT_SETS and not find_model(arguments.model).commercial_use
    model = HELD_OUT_MODEL if has_seen_davis else arguments.model
    onnxruntime.InferenceSession = CachedSession
    CachedSession.folder = arguments.cache.absolute() / gsanet_hash(model)
    quality = "fast" if name == "live" else arguments.quality  # the preset of `gsanet live`
    runtime = load_runtime(model, "onnx", "cpu")
    runtime.networks_of = find_model(arguments.model)
    return Segmenter(runtime, quality=quality, name=model)


def score_set(
    plan: SetPlan, segmenter: Segmenter, changes: dict[str, Any], stored: dict[str, list[float]]
) -> dict[str, Score]:
    """Scores the clips of a set with *changes* of the options. Prints a row for each clip and for the set."""
    scores = {}
    for clip, score, _ in plan.clips:
        mean, lowest = scores[clip] = score(segmenter.with_options(**changes))
        change = f"{mean - stored[clip][0]:+.1f}" if clip in stored else ""
        note = " (its holder does not count)" * (clip in HOLDERS)
        print(f"| {plan.name} | {clip}{note} | {mean:.1f} | {lowest:.1f} | {change} |", flush=True)
    print_set(plan.name, scores, stored, is_whole=not plan.gaps)
    return scores


def split_names(text: str) -> list[str]:
    """The distinct names in a list with commas."""
    return list(dict.fromkeys(text.replace(",", " ").split()))


def parse_change(text: str) -> tuple[str, Any]:
    """Name and value of an argument of --set."""
    name, _, value = text.partition("=")
    try:
        return name, json.loads(value)
    except ValueError:
        raise GsanetError(f"""--set {text} is not NAME=JSON: write it like online=true or 'flow="dis"'""") from None


def parse_arguments() -> argparse.Namespace:
    """The options of the command line."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sets", type=split_names, default=[], help=f"only some of {', '.join(SETS)}")
    parser.add_argument("--clips", type=split_names, default=[], help="only these, separated by commas")
    parser.add_argument("--model", default="lite", help="lite, base, free, or a model folder, such as a training run")
    parser.add_argument("--quality", default="balanced")
    parser.add_argument(
        "--set", action="append", default=[], metavar="NAME=JSON", help="change an option or a setting of the engine"
    )
    parser.add_argument("--stored", type=Path, help="scores to compare with")
    parser.add_argument("--store", action="store_true", help="replace the stored scores")
    parser.add_argument("--cache", type=Path, default=RUNS / "quality")
    return parser.parse_args()


def main() -> int:
    """Prints the scores, and then what is missing. Returns the exit status."""
    arguments = parse_arguments()
    changes = dict(map(parse_change, arguments.set))
    vars(SETTINGS).update({name: changes.pop(name) for name in vars(SETTINGS).keys() & changes.keys()})
    if (model := find_model(arguments.model)) is None:
        raise GsanetError(f"--model takes the name of a packaged model or the folder of a model, not {arguments.model}")
    stored_file = arguments.stored or stored_scores(model.name)
    stored = read_stored(stored_file)
    plans = plan_sets(arguments.sets or list(SETS), arguments.clips, stored)
    print("| set | clip | score | lowest | difference |\n|---|---|---|---|---|")
    for plan in plans:
        if plan.clips:
            prune_cache(arguments.cache)
            scores = score_set(plan, open_segmenter(plan.name, arguments), changes, stored.get(plan.name, {}))
            if arguments.store:
                store_scores(stored_file, plan.name, scores, arguments.cache)
        elif plan.gaps:
            print(f"| **{plan.name}** | not scored | | | |", flush=True)
    print_statistics()
    for plan in plans:
        for gap in plan.gaps:
            print(f"Not scored: {gap}")
    required = SETS if arguments.sets or arguments.clips else PUBLIC_SETS
    return int(any(plan.gaps for plan in plans if plan.name in required))


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
    except GsanetError as error:
        sys.exit(f"error: {error}")
