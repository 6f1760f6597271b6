"""Writes the packaged file of `base` from the weights of a run. It leaves out the frozen tensors that `lite` has.

python -m bundled_weights.package_base runs/base/last.safetensors -o src/gsanet/weights/base.safetensors
"""

import argparse
import json
from pathlib import Path

import numpy as np
from safetensors import safe_open
from safetensors.numpy import load_file, save

from gsanet.utils.files import atomic_write
from gsanet.weights.packaged import find_weights
from gsanet.weights.shared_tensors import SHARED_KEY

PARENT = "lite"


def write_trained_tensors(weights: Path, out: Path) -> None:
    """Copies the file *weights* to *out*, without the tensors that equal those of the packaged parent."""
    with find_weights(PARENT) as file:
        parent = load_file(file)
    with safe_open(weights, framework="np") as file:
        header = file.metadata()
    tensors = load_file(weights)
    shared = sorted(name for name in tensors.keys() & parent.keys() if np.array_equal(tensors[name], parent[name]))
    trained = {name: tensor for name, tensor in tensors.items() if name not in shared}
    with atomic_write(out, parents=True) as temporary:
        temporary.write_bytes(save(trained, metadata={**header, SHARED_KEY: json.dumps({PARENT: shared})}))


def main() -> None:
    """Writes the file."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("weights", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    arguments = parser.parse_args()
    write_trained_tensors(arguments.weights, arguments.out)


if __name__ == "__main__":
    main()
