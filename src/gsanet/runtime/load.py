"""Loads a model into the runtime that fits the device, the precision and the installed packages.

:func:`load_runtime` gets a name or path and returns a :class:`~gsanet.runtime.interface.Runtime`:

- Exported models (``.onnx``) run in ONNX Runtime.
- Weights with the structure of the packaged models run in both runtimes. The package has the ONNX graph of this
  structure without weights, so they need no PyTorch.
- All other weights run in PyTorch. For ONNX Runtime, PyTorch exports them once into the cache folder.
"""

import logging
import os
import platform
import sysconfig
from contextlib import suppress
from functools import cache
from importlib import import_module, metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_args

from gsanet.migrations.fixed_size_export import open_fixed_size_export, step_file
from gsanet.model_files.file_hash import hash_weights
from gsanet.model_files.fine_tuning import file_chooses_object
from gsanet.model_files.header import read_config
from gsanet.model_files.models import DEFAULT_MODEL, find_model
from gsanet.model_files.packaged import find_weights
from gsanet.model_files.protobuf import read_metadata
from gsanet.runtime.allocator import give_back_freed_memory, share_freed_memory
from gsanet.runtime.devices import Devices, choose_devices, has_gpu, has_torch, torch_has_gpu
from gsanet.runtime.interface import Runtime, RuntimeName
from gsanet.runtime.onnx.metadata import KEY, OnnxMetadata, packaged_graph
from gsanet.runtime.onnx.providers import (
    ONLY_ONNX,
    find_gpu,
    has_provider,
    import_onnxruntime,
    new_session,
)
from gsanet.runtime.onnx.session import OnnxSession, OpenGraphSession
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint
from gsanet.utils.paths import cache_folder
from gsanet.utils.text_files import parse_json
from gsanet.utils.version import __version__

if TYPE_CHECKING:
    from gsanet.model.network import GSANet

RUNTIMES: tuple[RuntimeName, ...] = get_args(RuntimeName)

INSTALL_TORCH = install_hint("torch")

_INT8_DEVICES = ("auto", "cpu", "directml")
"""Devices that can convolve in 8 bits. ONNX Runtime would move the data of each such layer from others to the CPU."""

log = logging.getLogger("gsanet")


def runtime_version(name: RuntimeName) -> dict[str, str]:
    """Module name and version of the library that a runtime uses."""
    if name == "torch":
        return {"torch": metadata.version("torch")}
    return {"onnxruntime": import_onnxruntime().__version__}


def _checked(runtime: str) -> RuntimeName:
    if runtime not in RUNTIMES:
        raise GsanetError(f"unknown runtime {runtime!r}: choose one of {', '.join(RUNTIMES)}")
    return runtime


def make_runtime(
    model: GSANet | Runtime, device: str = "auto", precision: str = "auto", runtime: RuntimeName = "auto"
) -> Runtime:
    """Creates the runtime of a PyTorch model. A runtime is returned unchanged.

    Args:
        runtime: ``onnx`` exports the model once into the cache folder. ``auto`` is PyTorch.

    Raises:
        GsanetError: the device does not support this precision, or *model* is only the name of a model.
    """
    _checked(runtime)
    if isinstance(model, str | os.PathLike):
        raise GsanetError(f"a name is no network: Segmenter.from_pretrained({os.fspath(model)!r}) loads its weights")
    if isinstance(model, Runtime):
        return model
    if runtime == "onnx":
        return exported_session(model, "the model", _onnx_devices(device, precision))
    # Imported here, because PyTorch is optional.
    from gsanet.runtime.torch_runtime import TorchRuntime

    return TorchRuntime(model, choose_devices(device), precision)


def load_runtime(
    name_or_path: str | os.PathLike[str] = DEFAULT_MODEL,
    runtime: RuntimeName = "auto",
    device: str = "auto",
    precision: str = "auto",
) -> Runtime:
    """Loads trained weights into a runtime.

    Args:
        name_or_path: name of a packaged model, folder of a model, file of weights, repository on the hub
            (``owner/name``), or an exported ``.onnx`` file or its folder.
        runtime: ``torch``, ``onnx`` or ``auto``. ``auto`` is PyTorch with ``gsanet[torch]`` and a GPU. It is
            also PyTorch if ONNX Runtime does not support the device, the precision or the structure of the model.
            Otherwise it is ONNX Runtime, which starts in a tenth of the time and is about as fast on a CPU
            (docs/gpus.md).

    Raises:
        GsanetError: the weights do not exist, or this runtime cannot run them here.
    """
    _checked(runtime)
    on_gpu = device not in _INT8_DEVICES or (device == "auto" and runtime != "onnx" and has_gpu())
    if precision == "int8" and on_gpu:
        raise GsanetError("int8 only speeds up CPUs: use precision auto on a GPU, or the device cpu")
    share_freed_memory()  # existing threads keep their arena
    exported = _exported_file(name_or_path)
    if exported is not None:
        if runtime == "torch":
            raise GsanetError(f"{name_or_path} is an exported model, which PyTorch cannot run: use the runtime onnx")
        return _open_exported(exported, precision, _onnx_devices(device, precision))
    with find_weights(name_or_path) as file:
        # With a packaged graph, PyTorch need not export the weights.
        has_graph = runtime != "torch" and file.suffix == ".safetensors" and bool(packaged_graph(read_config(file)))
        if runtime == "onnx" or (runtime == "auto" and _onnx_suffices(device, precision, has_graph)):
            devices = _onnx_devices(device, precision)
            if runtime == device == "auto" and not has_torch() and torch_has_gpu() and not find_gpu():
                log.warning("running on the CPU: for the GPU, %s", INSTALL_TORCH)
            loaded: Runtime = _open_onnx(file, devices, precision, has_graph)
        else:
            loaded = _open_torch(file, device, precision)
        loaded.weights, loaded.chooses_object = hash_weights(file), file_chooses_object(file)
    if model := find_model(name_or_path):
        loaded.networks_of, loaded.chooses_object = model, model.chooses_object
    return loaded


def has_free_weights(name_or_path: str | os.PathLike[str]) -> bool:
    """Whether these weights are those for commercial use, or come from them. No network is opened."""
    with suppress(GsanetError, OSError, KeyError, ValueError):  # :func:`load_runtime` reports the cause
        if model := find_model(name_or_path):
            return model.commercial_use
        if exported := _exported_file(name_or_path):
            return OnnxMetadata.from_json(read_metadata(exported.read_bytes())[KEY]).config.free_weights
        with find_weights(name_or_path) as file:
            return read_config(file).free_weights
    return False


def _onnx_devices(device: str, precision: str) -> Devices:
    """The devices of a run in ONNX Runtime. Raises a GsanetError if it lacks the device or the precision."""
    devices = choose_devices(device, may_use_torch=False)
    if precision not in ("auto", "float32", "int8"):
        raise GsanetError(f"ONNX Runtime computes in float32 or int8: precision {precision!r} needs the runtime torch")
    return devices


def _exported_file(name_or_path: str | os.PathLike[str]) -> Path | None:
    """ONNX file of an exported model. None if *name_or_path* is something else."""
    path = Path(name_or_path)
    if path.suffix == ".onnx":
        return step_file(path) or path
    if not path.is_dir() or find_model(name_or_path):
        return None
    files = [step] if (step := step_file(path)) else sorted(path.glob("*.onnx"))
    if len(files) > 1:
        raise GsanetError(f"{path} holds {len(files)} exported models: pass one of the files, such as {files[0]}")
    return files[0] if files else None


def _open_exported(file: Path, precision: str, devices: Devices) -> Runtime:
    if graph := open_fixed_size_export(file, precision, devices.onnx, _open_session, _exported_metadata):
        exported: Runtime = OpenGraphSession(graph, graph.config)
        exported.weights = graph.weights
    else:
        exported = OnnxSession.open(file, precision, devices=devices)
        exported.weights = hash_weights(file)
    return exported


def _open_session(file: Path) -> Any:
    return new_session(str(file), str(file))


def _exported_metadata(file: Path) -> dict[str, Any]:
    """The entry of gsanet in an ONNX file. Empty if it has none; opening the file then reports the cause."""
    try:
        return parse_json(read_metadata(file.read_bytes()).get(KEY, "{}"), str(file), dict[str, Any])
    except OSError, ValueError:
        return {}


def _onnx_suffices(device: str, precision: str, has_graph: bool) -> bool:
    """Whether ``auto`` is ONNX Runtime."""
    if precision == "bfloat16":
        return False
    if device in ONLY_ONNX:
        return True
    if not has_torch():
        return device in ("auto", "cpu") or has_provider(device)
    return has_graph and (device == "cpu" or (device == "auto" and not has_gpu()))


def _open_onnx(file: Path, devices: Devices, precision: str, has_graph: bool) -> OnnxSession:
    if not has_graph and precision != "int8":
        if not has_torch():
            raise GsanetError(
                f"{file} has another structure than the packaged models and needs PyTorch: {INSTALL_TORCH}"
            )
        from gsanet.model_files.checkpoint import load_model

        return exported_session(load_model(file), file.name, devices)
    if has_graph and precision == "int8" and not has_int8_dot_product():
        log.warning("this processor has no VNNI, so int8 masks would be inexact: using float32")
        precision = "float32"
    return OnnxSession.open(file, precision, devices=devices)


def exported_session(model: GSANet, name: str, devices: Devices) -> OnnxSession:
    """Session of a PyTorch model, which is exported into the cache folder once.

    Args:
        name: display name of the model.
    """
    from gsanet.model_files.state_dict import fingerprint
    from gsanet.runtime.onnx.export import export_onnx

    file = cache_folder() / "onnx" / f"{fingerprint(model)}-gsanet{__version__}.onnx"
    if not file.is_file():
        log.warning("exporting %s to ONNX into %s; this happens only once", name, file.parent)
        export_onnx(model, file)
    return OnnxSession.open(file, devices=devices)


def _open_torch(file: Path, device: str, precision: str) -> Runtime:
    if not has_torch():
        raise GsanetError(f"this device, bfloat16 and the runtime torch need PyTorch: {INSTALL_TORCH}")
    from gsanet.model_files.checkpoint import load_model

    model = load_model(file)
    loaded = make_runtime(model, device, precision)
    # The runtime holds a fused copy. The original model is larger and no longer needed.
    del model
    give_back_freed_memory()
    return loaded


CPU_INFO = Path("/proc/cpuinfo")


@cache
def has_int8_dot_product() -> bool:
    """Whether the processor sums int8 products without overflow.

    ARM processors do. x86 processors need VNNI. Without it, ONNX Runtime adds pairs of products in 16 bits, which
    saturate. Masks then overlap float32 masks with an IoU of 0.95 on average, and 0.57 in the worst case.
    """
    # Windows on ARM names the processor, also where it emulates an x86 Python.
    if platform.machine().lower() not in ("x86_64", "amd64") and sysconfig.get_platform() != "win-amd64":
        return True
    if CPU_INFO.is_file():
        flags = CPU_INFO.read_text(encoding="utf-8", errors="replace").split()
        return not {"avx512_vnni", "avx_vnni"}.isdisjoint(flags)
    try:
        features = import_module("numpy._core._multiarray_umath").__cpu_features__  # private: a missing table means no
    except ImportError, AttributeError:
        return False
    return bool(features.get("AVX512VNNI", False))
