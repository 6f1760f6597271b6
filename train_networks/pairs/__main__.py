"""Renders pairs of frames with masks, from which GSA-Net learns to use motion.

    python -m train_networks.pairs DATA --model base   # DATA/DUTS_pairs, from DUTS and DAVIS train
    python -m train_networks.pairs DATA                # DATA/FREE_pairs, from photographs that allow commercial use

If you stop it, the same command continues.
"""

import argparse
from pathlib import Path

from train_networks.command import run_command
from train_networks.pairs.dataset import write_pairs
from train_networks.pool import Pool, default_workers
from train_networks.training_data import DutsData, FreeData


def main() -> None:
    """Writes the dataset."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", choices=("base", "free"), default="free", help="the model that learns from them")
    parser.add_argument("--count", type=int, help="number of pairs")
    parser.add_argument("--labels", type=Path, help="a file of train_networks.labels")
    arguments = parser.parse_args()
    pool = Pool(default_workers())
    data, labels, count = arguments.data, arguments.labels, arguments.count
    if arguments.model == "base":  # its recipe has other samples in which the subject of a photograph moves
        write_pairs(DutsData(data, labels), data / "DUTS_pairs", count or 600, pool, size=(384, 672), actions=1)
    else:
        write_pairs(FreeData(data, labels), data / "FREE_pairs", count or 3000, pool)


if __name__ == "__main__":
    run_command(main)
