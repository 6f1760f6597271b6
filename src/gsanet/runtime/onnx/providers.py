"""The installed ONNX Runtime, and its execution providers: the hardware that it can use."""

from typing import Any, TypeAlias

from gsanet.utils.errors import GsanetError, error_reason

Provider: TypeAlias = "str | tuple[str, dict[str, Any]]"
"""Name of an execution provider, with its options if there are any."""

CPU = "CPUExecutionProvider"

ACCELERATORS = {
    "cuda": "CUDAExecutionProvider",
    "directml": "DmlExecutionProvider",
    "coreml": "CoreMLExecutionProvider",
}
"""Name of a device -> its execution provider."""

ONLY_ONNX = {"directml": "the package onnxruntime-directml", "coreml": "onnxruntime on macOS"}
"""Devices that PyTorch does not have -> installation that has them."""


def import_onnxruntime() -> Any:
    """Module ``onnxruntime``. Several packages install it: ``onnxruntime``, ``onnxruntime-gpu`` and others.

    Raises:
        GsanetError: it is not installed, or is damaged. Uninstalling one of two packages deletes files of the other.
    """
    try:
        import onnxruntime

        onnxruntime.InferenceSession  # noqa: B018 - a damaged module lacks it
    except (ImportError, AttributeError) as error:
        reason = error_reason(error)
        raise GsanetError(
            f"ONNX Runtime cannot be loaded ({reason}): run `pip install --force-reinstall onnxruntime`"
        ) from None
    return onnxruntime


def has_provider(device: str) -> bool:
    """Whether the installed ONNX Runtime supports *device*, such as ``cuda:1``."""
    return ACCELERATORS.get(device.partition(":")[0]) in import_onnxruntime().get_available_providers()


def session_providers(device: str) -> list[Provider]:
    """Execution providers of a session on *device*. The CPU runs the operators that an accelerator lacks.

    CUDA computes without TF32, whose rounding would change clusters and neighbors.

    Raises:
        GsanetError: the installed ONNX Runtime does not support the device.
    """
    if device in ("auto", "cpu"):
        return [CPU]
    name, _, index = device.partition(":")
    if not has_provider(device) or (index and not index.isdecimal()):
        needed = ONLY_ONNX.get(name, "the runtime torch" + (" or onnxruntime-gpu" if name == "cuda" else ""))
        raise GsanetError(f"this ONNX Runtime only runs on the CPU: device {device!r} needs {needed}")
    options = {"use_tf32": 0} if name == "cuda" else {}
    return [(ACCELERATORS[name], {**options, "device_id": int(index)} if index else options), CPU]


def device_of(session: Any) -> str:
    """Device that a session runs on, such as ``cpu`` or ``cuda``. It may be one of PyTorch (``TorchSession``)."""
    provider: str = session.get_providers()[0]
    return next((device for device, name in {**ACCELERATORS, "cpu": CPU}.items() if name == provider), provider)
