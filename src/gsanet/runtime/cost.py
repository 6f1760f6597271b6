"""Parameters and floating-point operations of a model, counted without computing anything."""

from dataclasses import dataclass

import torch
from torch.utils.flop_counter import FlopCounterMode

from gsanet.model.config import GSANetConfig
from gsanet.model.input_size import network_size
from gsanet.model.network import GSANet


@dataclass(frozen=True)
class ModelCost:
    """Cost of a :class:`GSANet` in float32, one frame at a time."""

    height: int
    width: int
    """Input size of these counts."""
    parameters: int
    frame_flops: int
    """Operations for one target frame, without its references. A multiply-accumulate counts as two."""
    reference_flops: int
    """Operations for all R reference frames. They are encoded once per video."""

    @property
    def weight_bytes(self) -> int:
        """Size of the weights in memory."""
        return 4 * self.parameters

    def flops_per_frame(self, frames: int) -> float:
        """Operations per frame, including the references' share in a video of *frames* frames."""
        return self.frame_flops + self.reference_flops / frames


def model_cost(config: GSANetConfig) -> ModelCost:
    """Counts the operations for a 16:9 frame on PyTorch's meta device. It only computes shapes, in a few seconds."""
    # The counter fails on parameters that require a gradient.
    model = GSANet(config).eval().requires_grad_(False).to("meta")
    height, width = network_size(9, 16, config)
    frame = torch.empty(1, 3, height, width, device="meta")
    frames = frame.unsqueeze(1).expand(-1, config.references, -1, -1, -1)
    with torch.no_grad():
        with FlopCounterMode(display=False) as reference_counter:
            references = model.encode_references(frames, frames)
        with FlopCounterMode(display=False) as frame_counter:
            model(frame, frame, references)
    parameters = sum(p.numel() for p in model.parameters())
    return ModelCost(height, width, parameters, frame_counter.get_total_flops(), reference_counter.get_total_flops())
