"""Fits the choice of subjects for the exported detector in a folder, and writes it beside that file.

python -m train_networks.choice DATA src/gsanet/free_weights
"""

import argparse
from pathlib import Path

from train_networks.choice.fit import fit_choice
from train_networks.command import run_command
from train_networks.export import exported_model
from train_networks.pool import Pool, default_workers
from train_networks.training_data import TRAINING_DATA


def main() -> None:
    """Writes the weights of the choice."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("networks", type=Path, help="a folder of train_networks.export")
    parser.add_argument("--model", choices=TRAINING_DATA, default="free", help="the model that they belong to")
    parser.add_argument("--clips", type=int, default=4000, help="number of rendered clips")
    parser.add_argument("--labels", type=Path, help="a file of train_networks.labels")
    arguments = parser.parse_args()
    data = TRAINING_DATA[arguments.model](arguments.data, arguments.labels)
    model = exported_model(arguments.networks, arguments.model)
    fit_choice(data, model, Pool(default_workers()), arguments.clips, seed=0)


if __name__ == "__main__":
    run_command(main)
