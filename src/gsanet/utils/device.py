"""Selects the PyTorch device and the precision on it, and locks GPUs."""

import logging
import threading
import warnings
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from functools import cache, wraps
from typing import TYPE_CHECKING, Any, cast

from gsanet.utils.errors import GsanetError, error_reason

if TYPE_CHECKING:
    import torch

log = logging.getLogger("gsanet")

GPU_LOCK = threading.RLock()
"""WebGPU, DirectML and PyTorch's MPS may crash if two threads use them at once, also in different networks."""


def device_lock(device: object) -> AbstractContextManager[object]:
    """Context in which a thread may use a *device*. The CPU and CUDA take calls of several threads."""
    return nullcontext() if str(device).startswith(("cpu", "cuda")) else GPU_LOCK


def locks_device[Method: Callable[..., Any]](method: Method) -> Method:
    """Decorator that runs a method inside the :func:`device_lock` of ``self.device``."""

    @wraps(method)
    def locked(self: Any, *arguments: Any, **options: Any) -> Any:
        with device_lock(self.device):
            return method(self, *arguments, **options)

    return cast(Method, locked)


def choose_device(name: str) -> torch.device:
    """PyTorch device of this name. ``auto`` selects the first GPU, or the CPU if there is none.

    Devices that only ONNX Runtime has mean ``auto`` here. If this PyTorch has no kernels
    for a GPU, the result is the CPU, with a warning.

    Raises:
        GsanetError: the device is unknown or unavailable.
    """
    import torch  # imported late: not all installations have torch

    if name in ("auto", "directml", "coreml", "webgpu"):
        name = "cuda" if torch.cuda.is_available() else "cpu"
    try:
        device = torch.device(name)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # PyTorch describes GPUs without kernels in many lines
            torch.empty(1, device=device)
    except (RuntimeError, AssertionError, NotImplementedError) as error:
        reason = error_reason(error)
        raise GsanetError(f"device {name!r} cannot be used ({reason}); use auto for any available device") from None
    return device if device.type == "cpu" or _can_compute(device) else torch.device("cpu")


@cache
def _can_compute(device: torch.device) -> bool:
    """Whether a GPU can run a small operation. Each build of PyTorch has kernels for some generations of GPUs only."""
    try:
        probe(device)
    except RuntimeError as error:
        log.warning(
            "this build of PyTorch cannot use the GPU %s (%s): running on the CPU. Another build may support it, see "
            "https://pytorch.org/get-started/locally",
            device, error_reason(error),
        )  # fmt: skip
        return False
    return True


def probe(device: torch.device) -> None:
    """Adds and multiplies on *device*, and waits for the result.

    Raises:
        RuntimeError: PyTorch cannot use the device.
    """
    import torch

    ones = torch.ones(2, 2, device=device)
    (ones @ ones + ones).cpu()


def autocast(device: torch.device, dtype: torch.dtype | None) -> AbstractContextManager[object]:
    """Context that computes in *dtype* on *device*. None disables autocast, also inside another such context."""
    import torch

    if not torch.amp.is_autocast_available(device.type):  # the meta device
        return nullcontext()
    return torch.autocast(device.type, dtype, enabled=dtype is not None)
