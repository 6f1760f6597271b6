"""The bundled DINOv2, which all models share. It stays frozen."""

from collections.abc import Callable

import numpy as np
import torch
from torch import Tensor

from gsanet.model.mask_refiner import PATCH
from gsanet.model_files.models import PACKAGED_ENCODER, packaged_model
from gsanet.runtime.onnx.graph import Graph
from gsanet.runtime.onnx.int8_encoder import multiply_in_int8
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.utils.processes import thread_count

Encoder = Callable[[Tensor], Tensor]
"""Images (N,3,H,W) from 0 to 1 -> the features of their patches, (N,H/14,W/14,C)."""


def open_encoder(device: torch.device) -> Encoder:
    """The faster of the two encoders on a *device*. The encoder takes half of the time of a step on a CPU."""
    return int8_encoder() if device.type == "cpu" else torch_encoder(device)


def int8_encoder() -> Encoder:
    """Multiplies in 8 bits on the CPU, as the engine does."""
    content = multiply_in_int8(PACKAGED_ENCODER.read_bytes())
    graph = Graph(PACKAGED_ENCODER.name, lambda _: content, thread_count())

    def encode(rgb: Tensor) -> Tensor:
        images = (255 * rgb).round().clip(0, 255).byte().permute(0, 2, 3, 1).contiguous().numpy()
        patches = single_patches((rgb.shape[2], rgb.shape[3]))
        inputs = (dict(zip(ENCODER_INPUTS, (image[None], patches), strict=True)) for image in images)
        return torch.from_numpy(np.concatenate([graph.run(None, own)[0] for own in inputs]))

    return encode


def torch_encoder(device: torch.device) -> Encoder:
    """Follows autocast, and encodes all images at once."""
    model = load_refiner(packaged_model("free").tracker).to(device)

    def encode(rgb: Tensor) -> Tensor:
        return torch.unflatten(model.encode(2 * rgb - 1), 1, (rgb.shape[2] // PATCH, rgb.shape[3] // PATCH))

    return encode
