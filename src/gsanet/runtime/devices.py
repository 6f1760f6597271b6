"""Chooses the devices of all networks. PyTorch is imported only if it has the GPU."""

import re
import shutil
from importlib import util
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import NamedTuple

from gsanet.runtime.onnx.providers import ONLY_ONNX, find_gpu, has_provider, session_providers
from gsanet.utils.device import choose_device


class Devices(NamedTuple):
    """Where the networks of a run compute."""

    torch: str = "cpu"
    """Of GSA-Net and the tracker if they run in PyTorch, and of SAM 2."""
    onnx: str = "cpu"
    """Of all ONNX graphs. With ``auto``, each follows its verdict (:mod:`gsanet.runtime.onnx.verdicts`)."""


CPU = Devices()


def choose_devices(name: str = "auto", *, may_use_torch: bool = True) -> Devices:
    """The devices for the option ``device``: ``auto``, ``cpu``, ``cuda:1``, ``webgpu``, ``mps`` and so on.

    If only PyTorch has this GPU, the graphs reach it through WebGPU, where their verdicts allow that.

    Raises:
        GsanetError: the device is unknown or unavailable.
    """
    if name == "cpu":
        return CPU
    checked = "auto" if find_gpu() else "cpu"
    if name == "auto" and not (may_use_torch and has_gpu()):
        return Devices(onnx=checked)
    if may_use_torch and has_torch() and name not in ONLY_ONNX and not has_provider(name):
        gpu = str(choose_device(name))
        return Devices(gpu, gpu if has_provider(gpu) else checked)
    session_providers(name)
    return Devices(name if name.startswith("cuda") else "cpu", name)


def has_torch() -> bool:
    """Whether the extra ``gsanet[torch]`` is installed. Other programs, such as ComfyUI, bring only a part of it."""
    return all(map(_find_module, ("torch", "torchvision", "timm")))


def _find_module(name: str) -> ModuleSpec | None:
    """Finds a module without importing it, because that takes seconds."""
    try:
        return util.find_spec(name)
    except ImportError, ValueError:  # raised by import hooks and by partly loaded modules
        return None


def has_gpu() -> bool:
    """Whether the device ``auto`` is a GPU. Does not import PyTorch."""
    return has_torch() and torch_has_gpu()


def torch_has_gpu() -> bool:
    """Whether there is a driver for GPUs of NVIDIA or AMD, and a PyTorch for them."""
    spec = _find_module("torch")
    if spec is None or spec.origin is None:
        return False
    package = Path(spec.origin).parent
    if Path("/proc/driver/nvidia/version").exists() or shutil.which("nvidia-smi") is not None:
        version = package / "version.py"  # frozen programs lack it
        # PyPI's PyTorch for Windows has no CUDA, and says `cuda = None` there.
        return not version.is_file() or re.search(r"^cuda\b.*= *['\"]", version.read_text("utf-8"), re.M) is not None
    return Path("/dev/kfd").exists() and (package / "lib" / "libtorch_hip.so").exists()
