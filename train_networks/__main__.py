"""Trains the tracker with the detector, the propagation network and the matting network, and fits the choice.

    python -m train_networks DATA -o runs/lite
    python -m train_networks DATA -o runs/free --recipe train_networks/free.toml --pretrained CHECKPOINTS

README.md lists the data sets in DATA. The folder `weights` of the run then has the files for the package.
Ctrl-C or SIGTERM stops the run, and the same command continues it.
"""

import argparse
from pathlib import Path

from train_networks.command import run_command
from train_networks.recipe import read_recipe
from train_networks.run import STAGES, Run
from train_networks.training_data import TRAINING_DATA


def main() -> None:
    """Runs the stages in order."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--recipe", type=Path, nargs="+", default=[], metavar="FILE", help="each changes recipe.toml")
    parser.add_argument("--set", action="append", default=[], metavar="TABLE.KEY=VALUE", help="change the recipe")
    parser.add_argument("--only", nargs="+", choices=STAGES, default=STAGES, metavar="STAGE", help=", ".join(STAGES))
    parser.add_argument("--labels", type=Path, help="a file of train_networks.labels")
    parser.add_argument("--pretrained", type=Path, metavar="FOLDER", help="continue the master copies in it")
    arguments = parser.parse_args()
    recipe = read_recipe(arguments.recipe, arguments.set)
    data = TRAINING_DATA[recipe.run.model](arguments.data, arguments.labels)
    Run(data, arguments.out, recipe).run(arguments.only, arguments.pretrained)


if __name__ == "__main__":
    run_command(main)
