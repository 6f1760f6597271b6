"""Repeats the paper's Table 2: trains five variants of GSA-Net from three seeds, and prints their held-out scores.

    python -m benchmarks.paper.ablation DATA [--seeds 0,1,2] [-o runs/ablation] [--scores FILE]

DATA is a folder in the data layout. All runs learn from the same samples. Their frozen backbones come from stage 1,
which has no slots, and all other layers start from random weights.

The scores of each finished run are added to ablation.json, and such a run is not repeated. Pass a new file as
`--scores` to repeat all runs. A stopped run continues. `--seeds ""` only prints the table.
"""

import argparse
import csv
import json
from collections import defaultdict
from pathlib import Path
from statistics import mean

from benchmarks.paper.command import run_gsanet
from gsanet.utils.files import write_text

HERE = Path(__file__).resolve().parent
BACKBONES = HERE.parent / "lite-stage1.safetensors"

VARIANTS: dict[str, dict[str, object]] = {
    "no slots": {"slot_attention": False},
    "random slots": {"slot_init": "random", "knn_filter": False, "aggregation": "standard"},
    "guided slots": {"knn_filter": False, "aggregation": "standard"},
    "guided slots, KNN filter": {"aggregation": "standard"},
    "guided slots, KNN filter, FAT": {},
}
"""The changes to the model of the recipe."""

Validations = dict[str, dict[str, float]]
"""J and F of one run in percent, by the step. The last step comes last."""

Scores = dict[str, dict[str, Validations]]
"""By variant and seed."""


def train_variant(variant: str, seed: str, arguments: argparse.Namespace) -> Validations:
    """Trains one variant from one seed."""
    folder = arguments.out / f"{list(VARIANTS).index(variant)}-seed{seed}"
    changes = [f"seed={seed}", f"backbone_weights={BACKBONES}"]
    changes += [f"model.{name}={json.dumps(value)}" for name, value in VARIANTS[variant].items()]
    options = [f"--set={change}" for change in changes]
    run_gsanet("train", "--config", arguments.recipe, "--data", arguments.data, "-o", folder, *options)
    return read_validations(folder / "metrics.csv")


def read_validations(file: Path) -> Validations:
    """From the log of a run."""
    measures, validations = {"val/score": "J", "val/F": "F"}, defaultdict(dict)
    for row in csv.DictReader(file.read_text(encoding="utf-8").splitlines()):
        if measure := measures.get(row["name"]):
            validations[row["step"]][measure] = round(100 * float(row["value"]), 2)
    return dict(validations)


def table_row(variant: str, runs: list[Validations]) -> str:
    """The mean and the range of the final J&F, and its mean at each validation."""
    curves = [[mean(scores.values()) for scores in run.values()] for run in runs]
    final = [curve[-1] for curve in curves]
    spread = f" ({min(final):.1f} to {max(final):.1f})" if len(final) > 1 else ""
    progress = ", ".join(f"{mean(scores):.1f}" for scores in zip(*curves, strict=True))
    return f"| {variant} | {len(runs)} | {mean(final):.1f}{spread} | {progress} |"


def main() -> None:
    """Trains the missing runs, and prints the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, default=Path("runs/ablation"))
    parser.add_argument("--seeds", default="0,1,2")
    parser.add_argument("--recipe", default="ablation", metavar="NAME|FILE")
    parser.add_argument("--scores", type=Path, default=HERE / "ablation.json")
    arguments = parser.parse_args()
    scores: Scores = json.loads(arguments.scores.read_text()) if arguments.scores.is_file() else {}
    for seed in arguments.seeds.replace(",", " ").split():
        for variant in VARIANTS:
            if seed not in scores.get(variant, {}):
                print(f"{variant}, seed {seed}", flush=True)
                scores.setdefault(variant, {})[seed] = train_variant(variant, seed, arguments)
                write_text(arguments.scores, json.dumps(scores, indent=1) + "\n")
    print("| variant | seeds | J&F | at each validation |\n|---|---|---|---|")
    for variant, runs in scores.items():
        print(table_row(variant, [*runs.values()]))


if __name__ == "__main__":
    main()
