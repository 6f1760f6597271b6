"""Errors in loader processes."""

import multiprocessing
import os
import shutil
import signal
from pathlib import Path
from types import SimpleNamespace

import pytest
import torch
from torch.utils.data import DataLoader

from gsanet.data.sample import Sample
from gsanet.training.batches import iterate_batches
from gsanet.training.errors import readable_errors
from gsanet.utils.errors import GsanetError


class DamagedImage:
    def __getitem__(self, _):
        raise GsanetError("a.png cannot be read as an image (cut short): restore it or remove it")


@pytest.mark.parametrize("workers", [0, 1])
def test_a_damaged_image_is_one_line_and_leaves_no_process(workers):
    """Loader processes ignore signals, so Python would wait for them forever at exit."""
    stage = SimpleNamespace(dataset=DamagedImage())
    batches = [[0]]
    with pytest.raises(GsanetError, match=r"^a\.png cannot be read .* remove it$"):
        next(iterate_batches(stage, batches, workers))
    assert multiprocessing.active_children() == []


@pytest.mark.parametrize(("free_bytes", "is_shared"), [(2**20, False), (2**40, True)])
def test_batches_avoid_shared_memory_if_it_is_short(monkeypatch, free_bytes, is_shared):
    # Only a forked process inherits the replaced function.
    fork = {"multiprocessing_context": "fork"}
    monkeypatch.setattr(
        "gsanet.training.batches.DataLoader", lambda data, **options: DataLoader(data, **options | fork)
    )
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=free_bytes))
    sample = Sample(*torch.randint(256, (3, 2, 3, 64, 96), dtype=torch.uint8))
    (batch,) = iterate_batches(SimpleNamespace(dataset=[sample]), [[0]], workers=1)
    assert isinstance(batch, Sample) and all(map(torch.equal, batch, sample, strict=True))
    assert batch.rgb.is_shared() == is_shared


class OutOfMemory:
    def __getitem__(self, _):
        os.kill(os.getpid(), signal.SIGKILL)


def test_a_killed_loader_is_one_line():
    """The system kills loaders that need too much memory."""
    stage = SimpleNamespace(dataset=OutOfMemory())
    batches = [[0]]
    with (
        pytest.raises(GsanetError, match=r"^DataLoader worker .*: if memory is short, .* --set workers=0$"),
        readable_errors(Path("runs/x"), "train"),
    ):
        next(iterate_batches(stage, batches, 1))
    assert multiprocessing.active_children() == []


@pytest.mark.parametrize(
    "error",
    [
        "CUDA out of memory. Tried to allocate 2.00 GiB. GPU 0 has ...\nmore",
        "[enforce fail at alloc_cpu.cpp:117] . DefaultCPUAllocator: can't allocate memory: you tried to allocate ...",
    ],
)
def test_out_of_memory_is_one_line(error):
    message = r"^not enough memory for a batch: use --set train\.accumulate=N to split it into N parts$"
    with pytest.raises(GsanetError, match=message), readable_errors(Path("runs/x"), "train"):
        raise RuntimeError(error)
