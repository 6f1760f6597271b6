"""Renders pairs of frames with masks, from which GSA-Net learns to use motion.

    python -m train_networks.pairs DATA --model base   # DATA/DUTS_pairs, from DUTS and DAVIS train
    python -m train_networks.pairs DATA                # DATA/FREE_pairs, from photographs that allow commercial use

If you stop it, the same command continues.
"""

import argparse
import sys
from pathlib import Path

import cv2

from gsanet.runtime.allocator import keep_freed_memory
from gsanet.utils.errors import GsanetError
from train_networks.pairs.dataset import write_pairs
from train_networks.training_data import DutsData, FreeData


def main() -> None:
    """Writes the dataset."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--model", choices=("base", "free"), default="free", help="the model that learns from them")
    parser.add_argument("--count", type=int, help="number of pairs")
    parser.add_argument("--labels", type=Path, help="a file of train_networks.labels")
    arguments = parser.parse_args()
    keep_freed_memory()
    cv2.setNumThreads(0)
    data, labels, count = arguments.data, arguments.labels, arguments.count
    if arguments.model == "base":  # its recipe has other samples in which the subject of a photograph moves
        write_pairs(DutsData(data, labels), data / "DUTS_pairs", count or 600, size=(384, 672), actions=1)
    else:
        write_pairs(FreeData(data, labels), data / "FREE_pairs", count or 3000)


if __name__ == "__main__":
    try:
        main()
    except GsanetError as error:
        sys.exit(f"error: {error}")
