"""Writes the packaged file of `base` or `free` from the weights of a run. It has only the trained tensors.

    python -m train_networks.package_gsanet runs/base/last.safetensors -o src/gsanet/weights/base.safetensors
    python -m train_networks.package_gsanet runs/free/last.safetensors -o src/gsanet/free_weights/free.safetensors

The frozen tensors of `base` are those of `lite`. The ImageNet backbones of `free` get their own file beside it, which
stays the same from run to run.
"""

import argparse
import json
from pathlib import Path

import numpy as np
from safetensors import safe_open
from safetensors.numpy import load_file, save

from gsanet.model_files.header import read_config
from gsanet.model_files.packaged import find_weights
from gsanet.model_files.shared_tensors import SHARED_KEY
from gsanet.utils.files import atomic_write

FREE_BACKBONES = "free.backbones"
"""Stem of the file with the frozen ImageNet weights in the GSA-Net of the model ``free``."""


def write_trained_tensors(weights: Path, out: Path) -> None:
    """Copies the file *weights* to *out*, without the tensors that another packaged file has."""
    with safe_open(weights, framework="np") as file:
        header = file.metadata()
    tensors = load_file(weights)
    if read_config(weights).free_weights:
        parent, frozen = FREE_BACKBONES, {name: tensor for name, tensor in tensors.items() if ".backbone." in name}
        _write(out.with_stem(parent), save(frozen))
    else:
        with find_weights(parent := "lite") as file:
            frozen = load_file(file)
    shared = sorted(name for name in tensors.keys() & frozen.keys() if np.array_equal(tensors[name], frozen[name]))
    trained = {name: tensor for name, tensor in tensors.items() if name not in shared}
    _write(out, save(trained, metadata={**header, SHARED_KEY: json.dumps({parent: shared})}))


def _write(file: Path, content: bytes) -> None:
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(content)


def main() -> None:
    """Writes the file."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("weights", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    arguments = parser.parse_args()
    write_trained_tensors(arguments.weights, arguments.out)


if __name__ == "__main__":
    main()
