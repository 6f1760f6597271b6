"""Renders pairs of frames with masks from the photographs that allow commercial use.

    python -m bundled_weights.pairs DATA

It writes DATA/FREE_pairs. If you stop it, the same command continues.
"""

import argparse
import sys
from pathlib import Path

import cv2

from bundled_weights.pairs.dataset import write_pairs
from bundled_weights.training_data import FreeData
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.utils.errors import GsanetError


def main() -> None:
    """Writes the dataset."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--count", type=int, default=30_000, help="number of pairs")
    parser.add_argument("--labels", type=Path, help="a file of bundled_weights.labels")
    arguments = parser.parse_args()
    keep_freed_memory()
    cv2.setNumThreads(0)
    write_pairs(FreeData(arguments.data, arguments.labels), arguments.data / "FREE_pairs", arguments.count)


if __name__ == "__main__":
    try:
        main()
    except GsanetError as error:
        sys.exit(f"error: {error}")
