"""Muon (Jordan et al., 2024) for hidden layers, and AdamW for the others. ``torch.optim.Muon`` has no convolutions."""

from typing import Any

import torch
from torch import Tensor

from gsanet.runtime.precision import choose_precision

_MOMENTUM, _MIN_CHANNELS = 0.95, 16


class Muon(torch.optim.AdamW):
    """Orthogonalizes the updates of weight matrices. They have the size of those of AdamW (Liu et al., 2025)."""

    @torch.no_grad()
    def step(self, closure: Any = None) -> Any:
        for group in self.param_groups:
            for weight in group["params"]:
                if weight.grad is not None and weight.dim() > 1 and min(weight.shape[:2]) >= _MIN_CHANNELS:
                    state = self.state[weight]
                    state.setdefault("step", torch.zeros(()))  # AdamW needs it to load a checkpoint
                    momentum = state.setdefault("exp_avg", torch.zeros_like(weight)).lerp_(weight.grad, 1 - _MOMENTUM)
                    update = _orthogonalize(weight.grad.lerp(momentum, _MOMENTUM).flatten(1))
                    weight.mul_(1 - group["lr"] * group["weight_decay"])
                    weight.sub_(update.reshape(weight.shape), alpha=0.2 * max(update.shape) ** 0.5 * group["lr"])
                    weight.grad = None  # AdamW skips it
        return super().step(closure)


def _orthogonalize(matrix: Tensor) -> Tensor:
    """Moves all singular values near 1, in five Newton-Schulz iterations."""
    if len(matrix) > matrix.shape[1]:
        return _orthogonalize(matrix.T).T
    matrix = (matrix / (matrix.norm() + 1e-12)).to(getattr(torch, choose_precision("auto", matrix.device)))
    for _ in range(5):
        gram = matrix @ matrix.T
        matrix = torch.addmm(matrix, torch.addmm(gram, gram, gram, beta=-4.775, alpha=2.0315), matrix, beta=3.4445)
    return matrix
