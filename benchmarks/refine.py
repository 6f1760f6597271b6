"""J&F of a network for single images on videos, beside masks of `gsanet score`.

    gsanet score MODEL --data DATA/DAVIS_train --sequences boat,surf -o runs/gsanet
    python benchmarks/refine.py DATA/DAVIS_train isnet.onnx runs/gsanet

The model must not have seen these videos: benchmarks/folds.py trains one and prints their names. All masks are scored
on the same few frames of each video, because the network takes seconds per frame.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import numpy as np

from gsanet.data.layout import sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.evaluation.compare import bootstrap
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.utils.masks import object_mask
from gsanet.video.images.io import read_mask, read_rgb


def main() -> None:
    """Print one line per video, and the means with their differences from the first folder."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("network", type=Path, help="ONNX file")
    parser.add_argument("folders", type=Path, nargs="+", help="written by `gsanet score -o`")
    parser.add_argument("--frames", type=int, default=4, help="frames of each video, spread over its length")
    arguments = parser.parse_args()
    network = ImageNetwork(arguments.network)
    names = [*(str(folder) for folder in arguments.folders), arguments.network.name]
    rows = []
    for video in sequences(arguments.data, need_gt=True, check_sizes=False):
        folders = [folder / video.name / "masks" for folder in arguments.folders]
        if not folders[0].is_dir():
            continue
        files = sorted(folders[0].iterdir())
        scores = []
        for i in range(arguments.frames):
            index = len(files) * (2 * i + 1) // (2 * arguments.frames)
            frame = video.frames[index]
            assert frame.gt is not None
            truth = read_mask_annotation(frame.gt)
            masks = [read_mask(folder / files[index].name) for folder in folders]
            masks.append(object_mask(network(read_rgb(frame.rgb))))
            scores.append([50 * (region_similarity(mask, truth) + boundary_accuracy(mask, truth)) for mask in masks])
        rows.append(np.mean(scores, axis=0))
        print(video.name, *(f"{score:.1f}" for score in rows[-1]), flush=True)
    columns = np.transpose(rows)
    for name, column in zip(names, columns, strict=True):
        print(f"J&F {column.mean():.1f}, {bootstrap(column - columns[0]):+.1f}  {name}")


if __name__ == "__main__":
    main()
