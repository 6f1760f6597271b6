"""RAFT (Teed and Deng, ECCV 2020; arXiv 2003.12039): optical flow with torchvision's network."""

import logging
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any

import torch
from torch import Tensor
from torchvision.models import get_model, get_model_weights
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow.raft import CorrBlock

from gsanet.flow.network import NetworkFlow, Padding, even_border, load_weights
from gsanet.utils.device import autocast
from gsanet.utils.errors import GsanetError, error_reason

ITERATIONS = 12
"""Refinement iterations, torchvision's default."""

_STRIDE, _SMALLEST = 8, 128
"""Image sides must be multiples of the first number, and at least the second."""

_CPU_VOLUME = 2 * 2**30
"""Maximum bytes for the correlation volumes of a batch on a CPU. On a GPU, the limit is a quarter of its memory."""

log = logging.getLogger("gsanet")


class RAFTFlow(NetworkFlow):
    """Computes optical flow with RAFT.

    Sides are padded to a multiple of 8, and to at least 128. The memory of the correlation volume grows with the square
    of the number of pixels (:func:`volume_bytes`). A batch that needs more than the device has is split.

    Args:
        iterations: of the refinement, at least one.
        settings: as for :class:`~gsanet.flow.network.NetworkFlow`. Correlations and coordinates are always float32.
    """

    title = "RAFT"
    gpu_batch = 8
    gpu_precision = "float16"

    def __init__(self, network: RAFT, *, iterations: int = ITERATIONS, **settings: Any) -> None:
        super().__init__(network, **settings)
        self.iterations = iterations
        if self.iterations < 1:
            raise GsanetError(f"RAFT needs at least one iteration, got {self.iterations}")
        self._warned_size: tuple[int, int] | None = None
        block = network.corr_block
        self._network.corr_block = _Correlation(num_levels=block.num_levels, radius=block.radius)

    def border(self, height: int, width: int) -> Padding:
        return even_border(height, width, multiple=_STRIDE, smallest=_SMALLEST)

    def at_once(self, height: int, width: int) -> int:
        """Number of pairs whose correlation volumes fit into memory, at least one."""
        max_bytes = _CPU_VOLUME
        if self.device.type == "cuda":
            max_bytes = int(torch.cuda.get_device_properties(self.device).total_memory) // 4
        top, bottom, left, right = self.border(height, width)
        pair_bytes = volume_bytes(height + top + bottom, width + left + right)
        if pair_bytes > max_bytes and (height, width) != self._warned_size:
            self._warned_size = (height, width)
            log.warning(
                "RAFT takes about %.1f GB of memory for images of %dx%d: reduce --flow-size to save memory",
                pair_bytes / 1e9,
                width,
                height,
            )
        return max(1, min(self.batch, max_bytes // pair_bytes))

    def compute(self, first: Tensor, second: Tensor, size: tuple[int, int]) -> Tensor:
        try:
            with autocast(self.device, self.lower):
                predictions = self._network(first / 127.5 - 1, second / 127.5 - 1, num_flow_updates=self.iterations)
        finally:
            self._network.corr_block.corr_pyramid = []  # torchvision keeps it until the next pair
        return predictions[-1]


def load_raft(size: str, *, weights: Path | str | None = None, **settings: object) -> RAFTFlow:
    """Loads RAFT with trained weights.

    Args:
        size: ``small`` or ``large``.
        weights: torchvision's file, or its tensors as ``.safetensors``. None downloads torchvision's default.
        settings: arguments of :class:`RAFTFlow`.

    Raises:
        GsanetError: the weights cannot be loaded, or belong to another network.
    """
    network, default = build_raft(size), get_model_weights(f"raft_{size}").DEFAULT
    file_name = default.url.rpartition("/")[2]
    if weights is not None:
        load_weights(network, Path(weights), f"torchvision's {file_name}, or its tensors as .safetensors")
        return RAFTFlow(network, **settings)  # type: ignore[arg-type]
    try:
        with redirect_stdout(sys.stderr):  # torch.hub logs downloads to stdout
            network.load_state_dict(default.get_state_dict(progress=True, check_hash=True))
    except Exception as error:  # urllib, http, ssl and torch.hub have no common base class
        raise GsanetError(
            f"the weights of raft-{size} could not be downloaded ({error_reason(error)}): download torchvision's "
            f"file {file_name} yourself and pass it with --flow-weights FILE"
        ) from None
    return RAFTFlow(network, **settings)  # type: ignore[arg-type]


def volume_bytes(height: int, width: int) -> int:
    """Peak memory in bytes for the correlations of one padded pair. Two copies exist during the computation."""
    return 2 * 4 * (height // _STRIDE * (width // _STRIDE)) ** 2


class _Correlation(CorrBlock):  # type: ignore[misc]
    """Torchvision's correlation block, always in float32."""

    def build_pyramid(self, fmap1: Tensor, fmap2: Tensor) -> None:
        """Builds the correlation pyramid of all pairs of pixels from the features (B,C,h,w) of both images."""
        with autocast(fmap1.device, None):
            super().build_pyramid(fmap1.float(), fmap2.float())


def build_raft(size: str) -> RAFT:
    """Creates the network, ``small`` or ``large``, with random weights."""
    return get_model(f"raft_{size}", weights=None)
