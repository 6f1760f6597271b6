"""Frozen tensors that a model shares with other files of the package. This module does not import torch.

The files of ``base`` and ``free`` have only their trained tensors. Their headers name the others, and the files with
them. Files of users are complete, so they stay valid if a later release has other packaged weights.
"""

from pathlib import Path
from typing import Any

from numpy.typing import NDArray
from safetensors import safe_open

from gsanet.model_files.models import PACKAGED_ENCODER, packaged_file
from gsanet.model_files.onnx_constants import ENCODER_PREFIX, packaged_encoder_names, read_tensors
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_json

SHARED_KEY = "shared"
"""Entry of a header, in JSON: for the stem of each packaged file, the names of the tensors to take from it."""


def read_shared_tensors(path: Path) -> dict[str, NDArray[Any]]:
    """The tensors that the header of the safetensors file *path* names. Most files name none.

    Raises:
        GsanetError: this installation lacks their file.
    """
    with safe_open(path, framework="np") as file:
        text = (file.metadata() or {}).get(SHARED_KEY, "{}")
    tensors: dict[str, NDArray[Any]] = {}
    for model, names in parse_json(text, f"the header of {path}", dict[str, list[str]]).items():
        if (source := packaged_file(f"{model}.safetensors")) is None:
            raise GsanetError(f"{path} needs the packaged weights {model!r}, which this installation lacks")
        with safe_open(source, framework="np") as file:
            tensors |= {name: file.get_tensor(name) for name in sorted({*names} & {*file.keys()})}
    return tensors


def read_packaged_dinov2(prefix: str = "") -> dict[str, NDArray[Any]]:
    """The tensors of the packaged DINOv2 in float32, with timm's names after a *prefix*."""
    arrays = read_tensors(PACKAGED_ENCODER.read_bytes(), packaged_encoder_names())
    return {prefix + name.removeprefix(f"{ENCODER_PREFIX}encoder."): array for name, array in arrays.items()}
