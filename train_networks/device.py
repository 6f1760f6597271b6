"""Chooses the device and the precision."""

import logging

import torch
from lightning_fabric import Fabric

from gsanet.runtime.precision import choose_precision
from gsanet.utils.device import choose_device


def open_fabric(device_name: str) -> Fabric:
    """One device, with mixed precision if it computes in bfloat16. Raises a GsanetError if it is unavailable."""
    device = choose_device(device_name)
    has_bfloat16 = choose_precision("auto", device) == "bfloat16"
    if device.type == "cuda":
        torch.set_float32_matmul_precision("high")
        torch.backends.cuda.enable_cudnn_sdp(False)  # it plans anew for each shape of a batch
    logging.getLogger("lightning_fabric").setLevel(logging.WARNING)
    return Fabric(accelerator=device.type, devices=1, precision="bf16-mixed" if has_bfloat16 else "32-true")
