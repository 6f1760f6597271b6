"""Precision of PyTorch networks."""

from contextlib import nullcontext

import torch
from torch import Tensor, nn

from gsanet.model.network import full_precision
from gsanet.utils.errors import GsanetError

PRECISIONS = ("auto", "float32", "bfloat16")


def choose_precision(name: str, device: torch.device) -> str:
    """Resolves ``auto``: bfloat16 if the device supports it in hardware, else float32.

    ``float32`` also switches TF32 off, in the whole process. NVIDIA GPUs would round the inputs of convolutions to it.

    Raises:
        GsanetError: the name is not ``auto``, ``float32`` or ``bfloat16``, or the device lacks this precision.
    """
    if name == "int8":
        raise GsanetError("PyTorch does not run models in int8: use the runtime onnx")
    if name not in PRECISIONS:
        raise GsanetError(f"unknown precision {name!r}: choose one of {', '.join(PRECISIONS)}")
    if name == "bfloat16" and not torch.amp.is_autocast_available(device.type):
        raise GsanetError(f"PyTorch {torch.__version__} has no bfloat16 on {device.type}: use precision float32")
    if name == "float32" and device.type == "cuda":
        torch.backends.cudnn.allow_tf32 = torch.backends.cuda.matmul.allow_tf32 = False
    if name != "auto":
        return name
    if device.type == "cuda":
        with nullcontext() if device.index is None else torch.cuda.device(device):
            supported = torch.cuda.is_bf16_supported(including_emulation=False)  # of the current GPU
    else:
        supported = device.type == "cpu" and any(map(torch.cpu.get_capabilities().get, ("avx512_bf16", "amx_tile")))
    return "bfloat16" if supported else "float32"


def compute_in_float32(layer: nn.Module) -> None:
    """Excludes *layer* from autocast, in place."""
    own_forward = layer.forward

    def forward(x: Tensor) -> Tensor:
        with full_precision(x):
            return own_forward(x.float())

    layer.forward = forward


def depthwise_in_float32(model: nn.Module) -> None:
    """Excludes the depthwise convolutions of *model* from autocast, in place.

    On a CPU, PyTorch computes their gradients up to 40 times as fast in float32 as in bfloat16. EfficientNet-lite
    consists mostly of such layers.
    """
    for layer in model.modules():
        if isinstance(layer, nn.Conv2d) and layer.groups == layer.in_channels > 1:
            compute_in_float32(layer)
