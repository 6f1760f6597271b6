"""Repeats the paper's Table 2: trains variants of GSA-Net from three seeds, and prints their held-out scores.

    python -m benchmarks.paper.ablation DATA [--encoder ResNet-50] [--rows 1 5] [--seeds 0,1,2] [--scores FILE]

DATA is a folder in the data layout. All runs of an encoder learn from the same samples. Their encoders are frozen, and
all other layers start from random weights. The full model is also scored with the references of another video.

The scores of each finished run are added to ablation.json, and such a run is not repeated. Pass a new file as
`--scores` to repeat all runs. A stopped run continues. `--seeds ""` only prints the table.
"""

import argparse
import csv
import json
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from statistics import mean

from benchmarks.paper.command import run_gsanet
from gsanet.model_files.checkpoint import load_model
from gsanet.training.config import load_config
from gsanet.training.feature_cache import cache_features
from gsanet.training.parallel import launch_fabric
from gsanet.training.train_stage import TrainStage
from gsanet.training.validation import validate
from gsanet.utils.files import write_text

HERE = Path(__file__).resolve().parent

ENCODERS: dict[str, list[object]] = {
    "DINOv2": ["--config", "ablation", f"--set=backbone_weights={HERE.parent / 'lite-stage1.safetensors'}"],
    "ResNet-50": ["--config", HERE / "ablation_resnet.toml"],
    "ResNet-50-long": [
        "--config",
        HERE / "ablation_resnet.toml",
        "--set=train.steps=1500",
        "--set=train.validate_every=250",
    ],
}
"""The options of ``gsanet train``. Beside DINOv2, the backbones come from stage 1, which has no slots.

The long runs show whether the others have converged."""

FULL_MODEL = "guided slots, KNN filter, FAT"
OTHER_REFERENCES = "the same, with references from another video"

VARIANTS: dict[str, dict[str, object]] = {
    "no slots": {"slot_attention": False},
    "random slots": {"slot_init": "random", "knn_filter": False, "aggregation": "standard"},
    "guided slots": {"knn_filter": False, "aggregation": "standard"},
    "guided slots, KNN filter": {"aggregation": "standard"},
    FULL_MODEL: {},
}
"""The changes to the model of the recipe, in the order of the paper's rows."""

MEASURES = {"score": "J", "F": "F"}
"""By their names in a validation."""

Validations = dict[str, dict[str, float]]
"""J and F of one run in percent, by the step. The last step comes last."""

Scores = dict[str, dict[str, Validations]]
"""Of one encoder, by variant and seed."""


class OtherReferences(TrainStage):
    """Validates each held-out video with the references of the video before it."""

    def reference_frames(self, part: int) -> Sequence[int]:
        """The first video gets those of the last."""
        return super().reference_frames(part - 1)


def train_variant(variant: str, seed: str, folder: Path, options: Sequence[object]) -> Validations:
    """Trains one variant from one seed, with further *options* of ``gsanet train``."""
    changes = [f"seed={seed}", *(f"model.{name}={json.dumps(value)}" for name, value in VARIANTS[variant].items())]
    run_gsanet("train", "-o", folder, *options, *(f"--set={change}" for change in changes))
    return read_validations(folder / "metrics.csv")


def read_validations(file: Path) -> Validations:
    """From the log of a run."""
    validations: Validations = defaultdict(dict)
    for row in csv.DictReader(file.read_text(encoding="utf-8").splitlines()):
        if measure := MEASURES.get(row["name"].removeprefix("val/")):
            validations[row["step"]][measure] = round(100 * float(row["value"]), 2)
    return dict(validations)


def validate_with_other_references(folder: Path) -> Validations:
    """Scores the last weights of the run in *folder*."""
    recipe, cache = load_config(folder / "recipe.toml"), folder.parent / "cache"
    model, steps = load_model(folder / "last.safetensors"), recipe.train.steps
    cache_features(model, cache)
    scores = validate(launch_fabric(recipe), OtherReferences(recipe, cache), model, steps, None)
    return {str(steps): {measure: round(100 * scores[name], 2) for name, measure in MEASURES.items()}}


def table_row(encoder: str, variant: str, runs: list[Validations]) -> str:
    """The mean and the range of the final J&F, and its mean at each validation."""
    curves = [[mean(scores.values()) for scores in run.values()] for run in runs]
    final = [curve[-1] for curve in curves]
    spread = f" ({min(final):.1f} to {max(final):.1f})" if len(final) > 1 else ""
    progress = ", ".join(f"{mean(scores):.1f}" for scores in zip(*curves, strict=True))
    return f"| {encoder} | {variant} | {len(runs)} | {mean(final):.1f}{spread} | {progress} |"


def parse_arguments() -> argparse.Namespace:
    """Of the command line."""
    rows = range(1, len(VARIANTS) + 1)
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, default=Path("runs/ablation"))
    parser.add_argument("--encoder", choices=ENCODERS, default="DINOv2")
    parser.add_argument("--rows", type=int, nargs="+", choices=rows, default=rows, help="of the paper's table")
    parser.add_argument("--seeds", default="0,1,2")
    parser.add_argument("--scores", type=Path, default=HERE / "ablation.json")
    return parser.parse_args()


def main() -> None:
    """Trains the missing runs, and prints the table."""
    arguments = parse_arguments()
    stored: dict[str, Scores] = json.loads(arguments.scores.read_text()) if arguments.scores.is_file() else {}
    options = [*ENCODERS[arguments.encoder], "--data", arguments.data]
    for seed in arguments.seeds.replace(",", " ").split():
        for row in arguments.rows:
            scores, variant = stored.setdefault(arguments.encoder, {}), [*VARIANTS][row - 1]
            if seed in scores.get(variant, {}):
                continue
            print(f"{variant}, seed {seed}", flush=True)
            folder = arguments.out / arguments.encoder / f"row{row}-seed{seed}"
            scores.setdefault(variant, {})[seed] = train_variant(variant, seed, folder, options)
            if variant == FULL_MODEL:
                scores.setdefault(OTHER_REFERENCES, {})[seed] = validate_with_other_references(folder)
            write_text(arguments.scores, json.dumps(stored, indent=1) + "\n")
    print("| encoder | variant | seeds | J&F | at each validation |\n|---|---|---|---|---|")
    for encoder, scores in stored.items():
        for variant, runs in scores.items():
            print(table_row(encoder, variant, [*runs.values()]))


if __name__ == "__main__":
    main()
