"""RAFT (Teed and Deng, ECCV 2020; arXiv 2003.12039): optical flow with torchvision's network."""

import logging
import sys
import threading
from collections.abc import Sequence
from contextlib import redirect_stdout
from pathlib import Path
from typing import Any, NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor, nn
from torchvision.models import get_model, get_model_weights
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow.raft import CorrBlock

from gsanet.flow.base import FlowMethod, Pair, require_pair
from gsanet.flow.color_wheel import Flow
from gsanet.model_files.state_dict import load_tensors, read_state_dict
from gsanet.utils.device import autocast, choose_device, device_lock
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.types import ImageArray

ITERATIONS = 12
"""Refinement iterations, torchvision's default."""

_STRIDE, _SMALLEST = 8, 128
"""Image sides must be multiples of the first number, and at least the second."""

_CPU_VOLUME = 2 * 2**30
"""Maximum bytes for the correlation volumes of a batch on a CPU. On a GPU, the limit is a quarter of its memory."""

PRECISIONS = ("auto", "float32", "float16", "bfloat16")
"""Precisions for the parts of the network that tolerate a lower one. Correlations and coordinates are float32."""

_GPU_BATCH = 8
"""A CPU gains nothing from batches."""

log = logging.getLogger("gsanet")


class Padding(NamedTuple):
    """Number of rows and columns to add."""

    top: int
    bottom: int
    left: int
    right: int


def padding(height: int, width: int) -> Padding:
    """Even padding on both sides, to a size that RAFT accepts."""
    rows, columns = (max(_SMALLEST, -(-side // _STRIDE) * _STRIDE) - side for side in (height, width))
    return Padding(rows // 2, rows - rows // 2, columns // 2, columns - columns // 2)


class RAFTFlow(FlowMethod):
    """Computes optical flow with RAFT. A lock lets one thread compute at a time.

    Images are padded by repeating their border, and the flow is cropped back. The memory of the correlation volume
    grows with the square of the number of pixels (:func:`volume_bytes`). A batch that needs too much is split.

    Args:
        network: is switched to eval mode and moved to the device, in place.
        iterations: of the refinement, at least one.
        device: ``auto``, ``cpu``, ``cuda``, ``cuda:1`` and so on.
        precision: ``auto`` is float16 on a GPU and float32 elsewhere.
        batch: pairs per forward pass. The default depends on the device.

    Raises:
        GsanetError: the device or the precision does not exist, or *batch* or *iterations* is below one.
    """

    parallel = False

    def __init__(
        self,
        network: RAFT,
        *,
        iterations: int = ITERATIONS,
        device: str = "auto",
        precision: str = "auto",
        batch: int | None = None,
    ) -> None:
        self.device = choose_device(device)
        on_gpu = self.device.type == "cuda"
        self.batch = (_GPU_BATCH if on_gpu else 1) if batch is None else batch
        if self.batch < 1:
            raise GsanetError(f"the batch size for RAFT must be at least 1, got {self.batch}")
        if precision not in PRECISIONS:
            raise GsanetError(f"unknown precision {precision!r} for flow: choose one of {', '.join(PRECISIONS)}")
        if precision == "auto":
            precision = "float16" if on_gpu else "float32"
        self.precision = precision
        self.lower: torch.dtype | None = None if precision == "float32" else getattr(torch, precision)
        self._network: Any = network.eval().to(self.device)
        self._lock = threading.Lock()
        self.iterations = iterations
        if self.iterations < 1:
            raise GsanetError(f"RAFT needs at least one iteration, got {self.iterations}")
        self._warned_size: tuple[int, int] | None = None
        block = network.corr_block
        self._network.corr_block = _Correlation(num_levels=block.num_levels, radius=block.radius)

    def at_once(self, height: int, width: int) -> int:
        """Number of pairs whose correlation volumes fit into memory, at least one."""
        max_bytes = _CPU_VOLUME
        if self.device.type == "cuda":
            max_bytes = int(torch.cuda.get_device_properties(self.device).total_memory) // 4
        top, bottom, left, right = padding(height, width)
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

    def __call__(self, first: ImageArray, second: ImageArray) -> Flow:
        return self.many([(first, second)])[0]

    def many(self, pairs: Sequence[Pair]) -> list[Flow]:
        """Flow of several pairs. Results equal those of single pairs, up to rounding."""
        for pair in pairs:
            require_pair(*pair)
        flows = [np.zeros((*first.shape[:2], 2), np.float32) for first, _ in pairs]
        # Networks find some motion even in equal images, whose flow must be zero.
        moving = [i for i, (first, second) in enumerate(pairs) if not np.array_equal(first, second)]
        if not moving:
            return flows
        batch_size = self.at_once(*pairs[0][0].shape[:2])
        for start in range(0, len(moving), batch_size):
            batch = moving[start : start + batch_size]
            for i, flow in zip(batch, self._run([pairs[i] for i in batch]), strict=True):
                flows[i] = flow
        return flows

    def _run(self, pairs: Sequence[Pair]) -> list[Flow]:
        height, width = pairs[0][0].shape[:2]
        border = padding(height, width)
        try:
            with self._lock, device_lock(self.device), torch.inference_mode():
                first, second = (self._input([pair[k] for pair in pairs], border) for k in (0, 1))
                flow = self._compute(first, second)
                flow = flow[:, :, border.top : border.top + height, border.left : border.left + width]
                flows = flow.permute(0, 2, 3, 1).float().cpu().numpy()
        except RuntimeError as error:
            if not (isinstance(error, torch.cuda.OutOfMemoryError) or "allocate memory" in str(error)):
                raise
            advice = "reduce --flow-size or --batch" if len(pairs) > 1 else "reduce --flow-size"
            raise GsanetError(
                f"not enough memory on {self.device} for RAFT on {len(pairs)} pairs of {width}x{height}: {advice}"
            ) from None
        return [np.ascontiguousarray(array) for array in flows]

    def _input(self, images: Sequence[ImageArray], border: Padding) -> Tensor:
        """Pads and stacks images (H,W,3) -> (B,3,H',W')."""
        padded = [cv2.copyMakeBorder(image, *border, cv2.BORDER_REPLICATE) for image in images]
        return torch.from_numpy(np.stack(padded)).to(self.device).permute(0, 3, 1, 2).float().contiguous()

    def _compute(self, first: Tensor, second: Tensor) -> Tensor:
        """Two padded RGB images (B,3,H',W') in 0..255 -> flow (B,2,H',W') in pixels."""
        try:
            with autocast(self.device, self.lower):
                predictions = self._network(first / 127.5 - 1, second / 127.5 - 1, num_flow_updates=self.iterations)
        finally:
            self._network.corr_block.corr_pyramid = []  # torchvision keeps it until the next pair
        return predictions[-1]


def load_raft(size: str, *, weights: Path | str | None = None, **settings: Any) -> RAFTFlow:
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
        _load_weights(network, Path(weights), f"torchvision's {file_name}, or its tensors as .safetensors")
        return RAFTFlow(network, **settings)
    try:
        with redirect_stdout(sys.stderr):  # torch.hub logs downloads to stdout
            network.load_state_dict(default.get_state_dict(progress=True, check_hash=True))
    except Exception as error:  # urllib, http, ssl and torch.hub have no common base class
        raise GsanetError(
            f"the weights of raft-{size} could not be downloaded ({error_reason(error)}): download torchvision's "
            f"file {file_name} yourself and pass it with --flow-weights FILE"
        ) from None
    return RAFTFlow(network, **settings)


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


def _load_weights(network: nn.Module, file: Path, expected: str) -> None:
    """Loads the weights in *file* into *network*.

    Args:
        file: as in :func:`~gsanet.model_files.state_dict.read_state_dict`. The prefix ``module.`` of multi-GPU
            training is removed.
        expected: description of the right file, for error messages.

    Raises:
        GsanetError: the file is missing, has no weights, or has those of another network.
    """
    try:
        state = read_state_dict(file)
        load_tensors(network, {name.removeprefix("module."): tensor for name, tensor in state.items()}, str(file))
    except GsanetError as error:
        raise GsanetError(f"{error}: pass {expected}") from None
