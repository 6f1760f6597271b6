"""Tells the weights that a user has trained from those to which the choice of subjects is fitted."""

from contextlib import suppress
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike, NDArray
from safetensors import safe_open

from gsanet.model_files.header import read_header
from gsanet.model_files.models import Model, packaged_models
from gsanet.utils.errors import GsanetError

MASK_HEAD = "decoder.heads.0.weight"
"""A small tensor that each training changes."""


def chooses_object(mask_head: ArrayLike) -> bool:
    """Whether the map of a GSA-Net with this :data:`MASK_HEAD` says what the object is.

    It does, unless the weights are a copy of a packaged model whose GSA-Net does not choose.
    """
    fitted = (_read_mask_head(model.gsanet) for model in packaged_models().values() if not model.chooses_object)
    return not any(own is not None and np.array_equal(np.asarray(mask_head, np.float16), own) for own in fitted)


def file_chooses_object(weights: Path) -> bool:
    """The same for a file. A result of ``gsanet adapt`` behaves like the model that it started from."""
    if weights.suffix != ".safetensors":  # a checkpoint of the published code
        return True
    with suppress(GsanetError):  # other programs have files named model.json, too
        if (model := Model.read(weights.parent)) and model.gsanet.is_file() and model.gsanet.samefile(weights):
            return model.chooses_object
    info = read_header(weights)[2]
    if "adapted_from" in info:
        return bool(info.get("chooses_object"))
    return (mask_head := _read_mask_head(weights)) is None or chooses_object(mask_head)


def _read_mask_head(weights: Path) -> NDArray[np.float16] | None:
    """None for bfloat16, which NumPy lacks and no packaged model has."""
    with safe_open(weights, framework="np") as file:
        is_readable = file.get_slice(MASK_HEAD).get_dtype() != "BF16"
        return file.get_tensor(MASK_HEAD).astype(np.float16) if is_readable else None
