"""Loads the weights of frozen encoders, from the package, a folder of the user or the hub."""

import os
from pathlib import Path

import torch
from torch import nn

from gsanet.model.config import FROZEN_ENCODERS, PACKAGED_DINOV2
from gsanet.model.frozen_encoder import FrozenEncoder
from gsanet.model_files.imagenet import load_encoder
from gsanet.model_files.packaged import HUB_FILE
from gsanet.model_files.shared_tensors import read_packaged_dinov2
from gsanet.model_files.state_dict import read_state_dict
from gsanet.utils.errors import GsanetError

FOLDER_VARIABLE = "GSANET_ENCODERS"
"""Names a folder with the file ``NAME.safetensors`` of each encoder, for machines without access to the hub."""


def load_frozen_encoders(model: nn.Module) -> None:
    """Loads the pretrained weights of each frozen encoder in *model*. Those of the hub are downloaded once.

    Raises:
        GsanetError: the weights are not available, or their file holds another network.
    """
    for module in model.modules():
        if isinstance(module, FrozenEncoder) and module.name == PACKAGED_DINOV2:
            tensors = {name: torch.tensor(array) for name, array in read_packaged_dinov2().items()}
            load_encoder(module.encoder, tensors, PACKAGED_DINOV2)
        elif isinstance(module, FrozenEncoder):
            file = _find_file(module.name)
            load_encoder(module.encoder, read_state_dict(file), str(file))


def _find_file(name: str) -> Path:
    _, repository, revision = FROZEN_ENCODERS[name]
    url = f"https://huggingface.co/{repository}/resolve/{revision}/{HUB_FILE}"
    if folder := os.environ.get(FOLDER_VARIABLE):
        file = Path(folder).expanduser() / f"{name}.safetensors"
        if not file.is_file():
            raise GsanetError(f"the folder in {FOLDER_VARIABLE} lacks the encoder {name}: save {url} as {file}")
        return file
    from huggingface_hub import hf_hub_download

    try:
        return Path(hf_hub_download(repository, HUB_FILE, revision=revision))
    except Exception as error:  # each HTTP library has its own exceptions for a lost connection
        raise GsanetError(
            f"cannot download the encoder {name} ({type(error).__name__}): save {url} as FOLDER/{name}.safetensors, "
            f"and set {FOLDER_VARIABLE}=FOLDER"
        ) from None
