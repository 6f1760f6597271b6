"""The choice of the PyTorch device, with replaced GPUs."""

import sys

import onnxruntime
import pytest
import torch

from gsanet import GsanetError
from gsanet.runtime import devices, load
from gsanet.runtime.devices import CPU, choose_devices
from gsanet.runtime.precision import choose_precision
from gsanet.utils import device
from gsanet.utils.device import choose_device
from gsanet.utils.extras import install_hint


@pytest.fixture
def gpu(monkeypatch):
    """A GPU that exists. Tensors on it are empty, and of PyTorch's device without memory."""
    empty = torch.empty
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch, "empty", lambda *size, device: empty(*size, device="meta"))
    device._can_compute.cache_clear()
    yield
    device._can_compute.cache_clear()


@pytest.mark.parametrize("name", ["auto", "cuda", "cuda:1", "mps"])
def test_a_gpu_that_computes_is_used(gpu, monkeypatch, name):
    probed = []
    monkeypatch.setattr(device, "probe", probed.append)
    assert str(choose_device(name)) == name.replace("auto", "cuda")
    assert probed == [choose_device(name)]


@pytest.mark.parametrize("name", ["auto", "cuda"])
def test_a_gpu_without_kernels_gives_one_line_and_the_cpu(gpu, monkeypatch, caplog, name):
    def probe(device):
        raise RuntimeError("CUDA error: no kernel image is available for execution on the device\nCompile with ...")

    monkeypatch.setattr(device, "probe", probe)
    assert [choose_device(name).type for _ in range(2)] == ["cpu", "cpu"]
    (message,) = caplog.messages
    assert "no kernel image" in message and "running on the CPU" in message and "\n" not in message


def test_the_probe_computes():
    device.probe(torch.device("cpu"))
    with pytest.raises(RuntimeError):
        device.probe(torch.device("meta"))  # has no values


@pytest.mark.parametrize(
    ("name", "torch_runs", "providers", "expected"),
    [
        ("auto", True, [], ("cuda", "cpu")),
        ("auto", True, ["CUDAExecutionProvider"], ("cuda", "cuda")),
        ("auto", False, ["CUDAExecutionProvider"], ("cpu", "auto")),
        ("auto", False, [], ("cpu", "cpu")),
        ("cuda:1", True, [], ("cuda:1", "cpu")),
        ("cuda:1", True, ["DmlExecutionProvider"], ("cuda:1", "auto")),
        ("cuda:1", False, ["CUDAExecutionProvider"], ("cuda:1", "cuda:1")),
        ("mps", True, [], ("mps", "cpu")),
        ("coreml", True, ["CoreMLExecutionProvider"], ("cpu", "coreml")),
        ("cpu", True, ["CUDAExecutionProvider"], ("cpu", "cpu")),
    ],
)
def test_the_devices_of_pytorch_and_of_onnx_runtime(gpu, monkeypatch, name, torch_runs, providers, expected):
    monkeypatch.setattr(device, "probe", lambda device: None)
    monkeypatch.setattr(devices, "has_gpu", lambda: torch_runs)
    monkeypatch.setattr(devices, "has_torch", lambda: torch_runs)
    monkeypatch.setattr(onnxruntime, "get_available_providers", lambda: providers)
    assert choose_devices(name) == expected


@pytest.mark.process
@pytest.mark.parametrize("missing", ["timm", "torchvision"])
def test_pytorch_alone_runs_onnx_runtime_and_names_the_remedy(monkeypatch, caplog, missing):
    monkeypatch.setitem(sys.modules, missing, None)
    for module in (load, devices):
        monkeypatch.setattr(module, "torch_has_gpu", lambda: True)
    runtime = load.load_runtime()
    assert (runtime.name, runtime.device, choose_devices()) == ("onnx", "cpu", CPU)
    assert caplog.messages == [f"running on the CPU: for the GPU, {install_hint('torch')}"]
    with pytest.raises(GsanetError, match=r'pip install "torch>='):
        load.load_runtime(runtime="torch")


def test_devices_without_autocast_compute_in_float32():
    """The meta device lacks it."""
    meta = torch.device("meta")
    with device.autocast(meta, None):
        assert (torch.ones(2, 2, device=meta) @ torch.ones(2, 2, device=meta)).dtype == torch.float32
    with pytest.raises(GsanetError, match="has no bfloat16 on meta"):
        choose_precision("bfloat16", meta)
