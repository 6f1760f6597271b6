"""Tells the weights that a user has trained from those to which the choice of subjects is fitted."""

import hashlib
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike
from safetensors import safe_open

from gsanet.weights.header import read_header

MASK_HEAD = "decoder.heads.0.weight"
"""A small tensor that each training changes."""

_FITTED = {"6c9832fbcd97c930": "lite", "c083c2313d4752e4": "lite-fold1", "72dc2dae459950f6": "free"}
"""Hashes of that tensor. The benchmarks use ``lite-fold1`` in place of ``lite``."""


def chooses_object(mask_head: ArrayLike) -> bool:
    """Whether the map of a GSA-Net with this :data:`MASK_HEAD` says what the object is.

    It does for all weights but ``lite`` and ``free``. Their maps are only one input of the choice of subjects.
    """
    return hashlib.sha256(np.asarray(mask_head, "<f2").tobytes()).hexdigest()[:16] not in _FITTED


def file_chooses_object(weights: Path) -> bool:
    """The same for a file. A result of ``gsanet adapt`` behaves like the model that it started from."""
    if weights.suffix != ".safetensors":  # a checkpoint of the published code
        return True
    info = read_header(weights)[2]
    if "adapted_from" in info:
        return bool(info.get("chooses_object"))
    with safe_open(weights, framework="np") as file:
        # NumPy lacks bfloat16. No file of `lite` has it.
        return file.get_slice(MASK_HEAD).get_dtype() == "BF16" or chooses_object(file.get_tensor(MASK_HEAD))
