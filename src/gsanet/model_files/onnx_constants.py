"""Reads the tensors of a PyTorch module back from the constants of its ONNX file. It does not need torch."""

import json
from collections.abc import Mapping
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.model_files.models import commercial_model
from gsanet.model_files.protobuf import FLOAT, INT8, parse_model, read_metadata

Array = NDArray[np.float32]

TRANSPOSED = ".T"
"""Suffix of an initializer that is a transposed tensor of the checkpoint."""

REFINER_WEIGHTS_KEY = "gsanet_refiner_weights"
"""Entry in the metadata of a tracker. It maps the name of each tensor to the name of its constant, in JSON."""

ENCODER_PREFIX = "backbone."
"""Beginning of the names of the tensors whose constants are in the file of the tracker's encoder."""

_TYPES: dict[int, np.dtype[Any]] = {FLOAT: np.dtype("<f4"), INT8: np.dtype("i1")}


def read_tensors(content: bytes, names: Mapping[str, str]) -> dict[str, Array]:
    """Reads float32 tensors from the *content* of an ONNX file. *names* maps each one to its constant."""
    constants, tensors = _constants(content), {}
    for name, source in names.items():
        array = constants[source.removesuffix(TRANSPOSED)]
        tensors[name] = array.T if source.endswith(TRANSPOSED) else array
    return tensors


def _constants(content: bytes) -> dict[str, Array]:
    """Constants of an ONNX file by name. Those in 8 bits are multiplied by their scales."""
    arrays = {
        tensor.name: np.frombuffer(tensor.raw_data, _TYPES[tensor.data_type]).reshape(tuple(tensor.dims))
        for tensor in parse_model(content).graph.initializer
        if tensor.data_type in _TYPES
    }
    in_8_bits = [name.removesuffix("_int8") for name in arrays if name.endswith("_int8")]
    return arrays | {name: arrays[f"{name}_int8"].astype(np.float32) * arrays[f"{name}_scale"] for name in in_8_bits}


def packaged_encoder_names() -> dict[str, str]:
    """Maps each tensor of the packaged encoder, with its name in a tracker, to its constant."""
    names = json.loads(read_metadata(commercial_model().tracker.decoder.read_bytes())[REFINER_WEIGHTS_KEY])
    return {name: constant for name, constant in names.items() if name.startswith(ENCODER_PREFIX)}
