"""Trains the detector, the tracker, the propagation network and the matting network.

    python -m train_networks DATA -o runs/lite
    python -m train_networks DATA -o runs/free --recipe train_networks/free.toml

README.md lists the data sets in DATA. The folder `weights` of the run then has the files for the package.
Ctrl-C or SIGTERM stops the run, and the same command continues it.
"""

import argparse
import sys
from pathlib import Path

import cv2
import torch

from gsanet.runtime.allocator import keep_freed_memory
from gsanet.utils.errors import GsanetError
from train_networks.recipe import RECIPE, Recipe
from train_networks.run import STAGES, Run
from train_networks.training_data import TRAINING_DATA


def main() -> None:
    """Runs the stages in order."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--recipe", type=Path, default=RECIPE)
    parser.add_argument("--set", action="append", default=[], metavar="TABLE.KEY=VALUE", help="change the recipe")
    parser.add_argument("--scale", type=float, default=1, help="share of the clips and steps, for a trial")
    parser.add_argument("--only", nargs="+", choices=STAGES, default=STAGES, metavar="STAGE", help=", ".join(STAGES))
    parser.add_argument("--labels", type=Path, help="a file of train_networks.labels")
    parser.add_argument("--pretrained", type=Path, metavar="FOLDER", help="continue the networks in it")
    arguments = parser.parse_args()
    keep_freed_memory()
    cv2.setNumThreads(0)
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    recipe = Recipe(arguments.recipe, arguments.set, arguments.scale)
    if recipe.model not in TRAINING_DATA:
        parser.error(f"run.model is {' or '.join(TRAINING_DATA)}, not {recipe.model}")
    data = TRAINING_DATA[recipe.model](arguments.data, arguments.labels)
    run = Run(data, arguments.out, recipe, arguments.pretrained)
    for name in sorted(arguments.only, key=STAGES.index):
        stage = getattr(run, name)
        print(f"{name}: {stage.__doc__}", flush=True)
        stage()


if __name__ == "__main__":
    try:
        main()
    except GsanetError as error:
        sys.exit(f"error: {error}")
