"""The bundled DINOv2, which all models share. It stays frozen."""

from collections.abc import Callable

import numpy as np
import torch
from torch import Tensor

from gsanet.model.mask_refiner import PATCH
from gsanet.model_files.models import packaged_model
from gsanet.runtime.devices import CPU
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.merged_patches import single_patches

Encoder = Callable[[Tensor], Tensor]
"""Images (N,3,H,W) from 0 to 1 -> the features of their patches, (N,H/14,W/14,C)."""


def open_encoder(device: torch.device) -> Encoder:
    """The encoder for a *device*. On a CPU, it takes half of the time of a step, and 8 bits are faster than float32."""
    return int8_encoder() if device.type == "cpu" else torch_encoder(device)


def int8_encoder() -> Encoder:
    """The engine's encoder on the CPU, which multiplies in 8 bits."""
    tracker = load_tracker(packaged_model("free").tracker, CPU)

    def encode(rgb: Tensor) -> Tensor:
        images = (255 * rgb).round().clip(0, 255).byte().permute(0, 2, 3, 1).contiguous().numpy()
        patches = single_patches((rgb.shape[2], rgb.shape[3]))
        return torch.from_numpy(np.array([tracker.features(image, patches) for image in images]))

    return encode


def torch_encoder(device: torch.device) -> Encoder:
    """Follows autocast, and encodes all images at once."""
    model = load_refiner(packaged_model("free").tracker).to(device)

    def encode(rgb: Tensor) -> Tensor:
        return torch.unflatten(model.encode(2 * rgb - 1), 1, (rgb.shape[2] // PATCH, rgb.shape[3] // PATCH))

    return encode
