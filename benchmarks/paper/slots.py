"""Scores a trained GSA-Net with fewer iterations of slot attention, and without other reference frames.

    python -m benchmarks.paper.slots DATA/DAVIS_test [--model FILE] [--store benchmarks/paper/davis.csv]

The weights stay the same, and GSA-Net runs alone with DIS flow. Each difference is to the first row, with its 95 %
bootstrap interval over the sequences.
"""

import argparse
import tempfile
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from benchmarks.paper.sequence_scores import METRICS, score_cells, store_sequences
from gsanet import Segmenter
from gsanet.evaluation.benchmark import benchmark
from gsanet.evaluation.compare import compare
from gsanet.model import GSANet
from gsanet.runtime.interface import NetworkInput, Reference
from gsanet.runtime.torch_runtime import TorchRuntime
from gsanet.utils.errors import GsanetError
from gsanet.weights.checkpoint import load_model
from gsanet.weights.packaged import find_weights


class SelfReferenceRuntime(TorchRuntime):
    """Encodes no other frames, so each frame is its own reference."""

    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """Ignores the *inputs*."""
        return []


def variants(model: GSANet) -> Iterator[tuple[str, TorchRuntime]]:
    """The name and the runtime of each row. The unchanged *model* comes first."""
    for iterations in range(model.config.iterations, 0, -1):
        variant = GSANet(replace(model.config, iterations=iterations))
        variant.load_state_dict(model.state_dict())
        yield f"iterations={iterations}", TorchRuntime(variant, precision="float32")
    yield "own reference", SelfReferenceRuntime(model, precision="float32")


def print_table(name: str, data: Path, store: Path | None) -> None:
    """Scores the variants of the model with this *name* on *data*."""
    with find_weights(name) as file:
        model = load_model(file)
    print(f"| variant | {' | '.join(METRICS)} | difference of J&F |\n|---|---|---|---|---|", flush=True)
    first = None
    for row, runtime in variants(model):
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
    parser.add_argument("--store", type=Path, metavar="CSV", help="gets the scores of each sequence")
    arguments = parser.parse_args()
    try:
        print_table(arguments.model, arguments.data, arguments.store)
    except GsanetError as error:
        parser.exit(1, f"error: {error}\n")


if __name__ == "__main__":
    main()
