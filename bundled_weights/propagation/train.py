"""Trains the network that segments every frame.

    python -m bundled_weights.propagation.train DATA -o runs/propagation

DATA holds DUTS_train and DAVIS_train. The folder ``weights`` of the run then has the files for ``src/gsanet/weights``.
A second call continues the first one. Neither the network nor its encoder sees the videos that ``make quality`` scores.
"""

import argparse
from pathlib import Path

import torch

from bundled_weights.propagation.clips import ClipSource
from bundled_weights.propagation.network import PropagationUNet, export_encoder, export_network
from bundled_weights.propagation.samples import write_samples
from bundled_weights.propagation.stage import PropagationStage
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.segment.propagation.network import Encoder
from gsanet.training.config import TrainingConfig, load_config

RECIPE = Path(__file__).with_name("recipe.toml")

FIRST_NETWORK = Path(__file__).parents[2] / "benchmarks" / "lite-fold1.safetensors"
"""Its RGB encoder gives the features. It was trained without the held-out videos."""


def train(recipe: TrainingConfig, out: Path) -> Path:
    """Writes the samples, trains and exports. Returns the network's file."""
    file = out / "weights" / "lite.refiner.propagation.onnx"
    export_encoder(FIRST_NETWORK, file)
    write_samples(ClipSource(Path(recipe.data)), Encoder(file), out / "samples", range(recipe.train.images))
    torch.manual_seed(recipe.seed)
    network = PropagationUNet()
    PropagationStage(recipe, out / "samples").fit(network, out / "run")
    export_network(network.cpu(), file)
    return file


def main() -> None:
    """Runs the recipe."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data")
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="change a key of the recipe")
    arguments = parser.parse_args()
    keep_freed_memory()
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    train(load_config(RECIPE, arguments.set, {"data": arguments.data}), arguments.out)


if __name__ == "__main__":
    main()
