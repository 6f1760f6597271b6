"""Runs the bundled DINOv2 on the views."""

from functools import cache

import numpy as np
import torch

from gsanet.model.mask_refiner import PATCH, MaskRefiner
from gsanet.model.network import normalize
from gsanet.runtime.torch_refiner import load_refiner
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.utils.types import ImageArray, Maps
from gsanet.weights.packaged import find_refiner
from train_networks.precision import has_bfloat16


def encode(rgb: ImageArray) -> Maps:
    """Features (H/14,W/14,2C) of an image (H,W,3), computed in 8 bits, as in clips."""
    network = load_tracker(device="cpu")
    assert isinstance(network, DinoTracker)
    return np.asarray(network.features(rgb, single_patches((rgb.shape[0], rgb.shape[1]))))


def encode_for_training(rgb: ImageArray) -> Maps:
    """Like :func:`encode`, in bfloat16 if the CPU has it. The difference is below the noise that training adds."""
    if not has_bfloat16():
        return encode(rgb)
    model = _load_in_bfloat16()
    image = normalize(torch.from_numpy(rgb).permute(2, 0, 1)[None], model.config)
    return model.encode(image.bfloat16()).reshape(rgb.shape[0] // PATCH, rgb.shape[1] // PATCH, -1).float().numpy()


@cache
def _load_in_bfloat16() -> MaskRefiner:
    return load_refiner(find_refiner("lite")).bfloat16()
