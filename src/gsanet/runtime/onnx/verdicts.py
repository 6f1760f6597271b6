"""Stores which packaged graphs are right and faster on the GPU of this machine. The device ``auto`` follows this.

:mod:`gsanet.segment.gpu_check` measures it.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from importlib.metadata import distributions
from pathlib import Path

from gsanet.model_files.header import read_config
from gsanet.model_files.models import Model, packaged_models
from gsanet.runtime.onnx.providers import find_gpu, import_onnxruntime, provider_devices
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder, write_text
from gsanet.utils.paths import cache_folder
from gsanet.utils.text_files import read_json
from gsanet.utils.version import __version__

GSANET, GSANET_AFTER_DINOV2 = "GSA-Net", "GSA-Net after DINOv2"


def _graph_files(model: Model) -> dict[Path, str]:
    tracker, propagation = model.tracker, model.propagation
    files = {
        "tracker encoder": tracker.encoder,
        "tracker decoder": tracker.decoder,
        "detector": tracker.detector,
        "propagation encoder": propagation.encoder if propagation else None,
        "propagation decoder": propagation.decoder if propagation else None,
        "matting": model.matting,
    }
    return {file: name for name, file in files.items() if file}


GRAPH_FILES = {file: name for model in packaged_models().values() for file, name in _graph_files(model).items()}
"""The name of each file. Those of all models differ only in their weights, so they share their verdicts."""

GRAPHS = (GSANET, GSANET_AFTER_DINOV2, *dict.fromkeys(GRAPH_FILES.values()))
"""Names of all graphs with a verdict."""


def graphs_of(model: Model) -> tuple[str, ...]:
    """Names of the graphs of a packaged *model*."""
    gsanet = GSANET_AFTER_DINOV2 if read_config(model.gsanet).frozen_encoders else GSANET
    return gsanet, *_graph_files(model).values()


@dataclass(frozen=True)
class Verdict:
    """Of one graph."""

    use_gpu: bool
    reason: str


def verdicts_file(gpu: str) -> Path:
    """The file for a device. Other adapters and other versions have other files."""
    adapters = sorted((own.device.vendor_id, own.device.device_id) for own in provider_devices(gpu))
    # A device's ep_metadata has this version, too. On Windows, it cannot be read if the plug-in's path is not ASCII.
    plugin = [package.version for package in distributions(name="onnxruntime-ep-webgpu")]
    key = repr((adapters, plugin, import_onnxruntime().__version__, __version__))
    return cache_folder() / "gpu" / f"{gpu}-{hashlib.sha256(key.encode()).hexdigest()[:16]}.json"


def read_verdicts(gpu: str) -> dict[str, Verdict]:
    """By name of the graph. A missing or damaged file has none."""
    try:
        return read_json(verdicts_file(gpu), dict[str, Verdict])
    except GsanetError:
        return {}


def write_verdicts(gpu: str, verdicts: Mapping[str, Verdict]) -> None:
    """Replaces the verdicts of a device."""
    make_folder((file := verdicts_file(gpu)).parent)
    write_text(file, json.dumps({name: asdict(verdict) for name, verdict in verdicts.items()}, indent=1) + "\n")


def auto_device(graph: str) -> tuple[str, str]:
    """The device that ``auto`` gives the *graph* with this name, and the reason."""
    if (gpu := find_gpu()) is None:
        return "cpu", "ONNX Runtime finds no GPU"
    if graph not in GRAPHS:
        return "cpu", f"only packaged graphs are checked: try --device {gpu}"
    verdict = read_verdicts(gpu).get(graph, Verdict(False, "not checked yet"))
    return gpu if verdict.use_gpu else "cpu", f"{gpu}: {verdict.reason}"
