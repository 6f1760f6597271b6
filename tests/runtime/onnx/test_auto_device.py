"""The device ``auto`` uses a GPU only for graphs that were right and faster there."""

import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import cache, partial
from unittest.mock import Mock

import numpy as np
import onnxruntime
import psutil
import pytest
from fake_gpu import GPU, FakeSession, judge_graphs, matting_inputs

from gsanet import GsanetError, Segmenter
from gsanet.model_files.models import packaged_model
from gsanet.runtime.onnx import graph, providers
from gsanet.runtime.onnx.graph import DeviceArray, Graph
from gsanet.runtime.onnx.verdicts import Verdict, auto_device, graphs_of, verdicts_file, write_verdicts
from gsanet.segment import gpu_check
from gsanet.utils.device import GPU_LOCK
from waiting import wait_until

pytestmark = pytest.mark.process

INPUTS = matting_inputs(64, 64)


@pytest.fixture(autouse=True)
def gpu(monkeypatch, tmp_path):
    monkeypatch.setenv("GSANET_CACHE", str(tmp_path))
    monkeypatch.setattr(onnxruntime, "get_available_providers", lambda: [providers.ACCELERATORS[GPU]])
    monkeypatch.setattr(Graph, "_has_gpu_failed", False)


@pytest.fixture
def trusted(monkeypatch):
    monkeypatch.setattr(graph, "new_session", FakeSession)
    write_verdicts(GPU, dict.fromkeys(graphs_of(packaged_model("lite")), Verdict(True, "fast")))


@pytest.mark.parametrize(
    ("fault", "device", "reason"),
    [
        (None, GPU, "2 times the speed"),
        ("slow", "cpu", "0.5 times the speed"),
        ("wrong", "cpu", "results differ"),
        ("nan", "cpu", "results differ"),
        ("error", "cpu", "the device was removed"),
        ("crash", "cpu", "exit code 1"),
        ("hang", "cpu", "no message for 4 seconds"),
    ],
)
def test_the_check_decides_once(fault, device, reason):
    assert auto_device("matting") == ("cpu", f"{GPU}: not checked yet")
    gpu_check.check_gpu(GPU, partial(judge_graphs, fault), time_limit=4 if fault == "hang" else 120)
    gpu_check.check_gpu(GPU, child=None)
    assert auto_device("matting")[0] == device and reason in auto_device("matting")[1]


def test_other_graphs_other_versions_and_damaged_files_have_no_verdict(trusted, monkeypatch):
    assert (auto_device("matting")[0], auto_device("mine.onnx")[0]) == (GPU, "cpu")
    monkeypatch.setattr(onnxruntime, "__version__", "99.0")
    assert auto_device("matting")[0] == "cpu"
    verdicts_file(GPU).write_text('{"matting": ')
    assert auto_device("matting")[0] == "cpu"


def test_after_an_error_all_graphs_continue_on_the_cpu_with_one_warning(trusted, monkeypatch, caplog):
    first, second, forced = (
        Graph.open(packaged_model("lite").matting, device=device) for device in ("auto", "auto", GPU)
    )
    expected = first.run(None, INPUTS)[0]
    lost = DeviceArray(first, INPUTS, 0, Mock(shape=lambda: expected.shape, numpy=lambda: 1 / 0))
    assert first.device == second.device == GPU
    monkeypatch.setattr(FakeSession, "fault", "error")
    assert all(np.array_equal(own.run(None, INPUTS)[0], expected) and own.device == "cpu" for own in (first, second))
    assert np.array_equal(lost, expected[0])
    assert caplog.messages == [f"matting failed on the device {GPU} (the device was removed): continuing on the CPU"]
    with pytest.raises(GsanetError, match="the device was removed"):
        forced.run(None, INPUTS)


@pytest.mark.parametrize("device", [GPU, "cpu"])
def test_a_call_locks_a_gpu_against_other_threads(trusted, monkeypatch, device):
    def is_locked():
        return not GPU_LOCK.acquire(blocking=False) or bool(GPU_LOCK.release())

    with ThreadPoolExecutor(1) as other:
        monkeypatch.setattr(FakeSession, "run", lambda *_: [other.submit(is_locked).result()])
        assert Graph.open(packaged_model("lite").matting, device=device).run(None, INPUTS) == [device == GPU]


@pytest.mark.parametrize(("device", "checks"), [("auto", 1), ("cpu", 0)])
def test_the_check_starts_after_the_first_clip(tiny_frames, monkeypatch, device, checks):
    monkeypatch.setattr("gsanet.segment.gpu_check.start_check", cache(gpu_check.start_check.__wrapped__))
    monkeypatch.setattr(gpu_check, "subprocess", process := Mock())
    segmenter = Segmenter.from_pretrained(quality="plain", size=64, device=device)
    assert [process.Popen.called for _ in segmenter.stream(tiny_frames[:2])] == [False] * 2
    segmenter.segment(tiny_frames[:2])
    assert (segmenter.runtime.device, process.Popen.call_count) == ("cpu", checks)


PROGRAM = """
import os, subprocess
from gsanet.segment import gpu_check

def start(command, **options):
    endless = "import time, gsanet.segment.gpu_check as own; own.check_gpu = lambda *_, **__: time.sleep(600); "
    process = popen([*command[:2], endless + command[2]], **options)
    print(process.pid, flush=True)
    return process

popen, subprocess.Popen = subprocess.Popen, start
gpu_check.find_gpu, gpu_check.unchecked_graphs = lambda: "webgpu", lambda *_: ["matting"]
gpu_check.start_check()
"""


@pytest.mark.parametrize("end", ["", "os._exit(1)"])
def test_the_check_ends_with_a_program_that_calls_the_library(end):
    def is_running(pid):
        with suppress(psutil.NoSuchProcess):
            return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE

    pid = int(subprocess.run([sys.executable, "-c", PROGRAM + end], stdout=subprocess.PIPE, check=False).stdout)
    wait_until(lambda: not is_running(pid))
