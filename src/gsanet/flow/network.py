"""Base class of flow networks: batches, padding, device, precision and locking."""

import threading
from abc import abstractmethod
from collections.abc import Sequence
from pathlib import Path
from typing import Any, ClassVar, NamedTuple

import cv2
import numpy as np
import torch
from torch import Tensor, nn

from gsanet.flow.base import FlowMethod, Pair, require_pair
from gsanet.flow.color_wheel import Flow
from gsanet.utils.device import choose_device, device_lock
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.weights.state_dict import load_tensors, read_state_dict

PRECISIONS = ("auto", "float32", "float16", "bfloat16")
"""Precisions for the parts of a network that tolerate a lower one."""


class Padding(NamedTuple):
    """Number of rows and columns to add."""

    top: int
    bottom: int
    left: int
    right: int


class NetworkFlow(FlowMethod):
    """Computes optical flow with a neural network.

    Images are padded evenly to a size that the network accepts, by repeating their border. The flow is cropped back. A
    lock lets one thread compute at a time.

    Args:
        network: is switched to eval mode and moved to the device, in place.
        device: ``auto``, ``cpu``, ``cuda``, ``cuda:1`` and so on.
        precision: ``auto`` is :attr:`gpu_precision` on a GPU and float32 elsewhere.
        batch: pairs per forward pass. The default is :attr:`gpu_batch` on a GPU and one elsewhere.

    Raises:
        GsanetError: the device or the precision does not exist, or *batch* is below one.
    """

    parallel = False
    title: ClassVar[str]
    """Display name of the network."""
    gpu_batch: ClassVar[int]
    """Default batch size on a GPU. A CPU gains nothing from batches."""
    gpu_precision: ClassVar[str]

    def __init__(
        self, network: nn.Module, *, device: str = "auto", precision: str = "auto", batch: int | None = None
    ) -> None:
        self.device = choose_device(device)
        on_gpu = self.device.type == "cuda"
        self.batch = (self.gpu_batch if on_gpu else 1) if batch is None else batch
        if self.batch < 1:
            raise GsanetError(f"the batch size for {self.title} must be at least 1, got {self.batch}")
        if precision not in PRECISIONS:
            raise GsanetError(f"unknown precision {precision!r} for flow: choose one of {', '.join(PRECISIONS)}")
        if precision == "auto":
            precision = self.gpu_precision if on_gpu else "float32"
        self.precision = precision
        self.lower: torch.dtype | None = None if precision == "float32" else getattr(torch, precision)
        self._network: Any = network.eval().to(self.device)
        self._lock = threading.Lock()

    @abstractmethod
    def border(self, height: int, width: int) -> Padding:
        """Padding for images of this size."""

    @abstractmethod
    def compute(self, first: Tensor, second: Tensor, size: tuple[int, int]) -> Tensor:
        """Two padded RGB images (B,3,H',W') in 0..255 -> flow (B,2,H',W') in pixels, of any precision.

        The images had *size* (H,W) before padding.
        """

    def at_once(self, height: int, width: int) -> int:
        """Batch size for images of this size."""
        return self.batch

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
        border = self.border(height, width)
        try:
            with self._lock, device_lock(self.device), torch.inference_mode():
                first, second = (self._input([pair[k] for pair in pairs], border) for k in (0, 1))
                flow = self.compute(first, second, (height, width))
                flow = flow[:, :, border.top : border.top + height, border.left : border.left + width]
                flows = flow.permute(0, 2, 3, 1).float().cpu().numpy()
        except RuntimeError as error:
            if not (isinstance(error, torch.cuda.OutOfMemoryError) or "allocate memory" in str(error)):
                raise
            advice = "reduce --flow-size or --batch" if len(pairs) > 1 else "reduce --flow-size"
            raise GsanetError(
                f"not enough memory on {self.device} for {self.title} on {len(pairs)} pairs of {width}x{height}: "
                f"{advice}"
            ) from None
        return [np.ascontiguousarray(array) for array in flows]

    def _input(self, images: Sequence[ImageArray], border: Padding) -> Tensor:
        """Pads and stacks images (H,W,3) -> (B,3,H',W')."""
        padded = [cv2.copyMakeBorder(image, *border, cv2.BORDER_REPLICATE) for image in images]
        return torch.from_numpy(np.stack(padded)).to(self.device).permute(0, 3, 1, 2).float().contiguous()


def even_border(height: int, width: int, *, multiple: int, smallest: int) -> Padding:
    """Even padding on both sides, to a multiple of *multiple* and at least *smallest* pixels."""
    rows, columns = (max(smallest, -(-side // multiple) * multiple) - side for side in (height, width))
    return Padding(rows // 2, rows - rows // 2, columns // 2, columns - columns // 2)


def load_weights(network: nn.Module, file: Path, expected: str) -> None:
    """Loads the weights in *file* into *network*.

    Args:
        file: as in :func:`~gsanet.weights.state_dict.read_state_dict`. The prefix ``module.`` of multi-GPU training is
            removed.
        expected: description of the right file, for error messages.

    Raises:
        GsanetError: the file is missing, has no weights, or has those of another network.
    """
    try:
        state = read_state_dict(file)
        load_tensors(network, {name.removeprefix("module."): tensor for name, tensor in state.items()}, str(file))
    except GsanetError as error:
        raise GsanetError(f"{error}: pass {expected}") from None
