"""Maps the tensors of checkpoints to the constants of ONNX files. It does not need torch.

The exporter renames, transposes and merges the weights of the network that corrects masks. So its file tells which
constant each of them is.
"""

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from safetensors import SafetensorError
from safetensors.numpy import load_file

from gsanet.migrations.weights import current_name
from gsanet.model.config import PACKAGED_DINOV2, GSANetConfig
from gsanet.model_files.header import not_finite, read_config
from gsanet.model_files.models import TrackerFiles
from gsanet.model_files.onnx_constants import ENCODER_PREFIX, REFINER_WEIGHTS_KEY, TRANSPOSED, Array, read_tensors
from gsanet.model_files.protobuf import read_metadata, with_weights
from gsanet.model_files.shared_tensors import read_packaged_dinov2, read_shared_tensors
from gsanet.runtime.onnx.metadata import (
    BATCH_NORM,
    KEY,
    REFINER_KEY,
    OnnxMetadata,
    WeightMapping,
)
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_json

DINOV2_PREFIX = "rgb.adapters.0.frozen.encoder."
"""Of the tensors of the packaged DINOv2 in a GSA-Net."""


def read_arrays(path: Path, *, with_dinov2: bool = True) -> tuple[GSANetConfig, dict[str, NDArray[Any]]]:
    """Configuration and tensors of a video model's file, in the precision of the file.

    They include the tensors that it shares with files of the package. Those of DINOv2 take 90 MB.

    Raises:
        GsanetError: the file is missing, not from gsanet, not a video model, or in a precision that NumPy lacks.
    """
    config = read_config(path)
    try:
        tensors = read_shared_tensors(path) | {current_name(name): tensor for name, tensor in load_file(path).items()}
    except (SafetensorError, TypeError) as error:
        raise GsanetError(f"{path} is not a safetensors file of float16 or float32 ({error})") from None
    if not all(np.isfinite(tensor).all() for tensor in tensors.values()):
        raise not_finite(path)
    if with_dinov2 and config.frozen_encoders == (PACKAGED_DINOV2,):
        tensors |= read_packaged_dinov2(DINOV2_PREFIX)
    return config, tensors


def initializers(plan: WeightMapping, tensors: Mapping[str, NDArray[Any]]) -> Iterator[tuple[str, Array]]:
    """Yields the graph's weights by name, in float32, one at a time."""
    for name in plan.taken:
        if name.endswith(TRANSPOSED):
            yield name, np.ascontiguousarray(tensors[name.removesuffix(TRANSPOSED)].T, np.float32)
        else:
            yield name, np.ascontiguousarray(tensors[name], np.float32)
    for conv, (norm, eps) in plan.folded.items():
        weight, bias, mean, var = (tensors[f"{norm}.{kind}"].astype(np.float64) for kind in BATCH_NORM)
        scale = weight / np.sqrt(var + eps)
        shift = tensors[f"{conv}.bias"].astype(np.float64) - mean if f"{conv}.bias" in tensors else -mean
        kernel = tensors[f"{conv}.weight"].astype(np.float32)
        kernel *= scale.astype(np.float32)[:, None, None, None]
        yield f"{conv}.weight", kernel
        yield f"{conv}.bias", (shift * scale + bias).astype(np.float32)


def add_weights(graph: bytes, info: OnnxMetadata, tensors: Mapping[str, NDArray[Any]]) -> bytes:
    """Model file from a graph without weights, its metadata and the tensors of a checkpoint."""
    assert info.plan is not None
    return with_weights(graph, initializers(info.plan, tensors), {KEY: replace(info, plan=None).to_json()})


def fingerprint(tensors: Mapping[str, NDArray[Any]]) -> str:
    """Hash of a checkpoint's tensors, 16 hexadecimal digits. It is the same for float16 and float32 files."""
    digest = hashlib.sha256()
    for name in sorted(tensors):
        digest.update(name.encode())
        digest.update(np.ascontiguousarray(tensors[name], np.float16).data)
    return digest.hexdigest()[:16]


def match_weights(weights: Mapping[str, Array], constants: Mapping[str, Array]) -> dict[str, str]:
    """Maps the names of *weights* to those of the *constants* with the same values. Weights without one are left out.

    The suffix :data:`~gsanet.model_files.onnx_constants.TRANSPOSED` marks a transposed constant.
    """
    candidates = {name: array for name, array in constants.items() if array.dtype == np.float32 and array.ndim}
    candidates |= {name + TRANSPOSED: array.T for name, array in candidates.items() if array.ndim == 2}
    matches = {}
    for name, weight in weights.items():
        same = (
            other for other, array in candidates.items() if array.shape == weight.shape and np.allclose(array, weight)
        )
        if match := next(same, None):
            matches[name] = match
    return matches


def read_refiner(files: TrackerFiles) -> tuple[GSANetConfig, dict[str, Array]]:
    """Configuration and float32 tensors, named as in a :class:`~gsanet.model.mask_refiner.MaskRefiner`.

    Raises:
        GsanetError: the file has no such network, or is of an earlier release.
    """
    content = files.decoder.read_bytes()
    try:
        metadata = read_metadata(content)
    except ValueError as error:
        raise GsanetError(f"{files.decoder}: {error}") from None
    if REFINER_WEIGHTS_KEY not in metadata:
        raise GsanetError(f"{files.decoder} is of an earlier release, or no network for --refine: export it again")
    config, names = (
        parse_json(metadata[key], "its metadata", dict[str, Any]) for key in (REFINER_KEY, REFINER_WEIGHTS_KEY)
    )
    of_encoder = {name: constant for name, constant in names.items() if name.startswith(ENCODER_PREFIX)}
    of_decoder = {name: constant for name, constant in names.items() if name not in of_encoder}
    tensors = read_tensors(files.encoder.read_bytes(), of_encoder) | read_tensors(content, of_decoder)
    return GSANetConfig.from_dict(config), tensors
