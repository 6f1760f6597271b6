"""The installed ONNX Runtime, and its execution providers: the hardware that it can use."""

import sys
from contextlib import redirect_stdout, suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

from gsanet.model_files.protobuf import parse_model
from gsanet.runtime.onnx.gpu_rewrites import antialiased_nodes, rewrite_for_gpus
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.extras import package_hint

type Provider = str | tuple[str, dict[str, Any]]
"""Name of an execution provider, with its options if there are any."""

CPU = "CPUExecutionProvider"

ACCELERATORS = {
    "cuda": "CUDAExecutionProvider",
    "directml": "DmlExecutionProvider",
    "coreml": "CoreMLExecutionProvider",
    "webgpu": "WebGpuExecutionProvider",
}
"""Name of a device -> its execution provider."""

_OPTIONS: dict[str, dict[str, Any]] = {
    "cuda": {"use_tf32": 0},  # its rounding would change clusters and neighbors
    "coreml": {"ModelFormat": "MLProgram"},  # the older format lacks LayerNormalization
}

ONLY_ONNX = {
    "directml": "the package onnxruntime-directml",
    "coreml": "onnxruntime on macOS",
    "webgpu": "a GPU with its driver, and the package onnxruntime-ep-webgpu",
}
"""Devices that PyTorch does not have -> installation that has them."""

_REDISTRIBUTABLE = "Microsoft Visual C++ Redistributable from https://aka.ms/vs/17/release/vc_redist.x64.exe"
"""It has ``MSVCP140.dll``, which neither Windows nor the wheel of ONNX Runtime contains."""


def import_onnxruntime() -> Any:
    """Module ``onnxruntime``. Several packages install it: ``onnxruntime``, ``onnxruntime-gpu`` and others.

    Raises:
        GsanetError: it is not installed, or is damaged. Uninstalling one of two packages deletes files of the other.
    """
    try:
        import onnxruntime

        onnxruntime.InferenceSession  # noqa: B018 - a damaged module lacks it
    except (ImportError, AttributeError) as error:
        reason, advice = error_reason(error), package_hint("--force-reinstall onnxruntime")
        if "DLL load failed" in reason:  # only this part of the message is in English on every Windows
            advice = f"install the latest {_REDISTRIBUTABLE}. If the error stays, {advice}"
        raise GsanetError(f"ONNX Runtime cannot be loaded ({reason}): {advice}") from None
    return onnxruntime


@cache
def webgpu_devices() -> list[Any]:
    """Registers the WebGPU plug-in, and returns its devices. Empty without the plug-in or without a GPU."""
    onnxruntime = import_onnxruntime()
    with suppress(Exception):  # it is missing, is registered already, or does not fit this ONNX Runtime
        library = import_module("onnxruntime_ep_webgpu").get_library_path()
        onnxruntime.register_execution_provider_library("webgpu", library)
    return provider_devices("webgpu")


def provider_devices(device: str) -> list[Any]:
    """The ``OrtEpDevice`` of each adapter that a *device* can use."""
    return [own for own in import_onnxruntime().get_ep_devices() if own.ep_name == ACCELERATORS[device]]


def find_gpu() -> str | None:
    """The device that ``auto`` tries. Packages that a user has chosen come before the plug-in."""
    return next(filter(has_provider, ("cuda", "directml", "webgpu")), None)


def has_provider(device: str) -> bool:
    """Whether the installed ONNX Runtime supports *device*, such as ``cuda:1``."""
    if device.startswith("webgpu"):
        return device == "webgpu" and bool(webgpu_devices())
    return ACCELERATORS.get(device.partition(":")[0]) in import_onnxruntime().get_available_providers()


def session_providers(device: str) -> list[Provider]:
    """Execution providers of a session on *device*. The CPU runs the operators that an accelerator lacks.

    Raises:
        GsanetError: the installed ONNX Runtime does not support the device.
    """
    if device in ("auto", "cpu"):
        return [CPU]
    name, _, index = device.partition(":")
    if not has_provider(device) or (index and not index.isdecimal()):
        needed = ONLY_ONNX.get(name, "the runtime torch" + (" or onnxruntime-gpu" if name == "cuda" else ""))
        raise GsanetError(f"this ONNX Runtime only runs on the CPU: device {device!r} needs {needed}")
    options = _OPTIONS.get(name, {})
    return [(ACCELERATORS[name], {**options, "device_id": int(index)} if index else options), CPU]


def new_session(source: str | bytes, name: str, threads: int = 1, device: str = "cpu") -> Any:
    """Opens a graph in ONNX Runtime, on the CPU if the libraries or the hardware of *device* cannot be used.

    Args:
        source: path or content of the file.
        name: display name of the model, for error messages.
        threads: number of threads of one call. With one, it computes on the calling thread.
        device: as for :func:`session_providers`.

    Raises:
        GsanetError: ONNX Runtime is not installed, does not support the device, or cannot open the graph.
    """
    onnxruntime = import_onnxruntime()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = threads
    options.log_severity_level = 4  # errors are raised as exceptions
    # Threads must not spin while they wait: decoding and flow need the cores.
    options.add_session_config_entry("session.intra_op.allow_spinning", "0")
    # Memory patterns of each input size, and an arena for each session, take memory and save no time.
    options.enable_mem_pattern = options.enable_cpu_mem_arena = False
    try:
        if session_providers(device) == [CPU]:
            _create_shared_arena()
            # A run would keep each buffer for a later tensor of its size. The arena can give it to any tensor at once.
            options.enable_mem_reuse = False
            options.add_session_config_entry("session.use_env_allocators", "1")
            options.add_session_config_entry("session.use_device_allocator_for_initializers", "1")
            session = onnxruntime.InferenceSession(source, options, providers=[CPU])
        else:
            session = _new_gpu_session(source, options, device)
    except Exception as error:  # onnxruntime's exceptions have no common base class
        raise GsanetError(f"{name} cannot be opened by ONNX Runtime ({error_reason(error)})") from None
    session.disable_fallback()  # Graph decides what follows an error
    session._model_bytes = None  # a copy of the weights, which only that fallback needs
    return session


@cache
def _create_shared_arena() -> None:
    """All sessions reuse its memory. In the heap of glibc, their aligned blocks would leave gaps of 100 MB."""
    onnxruntime = import_onnxruntime()
    kind, memory = onnxruntime.OrtAllocatorType.ORT_ARENA_ALLOCATOR, onnxruntime.OrtMemType.DEFAULT
    info = onnxruntime.OrtMemoryInfo("Cpu", kind, 0, memory)
    with suppress(RuntimeError):  # another thread or library has created one
        onnxruntime.create_and_register_allocator(info, onnxruntime.OrtArenaCfg({}))


def _new_gpu_session(source: str | bytes, options: Any, device: str) -> Any:
    onnxruntime, cpu_nodes = import_onnxruntime(), []
    model = parse_model(source if isinstance(source, bytes) else Path(source).read_bytes())
    if not any(tensor.external_data for tensor in model.graph.initializer):  # only a path leads to such files
        rewrite_for_gpus(model.graph)
        source, cpu_nodes = model.SerializeToString(), antialiased_nodes(model.graph)
    with redirect_stdout(sys.stderr):  # ONNX Runtime prints its problems
        if device == "webgpu":
            options.add_provider_for_devices(webgpu_devices()[:1], {"forceCpuNodeNames": "\n".join(cpu_nodes)})
            return onnxruntime.InferenceSession(source, options, enable_fallback=False)
        if device.startswith("cuda"):
            onnxruntime.preload_dlls()  # pip installs CUDA into folders that the system does not search
        return onnxruntime.InferenceSession(source, options, providers=session_providers(device))
