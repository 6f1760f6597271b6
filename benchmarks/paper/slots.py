"""Scores a trained GSA-Net without its vote, without the iterations of its slots, and without other reference frames.

    python -m benchmarks.paper.slots DATA/DAVIS_test [--model FILE] [--store benchmarks/paper/davis.csv]

The weights stay the same, and GSA-Net runs alone with DIS flow. Each difference is to the first row, with its 95 %
bootstrap interval over the sequences.
"""

import argparse
import tempfile
from collections.abc import Iterable, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path

from torch import Tensor, nn

from benchmarks.paper.sequence_scores import METRICS, score_cells, store_sequences
from gsanet import Segmenter
from gsanet.evaluation.benchmark import benchmark
from gsanet.evaluation.compare import compare
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import load_model
from gsanet.model_files.packaged import find_weights
from gsanet.runtime.interface import NetworkInput, Reference
from gsanet.runtime.torch_runtime import TorchRuntime
from gsanet.training.feature_cache import cache_features
from gsanet.utils.errors import GsanetError

ROWS = ("as-trained", "no-vote", "no-iterations", "own-reference")


class SelfReferenceRuntime(TorchRuntime):
    """Encodes no other frames, so each frame is its own reference."""

    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """Ignores the *inputs*."""
        return []


class Unchanged(nn.Module):
    """Takes the place of an iteration of slot attention."""

    def forward(self, slots: Tensor, groups: Tensor) -> Tensor:
        """Returns the guided *slots*."""
        return slots


def open_variant(model: GSANet, row: str) -> TorchRuntime:
    """The runtime of one of the :data:`ROWS`."""
    variant = deepcopy(model)
    if row == "no-vote":
        variant.config = replace(model.config, vote=False)
    if row == "no-iterations":
        variant.rgb_slots.attention = variant.flow_slots.attention = Unchanged()
    return (SelfReferenceRuntime if row == "own-reference" else TorchRuntime)(variant, precision="float32")


def print_table(name: str, data: Path, rows: Sequence[str], store: Path | None, cache: Path | None) -> None:
    """Scores some variants of the model with this *name* on *data*."""
    with find_weights(name) as file:
        model = load_model(file)
    print(f"| variant | {' | '.join(METRICS)} | difference of J&F |\n|---|---|---|---|---|", flush=True)
    first = None
    for row in rows:
        runtime = open_variant(model, row)
        if cache:
            cache_features(runtime.model, cache)
        with tempfile.TemporaryDirectory() as out:
            result = benchmark(Segmenter(runtime, quality="plain"), data, out).result
        first = first or result
        difference = "" if result is first else f"{compare(first, result).difference:+.2%}"
        print(f"| {row} | {score_cells(result)} | {difference} |", flush=True)
        if store:
            store_sequences(store, name, row, result)


def main() -> None:
    """Prints the table of docs/paper.md."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="a folder that `gsanet prepare davis16` wrote")
    parser.add_argument("--model", default="lite", metavar="NAME|FILE")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=ROWS)
    parser.add_argument("--cache", type=Path, metavar="FOLDER", help="keeps the encoders' features, 5 MB for a frame")
    parser.add_argument("--store", type=Path, metavar="CSV", help="gets the scores of each sequence")
    arguments = parser.parse_args()
    try:
        print_table(arguments.model, arguments.data, arguments.rows, arguments.store, arguments.cache)
    except GsanetError as error:
        parser.exit(1, f"error: {error}\n")


if __name__ == "__main__":
    main()
