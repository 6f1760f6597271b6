"""Reads and writes gsanet's weights files: safetensors with the configuration in the header.

A file holds the tensors of one model. Its header has the type of the model (``kind``), its
:class:`~gsanet.model.config.GSANetConfig` and metadata of the training. The configuration names the frozen encoders,
whose tensors are not in the file.
"""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import save

from gsanet.migrations.weights import current_name, migrate_tracker
from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.frozen import load_frozen_encoders
from gsanet.model_files.header import FORMAT, not_a_video_model, not_finite, read_header
from gsanet.model_files.published import import_published
from gsanet.model_files.state_dict import SUFFIXES, load_tensors, module_tensors, read_state_dict
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.files import atomic_write

type AnyModel = GSANet | SaliencyNet | MaskRefiner

KINDS: dict[str, type[AnyModel]] = {"gsanet": GSANet, "saliency": SaliencyNet, "refiner": MaskRefiner}


def save_model(
    model: AnyModel, path: Path, *, dtype: torch.dtype | None = None, info: Mapping[str, Any] | None = None
) -> None:
    """Writes *model* to *path* atomically.

    Args:
        dtype: data type of floating-point tensors in the file. float16 halves its size.
        info: metadata of the training for the header, as JSON values.

    Raises:
        GsanetError: the file cannot be written.
    """
    kind = next(name for name, cls in KINDS.items() if type(model) is cls)
    header = {
        "format": FORMAT,
        "kind": kind,
        "config": json.dumps(model.config.to_dict()),
        "info": json.dumps(dict(info or {})),
    }
    tensors = {
        name: tensor.detach().to("cpu", dtype if dtype and tensor.is_floating_point() else tensor.dtype).contiguous()
        for name, tensor in module_tensors(model).items()
    }
    with atomic_write(path, parents=True) as temp_path:
        # safetensors' own writer creates files that only their owner can read.
        temp_path.write_bytes(save(tensors, metadata=header))


def load_model(path: Path) -> GSANet:
    """Loads the video model in *path*. See :func:`load_any`.

    Raises:
        GsanetError: the file has no video model, or its tensors do not fit its configuration.
    """
    model = load_any(path)
    if not isinstance(model, GSANet):
        raise not_a_video_model(path, "refiner" if isinstance(model, MaskRefiner) else "saliency")
    return model


def load_saliency(path: Path) -> SaliencyNet:
    """Loads the pretraining model in *path*. See :func:`load_any`."""
    model = load_any(path)
    if not isinstance(model, SaliencyNet):
        raise GsanetError(f"{path} holds a gsanet model, not one from `gsanet pretrain`")
    return model


def load_any(path: Path) -> AnyModel:
    """Loads the model in *path*, of any type: eval mode, float32, on the CPU.

    PyTorch files (``.pth``) are imported as checkpoints of the published code.

    Raises:
        GsanetError: the file has no model, its tensors do not fit its configuration, or they hold NaN or infinity.
            A frozen encoder is not available.
    """
    if path.suffix in SUFFIXES:
        return import_published(path)[0]
    kind, config, _ = read_header(path)
    try:
        model = KINDS[kind](config)
    except ValueError as error:  # an unknown backbone
        raise GsanetError(f"the header of {path}: {error_reason(error)}") from None
    tensors = {current_name(name): tensor for name, tensor in read_state_dict(path).items()}
    if not all(bool(tensor.isfinite().all()) for tensor in tensors.values()):
        raise not_finite(path)
    if kind == "refiner":
        tensors = migrate_tracker(tensors, module_tensors(model))
    load_tensors(model, tensors, str(path))
    load_frozen_encoders(model)
    return model.eval()
