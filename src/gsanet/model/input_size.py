"""Input size of the network."""

from gsanet.model.config import GSANetConfig
from gsanet.utils.errors import GsanetError

MULTIPLE = 32
"""Stride of the deepest stage. Sides that are multiples of it waste no computation."""

TOKEN_STRIDE = 16
"""Side of the cell of a token of DINOv2, in pixels of GSA-Net's input."""

SMALLEST = 64
"""Minimum side in pixels."""

REFINER_MULTIPLE = 28
"""The sides of the input of the network that corrects masks are multiples of it: two patches of DINOv2."""


def network_size(height: int, width: int, config: GSANetConfig, size: int | None = None) -> tuple[int, int]:
    """Input size (h,w) of the network for a frame of *height* x *width*.

    With ``config.square``, both sides are *size*. Otherwise the long side is *size*, and the aspect ratio is kept. Both
    sides are rounded to multiples of 32, and are at least 64.

    Args:
        size: replaces the model's ``config.size``.

    Raises:
        GsanetError: *size* is below 64.
    """
    side = config.size if size is None else size
    if side < SMALLEST:
        raise GsanetError(f"input size {side} is too small: the network needs at least {SMALLEST} pixels")
    if config.square:
        return _round(side), _round(side)
    scale = side / max(height, width)
    return _round(height * scale), _round(width * scale)


def _round(side: float) -> int:
    return max(SMALLEST, MULTIPLE * round(side / MULTIPLE))
