"""Averages the weights of propagation networks that have continued one another.

    python -m train_networks.propagation.average FIRST.onnx SECOND.onnx -o lite.refiner.propagation.onnx

A short run fits its own samples too closely. The mean keeps the gains of several runs.
"""

import argparse
from pathlib import Path

import torch

from train_networks.export import export_propagation, load_propagation


def main() -> None:
    """Writes the network with the mean of all weights."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("files", type=Path, nargs="+")
    parser.add_argument("-o", "--out", type=Path, required=True)
    arguments = parser.parse_args()
    networks = [load_propagation(file) for file in arguments.files]
    states = [network.state_dict() for network in networks]
    networks[0].load_state_dict({name: torch.stack([own[name] for own in states]).mean(0) for name in states[0]})
    export_propagation(networks[0], arguments.out)


if __name__ == "__main__":
    main()
