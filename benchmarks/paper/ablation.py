"""J, F and J&F of the paper's ablation: trains five variants of the model from several seeds.

    python -m benchmarks.paper.ablation DATA -o runs/ablation [--seeds 0,1,2] [--recipe ablation]

DATA is a folder in the data layout. The table has one row per variant. Scores are percentages on the sequences that the
recipe holds out: the mean over the seeds, with the lowest and the highest value.

All variants go through both training stages of the recipe. The model of stage 1 has no slots, so variants of the same
width share it. The seeds only affect stage 2.

Finished runs in the output folder are kept, and interrupted runs continue. Once the runs of stage 1 are finished,
several processes with different seeds can share the work. `--seeds ""` only prints the table.

The baseline without slots is wider, so that it has as many parameters as the full method. At some widths, such as 52,
oneDNN's bfloat16 gradients of dilated convolutions are NaN on CPUs (PyTorch 2.14). The baseline therefore trains in
float32.

Models are scored with `--quality plain`: one forward pass per frame, as in the paper.
"""

from __future__ import annotations

import argparse
import itertools
import json
import statistics
from dataclasses import replace
from functools import cache
from pathlib import Path

import torch

from benchmarks.paper.command import SCORES_FILE, run_gsanet, train_and_score
from gsanet.model import GSANet, GSANetConfig
from gsanet.runtime.cost import model_cost
from gsanet.training.config import TrainingConfig, load_config

ROWS: dict[str, dict[str, object]] = {
    "no slots, as many parameters": {"slot_attention": False},
    "slots from learned Gaussians": {"slot_init": "random", "knn_filter": False, "aggregation": "standard"},
    "guided slots": {"knn_filter": False, "aggregation": "standard"},
    "guided slots, KNN filter": {"aggregation": "standard"},
    "guided slots, KNN filter, FAT (full method)": {},
}
"""Label of each variant -> its changes to the model settings of the recipe. :func:`changes_of` adds the width."""


def parameters(config: GSANetConfig) -> int:
    """Number of parameters of a model."""
    with torch.device("meta"):
        return sum(tensor.numel() for tensor in GSANet(config).parameters())


@cache
def changes_of(row: str, config: GSANetConfig) -> dict[str, object]:
    """Changes to the model settings *config* of the recipe. Without slots, the model gets as many parameters."""
    changes = ROWS[row]
    if changes.get("slot_attention", True):
        return changes
    full = parameters(config)
    widths = itertools.count(config.channels)
    return {
        **changes,
        "channels": next(w for w in widths if parameters(replace(config, **changes, channels=w)) >= full),
    }


def set_options(changes: dict[str, object]) -> list[str]:
    """Command-line options that apply changes to the model settings."""
    options = ["--set", "precision=float32"] if "channels" in changes else []
    for name, value in changes.items():
        options += ["--set", f"model.{name}={json.dumps(value)}"]
    return options


def pretrained_weights(recipe: str, data: Path, out: Path, changes: dict[str, object]) -> Path:
    """Weights of stage 1 for a variant. If they do not exist yet, train them."""
    width = {name: value for name, value in changes.items() if name == "channels"}
    folder = out / "-".join(["pretrain", *map(str, width.values())])
    weights = folder / "last.safetensors"
    if not weights.is_file():
        run_gsanet("pretrain", "--config", recipe, "--data", data, "-o", folder, *set_options(width))
    return weights


def train_variant(recipe: str, data: Path, out: Path, row: str, seed: int, config: TrainingConfig) -> None:
    """Train and evaluate one variant from one seed, unless its scores exist."""
    scores_file = scores_path(out, row, seed)
    if scores_file.is_file():
        return
    changes = changes_of(row, config.model)
    pretrained = pretrained_weights(recipe, data, out, changes)
    print(f"{row}, seed {seed}", flush=True)
    train_arguments = ["--pretrained", pretrained, "--set", f"seed={seed}", *set_options(changes)]
    long_side = max(config.train.sizes[0])
    score_arguments = ["--sequences", ",".join(config.train.held_out), "--size", long_side, "--quality", "plain"]
    train_and_score(scores_file.parent, recipe, data, train_arguments, score_arguments)


def scores_path(out: Path, row: str, seed: int) -> Path:
    """Path of the scores of one variant and seed."""
    return out / f"{list(ROWS).index(row)}-seed{seed}" / SCORES_FILE


def format_table(out: Path, config: TrainingConfig) -> list[str]:
    """Lines of a Markdown table with the mean and the range over the seeds. Variants without scores are left out."""
    lines = ["| model | parameters | GFLOPs per frame | seeds | J | F | J&F |", "|---|---|---|---|---|---|---|"]
    for index, row in enumerate(ROWS):
        files = sorted(out.glob(f"{index}-seed*/{SCORES_FILE}"))
        scores_by_seed = [json.loads(file.read_text())["overall"] for file in files]
        if not scores_by_seed:
            continue
        model_config: GSANetConfig = replace(config.model, **changes_of(row, config.model))  # type: ignore[arg-type]
        height, width = config.train.sizes[0]
        cost = model_cost(model_config, (height, width))
        cells = [row, f"{cost.parameters / 1e6:.2f} M", f"{cost.frame_flops / 1e9:.2f}", str(len(scores_by_seed))]
        for measure in ("J", "F", "J&F"):
            values = [100 * scores[measure] for scores in scores_by_seed]
            value_range = f" ({min(values):.1f} to {max(values):.1f})" if len(values) > 1 else ""
            cells.append(f"{statistics.mean(values):.1f}{value_range}")
        lines.append(f"| {' | '.join(cells)} |")
    return lines


def main() -> None:
    """Train the missing variants, then print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--seeds", default="0,1,2")
    parser.add_argument("--recipe", default="ablation", metavar="NAME|FILE")
    arguments = parser.parse_args()
    config = load_config(arguments.recipe)
    for seed in (int(text) for text in arguments.seeds.split(",") if text.strip()):
        for row in ROWS:
            train_variant(arguments.recipe, arguments.data, arguments.out, row, seed, config)
    print("\n".join(format_table(arguments.out, config)))


if __name__ == "__main__":
    main()
