"""The optimizer of all networks."""

from functools import partial

import torch
from timm.optim import muon
from torch import Tensor, nn

_WEIGHT_DECAY = 0.03

_MIN_CHANNELS = 16
"""Of a matrix that Muon updates. Orthogonal updates do not suit the first and the last layer."""

# Muon orthogonalizes in bfloat16, and has no option for that. A CPU without bfloat16 would take seconds for a step.
muon.zeropower_via_newtonschulz = partial(muon.zeropower_via_newtonschulz, dtype=torch.float32)


def new_optimizer(networks: nn.Module) -> muon.Muon:
    """Muon (Jordan et al., 2024) for the hidden layers, and Adam for the other parameters."""
    matrices: list[Tensor] = []
    others: list[Tensor] = []
    for parameter in networks.parameters():
        is_matrix = parameter.dim() > 1 and min(parameter.shape[:2]) >= _MIN_CHANNELS
        (matrices if is_matrix else others).append(parameter)
    groups = [{"params": matrices, "weight_decay": _WEIGHT_DECAY}, {"params": others, "use_fallback": True}]
    return muon.Muon(groups, nesterov=True, betas=(0.9, 0.98))
