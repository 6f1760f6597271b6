"""Number formats of both runtimes on a GPU. No test needs one."""

import pytest
import torch

from gsanet.runtime import load
from gsanet.runtime.load import load_runtime
from gsanet.runtime.precision import choose_precision
from gsanet.utils.errors import GsanetError


def test_float32_on_a_gpu_is_not_tf32(monkeypatch):
    convolutions, products = torch.backends.cudnn, torch.backends.cuda.matmul
    monkeypatch.setattr(convolutions, "allow_tf32", True)
    products.allow_tf32 = True  # PyTorch's default is False
    monkeypatch.setattr(torch.cuda, "is_bf16_supported", lambda **_: True)
    cuda = torch.device("cuda")
    assert choose_precision("auto", cuda) == "bfloat16" and convolutions.allow_tf32
    assert choose_precision("float32", torch.device("cpu")) == "float32" and convolutions.allow_tf32
    assert choose_precision("float32", cuda) == "float32"
    assert not convolutions.allow_tf32 and not products.allow_tf32


@pytest.mark.parametrize(
    ("device", "runtime"),
    [("cuda", "auto"), ("cuda:1", "onnx"), ("mps", "torch"), ("coreml", "auto"), ("auto", "auto")],
)
def test_int8_is_refused_where_it_gains_nothing(monkeypatch, device, runtime):
    monkeypatch.setattr(load, "has_gpu", lambda: True)
    with pytest.raises(GsanetError, match="int8 only speeds up CPUs: use precision auto"):
        load_runtime("lite", runtime, device, "int8")
