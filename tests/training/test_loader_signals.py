"""Loader processes outlast a signal to the whole job, and end with the training."""

import os
import signal
import subprocess
import sys
from contextlib import suppress

import psutil
import pytest

from waiting import wait_until

pytestmark = [pytest.mark.process, pytest.mark.skipif(sys.platform == "win32", reason="needs process groups")]

PROGRAM = """
import signal, sys
from itertools import islice, repeat
from types import SimpleNamespace

import torch
from gsanet.data.sample import Sample
from gsanet.training.batches import iterate_batches

signal.signal(signal.SIGTERM, lambda *_: None)  # the training finishes its step first
stage = SimpleNamespace(dataset=[Sample(*torch.zeros(3, 2, 3, 8, 8))])
batches = iterate_batches(stage, repeat([0]), workers=1)
for count in (1, 200):
    print(len([*islice(batches, count)]), flush=True)
    sys.stdin.readline()
"""


def is_running(process):
    with suppress(psutil.NoSuchProcess):
        return process.status() != psutil.STATUS_ZOMBIE
    return False


@pytest.fixture
def training():
    """A process that has loaded one batch, with its descendants. It loads 200 more after a line of input."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", PROGRAM], text=True, process_group=0, **pipes) as process:
        try:
            assert process.stdout.readline() == "1\n"
            yield process, psutil.Process(process.pid).children(recursive=True)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def test_batches_still_come_after_sigterm_to_all_processes(training):
    """Slurm and systemd send it so. The step needs its batches before the checkpoint is saved."""
    process, _ = training
    os.killpg(process.pid, signal.SIGTERM)
    print(file=process.stdin, flush=True)
    assert process.stdout.readline() == "200\n"


def test_a_killed_training_leaves_no_process(training):
    process, descendants = training
    process.kill()
    assert descendants
    wait_until(lambda: not any(map(is_running, descendants)))
