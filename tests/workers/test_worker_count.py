"""Default number of workers."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from gsanet.runtime import devices
from gsanet.runtime.devices import has_gpu
from gsanet.workers import batch, process_pool
from gsanet.workers.batch import default_worker_count


@pytest.mark.parametrize(
    ("processors", "gigabytes", "clips", "jobs"),
    [(2, 64, 100, 1), (7, 64, 100, 1), (8, 64, 100, 2), (64, 256, 100, 16), (64, 256, 3, 3), (64, 5, 100, 3)],
)
def test_default_number_of_workers(monkeypatch, processors, gigabytes, clips, jobs):
    monkeypatch.setattr(batch, "cpu_count", lambda: processors)
    monkeypatch.setattr(batch, "free_memory", lambda: gigabytes << 30)
    monkeypatch.setattr(batch, "has_gpu", lambda: False)
    assert default_worker_count(clips, {}) == default_worker_count(clips, {"device": "cpu"}) == jobs
    assert default_worker_count(clips, {"device": "cuda"}) == 1


@pytest.mark.parametrize(("library", "gpu"), [("libtorch_hip.so", True), ("libtorch_cuda.so", False)])
def test_amd_gpu_counts_if_pytorch_supports_it(monkeypatch, library, gpu):
    monkeypatch.setattr("shutil.which", lambda program: None)
    pytest.importorskip("torch")
    monkeypatch.setattr(Path, "exists", lambda path: str(path) == "/dev/kfd" or path.name == library)
    assert has_gpu() == gpu


@pytest.mark.parametrize(
    ("line", "gpu"), [("cuda: Optional[str] = '13.0'", True), ("cuda: Optional[str] = None", False)]
)
def test_nvidia_gpu_counts_if_pytorch_has_cuda(monkeypatch, tmp_path, line, gpu):
    (tmp_path / "version.py").write_text(f"__all__ = ['cuda', 'hip']\n{line}\nhip: Optional[str] = None\n")
    monkeypatch.setattr("shutil.which", lambda program: program)
    monkeypatch.setattr(devices.util, "find_spec", lambda name: SimpleNamespace(origin=str(tmp_path / "__init__.py")))
    assert has_gpu() == gpu


def test_threads_of_workers_are_limited_by_the_environment(monkeypatch, batch):
    monkeypatch.setattr(process_pool, "cpu_count", lambda: 8)
    monkeypatch.setenv("OMP_NUM_THREADS", "3")
    assert [process_pool.ProcessPool(batch, workers).threads for workers in (1, 2, 4)] == [3, 3, 2]
