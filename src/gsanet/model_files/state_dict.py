"""Tensors by name: reads them from any file without running its code, and loads them into modules."""

import hashlib
import json
import re
import warnings
import zipfile
from collections.abc import Mapping
from pathlib import Path
from pickle import UnpicklingError

import torch
from safetensors import SafetensorError
from safetensors.torch import load_file
from torch import Tensor, nn

from gsanet.migrations.weights import hashed_settings
from gsanet.model.frozen_encoder import is_frozen
from gsanet.model_files.packaged import BEST
from gsanet.model_files.shared_tensors import read_shared_tensors
from gsanet.utils.errors import GsanetError

SUFFIXES = (".pth", ".pt", ".ckpt", ".bin")
"""Suffixes of PyTorch checkpoints."""

_WRAPPERS = ("model_state_dict", "state_dict", "model")


def read_state_dict(path: Path) -> dict[str, Tensor]:
    """Reads tensors by name from a ``.safetensors`` file or a PyTorch checkpoint.

    A PyTorch state dict may be under the key ``model_state_dict``, ``state_dict`` or ``model``. Only tensors and plain
    containers are unpickled. A file with other objects is rejected, and its code does not run.

    Raises:
        GsanetError: the file is missing, is not a state dict, or holds other objects than tensors.
    """
    if not path.is_file():
        raise GsanetError(f"no such file of weights: {path}")
    if path.suffix == ".safetensors":
        try:
            shared = {name: torch.from_numpy(array) for name, array in read_shared_tensors(path).items()}
            return shared | load_file(path)
        except SafetensorError as error:
            raise GsanetError(f"{path} is not a safetensors file ({error})") from None
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            content = torch.load(path, map_location="cpu", weights_only=True)
    except UnpicklingError as error:
        if not zipfile.is_zipfile(path):
            raise GsanetError(
                f"{path} was not opened: it is damaged or older than PyTorch 1.6, and unpickling that could run code; "
                f"ask its author for a .safetensors file"
            ) from None
        reason = re.search(r"(?:GLOBAL|global|function|class) +(?:[a-z]+ )?`?([\w.]+\.[\w.]+)", str(error))
        raise GsanetError(
            f"{path} was not opened: it is damaged or holds more than tensors"
            f"{f' ({reason[1]})' if reason else ''}, and unpickling that could run code; "
            f"ask its author for a plain state dict"
        ) from None
    except Exception as error:  # torch.load raises many types of errors for damaged files
        raise GsanetError(f"{path} is not a readable PyTorch checkpoint ({type(error).__name__})") from None
    if isinstance(content, Mapping) and {"average", "optimiser"} <= content.keys():
        raise GsanetError(f"{path} is the state of a training run, not its weights: use {BEST} beside it")
    if isinstance(content, Mapping):
        content = next((content[key] for key in _WRAPPERS if isinstance(content.get(key), Mapping)), content)
    if not isinstance(content, Mapping) or not content or not all(isinstance(v, Tensor) for v in content.values()):
        raise GsanetError(
            f"{path} holds no state dict (names and tensors), bare or under one of {', '.join(_WRAPPERS)}"
        )
    return {str(name): tensor for name, tensor in content.items()}


def is_batch_counter(name: str) -> bool:
    """Whether a tensor is the batch counter of a batch norm. It has no effect in eval mode, and files lack it."""
    return name.endswith("num_batches_tracked")


def module_tensors(model: nn.Module) -> dict[str, Tensor]:
    """Tensors of *model* by name, as files store them: without batch counters and frozen encoders."""
    return {k: v for k, v in model.state_dict().items() if not is_batch_counter(k) and not is_frozen(k)}


def load_tensors(model: nn.Module, tensors: Mapping[str, Tensor], source: str) -> None:
    """Copies *tensors* into *model*. Names and shapes must match exactly. Batch counters are optional.

    Raises:
        GsanetError: tensors are missing, unknown or of another shape. The message names the first ones.
    """
    expected = {k: v.shape for k, v in module_tensors(model).items()}
    problems = [f"missing {k}" for k in expected if k not in tensors]
    problems += [f"unknown {k}" for k in tensors if k not in expected and not is_batch_counter(k)]
    problems += [
        f"{k} is {tuple(tensors[k].shape)} instead of {tuple(s)}"
        for k, s in expected.items()
        if k in tensors and tensors[k].shape != s
    ]
    if problems:
        more = f" and {len(problems) - 5} more" if len(problems) > 5 else ""
        raise GsanetError(f"{source} does not fit the model: {'; '.join(problems[:5])}{more}")
    model.load_state_dict({name: tensors.get(name, tensor) for name, tensor in model.state_dict().items()})


def fingerprint(model: nn.Module) -> str:
    """Hash of all weights and of the model's ``config``, 16 hexadecimal digits."""
    config = hashed_settings(model.config.to_dict())  # type: ignore[union-attr,operator]
    digest = hashlib.sha256(json.dumps(config, sort_keys=True).encode())
    for name, tensor in module_tensors(model).items():
        digest.update(name.encode())
        digest.update(tensor.detach().cpu().contiguous().numpy().tobytes())
    return digest.hexdigest()[:16]
