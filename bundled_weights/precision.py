"""Lower precision for the layers that take most of the time."""

import torch

from gsanet.runtime.precision import choose_precision


def mixed_precision() -> torch.autocast:
    """Context that computes in bfloat16 if the CPU supports it. Distances and losses need float32, outside of it."""
    return torch.autocast("cpu", enabled=choose_precision("auto", torch.device("cpu")) == "bfloat16")
