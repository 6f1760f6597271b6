"""Packages and devices of ONNX Runtime, with a faked list of what it supports: it then falls back to the CPU."""

import os
import subprocess
import sys
from functools import cache
from importlib import metadata
from types import ModuleType

import numpy as np
import onnxruntime
import pytest

from gsanet import Segmenter
from gsanet.runtime.interface import NetworkInput
from gsanet.runtime.load import load_runtime, runtime_version
from gsanet.runtime.onnx.providers import import_onnxruntime, session_providers
from gsanet.segment.networks import load
from gsanet.utils.errors import GsanetError


@pytest.fixture
def accelerated(monkeypatch):
    names = ["CUDAExecutionProvider", "CoreMLExecutionProvider", "CPUExecutionProvider"]
    monkeypatch.setattr(onnxruntime, "get_available_providers", lambda: names)


def test_provider_of_each_device(accelerated):
    assert session_providers("auto") == session_providers("cpu") == ["CPUExecutionProvider"]
    assert session_providers("cuda:1")[0] == ("CUDAExecutionProvider", {"use_tf32": 0, "device_id": 1})
    assert session_providers("coreml") == [
        ("CoreMLExecutionProvider", {"ModelFormat": "MLProgram"}),
        "CPUExecutionProvider",
    ]


@pytest.mark.parametrize(
    ("device", "needed"),
    [
        ("directml", "onnxruntime-directml"),
        ("cuda:x", "the runtime torch or onnxruntime-gpu"),
        ("mps", "runtime torch"),
    ],
)
def test_missing_device_names_the_package(accelerated, device, needed):
    with pytest.raises(GsanetError, match=f"device '{device}' needs .*{needed}"):
        session_providers(device)


class CoreMLSession(onnxruntime.InferenceSession):
    """Refuses empty inputs, as CoreML does, and computes on the CPU."""

    def __init__(self, source, options, providers):
        self.is_coreml = len(providers) > 1
        super().__init__(source, options, providers=providers[-1:])

    def get_providers(self):
        return ["CoreMLExecutionProvider", "CPUExecutionProvider"]

    def run(self, names, inputs, options=None):
        if self.is_coreml and any(value.size == 0 for value in inputs.values()):
            raise RuntimeError("the runtime shape has zero elements: this is not supported by the CoreML EP")
        return super().run(names, inputs, options)


@pytest.mark.process
@pytest.mark.filterwarnings("ignore:Specified provider")
def test_coreml_gets_no_empty_inputs(accelerated, tiny_frames, monkeypatch):
    monkeypatch.setattr(load, "multiply_in_int8", lambda content: content)
    monkeypatch.setattr(load, "load_tracker", cache(load.load_tracker.__wrapped__))
    expected = Segmenter.from_pretrained("lite", device="cpu", size=96).segment(tiny_frames[:2])
    monkeypatch.setattr(onnxruntime, "InferenceSession", CoreMLSession)
    segmenter = Segmenter.from_pretrained("lite", device="coreml", size=96)
    assert (segmenter.runtime.name, segmenter.runtime.device, segmenter.runtime.workers) == ("onnx", "coreml", 1)
    assert np.array_equal(segmenter.segment(tiny_frames[:2]), expected)
    frame = np.zeros((64, 96, 3), np.uint8)
    assert segmenter.runtime([NetworkInput(frame, frame)], [])[0].probability.shape == (64, 96)


@pytest.mark.process
@pytest.mark.filterwarnings("ignore:Specified provider")
def test_device_is_the_cpu_if_cuda_cannot_be_loaded(accelerated, monkeypatch, caplog, capsys):
    monkeypatch.setattr(onnxruntime, "preload_dlls", lambda: print("Failed to load libcublasLt.so.13"), raising=False)
    runtime = load_runtime("lite", "onnx", "cuda")
    assert runtime.device == "cpu"
    assert "cuda" in caplog.text and "CPU" in caplog.text
    out, err = capsys.readouterr()
    assert "libcublasLt" in err and not out


def test_version_of_another_package_with_the_same_module(monkeypatch):
    """``onnxruntime-gpu`` and ``onnxruntime-directml`` install the module, and no package of its name."""

    def version(package):
        raise metadata.PackageNotFoundError(package)

    monkeypatch.setattr(metadata, "version", version)
    assert runtime_version("onnx") == {"onnxruntime": onnxruntime.__version__}


@pytest.mark.parametrize("module", [None, ModuleType("onnxruntime")], ids=["missing", "half deleted"])
def test_damaged_package_gives_one_line(module, monkeypatch):
    monkeypatch.setitem(sys.modules, "onnxruntime", module)
    with pytest.raises(GsanetError, match="pip install --force-reinstall onnxruntime"):
        import_onnxruntime()


@pytest.mark.process
def test_onnx_runtime_writes_no_telemetry(tmp_path):
    environment = {name: value for name, value in os.environ.items() if name not in ("ORT_DISABLE_TELEMETRY", "CI")}
    folders = dict.fromkeys(("HOME", "TMPDIR", "XDG_CACHE_HOME"), str(tmp_path))
    subprocess.run([sys.executable, "-c", "import gsanet, onnxruntime"], env=environment | folders, check=True)
    assert not [file for file in tmp_path.rglob("*") if file.is_file()]


def test_a_missing_dll_names_the_redistributable(tmp_path, monkeypatch):
    message = "DLL load failed while importing onnxruntime_pybind11_state: Das angegebene Modul wurde nicht gefunden."
    (tmp_path / "onnxruntime.py").write_text(f"raise ImportError({message!r})")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.delitem(sys.modules, "onnxruntime")
    with pytest.raises(GsanetError, match=r"Visual C\+\+ Redistributable from https"):
        import_onnxruntime()
