"""int8 is used only on processors that compute it exactly."""

import platform
import sysconfig

import pytest

from gsanet import Segmenter
from gsanet.runtime import load


@pytest.fixture(autouse=True)
def no_cache():
    load.has_int8_dot_product.cache_clear()
    yield
    load.has_int8_dot_product.cache_clear()


@pytest.mark.parametrize(
    ("machine", "flags", "expected"),
    [
        ("x86_64", "avx2 avx512f avx512_vnni", True),
        ("AMD64", "avx2 avx_vnni", True),
        ("x86_64", "avx2 avx512f avx512bw", False),
        ("aarch64", "asimddp", True),
    ],
)
def test_flags_of_the_processor(monkeypatch, tmp_path, machine, flags, expected):
    (tmp_path / "cpuinfo").write_text(f"model name : Some CPU\nflags : {flags}\n")
    monkeypatch.setattr(platform, "machine", lambda: machine)
    monkeypatch.setattr("sysconfig.get_platform", lambda: f"linux-{machine}")
    monkeypatch.setattr(load, "CPU_INFO", tmp_path / "cpuinfo")
    assert load.has_int8_dot_product() == expected


@pytest.mark.parametrize(("python", "expected"), [("win-amd64", False), ("win-arm64", True)])
def test_windows_on_arm_emulates_x86_without_vnni(monkeypatch, tmp_path, python, expected):
    (tmp_path / "cpuinfo").write_text("flags : avx2\n")
    monkeypatch.setattr(platform, "machine", lambda: "ARM64")
    monkeypatch.setattr(sysconfig, "get_platform", lambda: python)
    monkeypatch.setattr(load, "CPU_INFO", tmp_path / "cpuinfo")
    assert load.has_int8_dot_product() == expected


@pytest.mark.process
@pytest.mark.parametrize(("vnni", "precision"), [(True, "int8"), (False, "float32")])
@pytest.mark.fake_networks
def test_int8_without_vnni_is_float32(monkeypatch, caplog, vnni, precision):
    monkeypatch.setattr("gsanet.runtime.load.has_int8_dot_product", lambda: vnni)
    assert Segmenter.from_pretrained(runtime="onnx", precision="int8").runtime.precision == precision
    assert ("no VNNI" in caplog.text) != vnni
