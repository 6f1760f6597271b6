"""Runs the command of this or another revision, and measures its process."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import psutil

ROOT = Path(__file__).parents[2]

GSANET = [sys.executable, "-m", "gsanet"]


class Cost(NamedTuple):
    """Of one process and its children."""

    seconds: float
    cpu_seconds: float
    gigabytes: float


def measure(command: Sequence[object], source: Path | None = None) -> Cost:
    """Runs a command. It imports gsanet from the folder *source*."""
    environment, started = os.environ | {"PYTHONPATH": str(source or "")}, time.perf_counter()
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen([*map(str, command)], env=environment, stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode:
            output.seek(0)
            sys.exit(output.read().decode())
    peak = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    return Cost(time.perf_counter() - started, usage.ru_utime + usage.ru_stime, peak / 1e9)


@contextmanager
def running(command: Sequence[object]) -> Iterator[psutil.Popen]:
    """Runs a command of this revision during the block. Its standard output is a pipe."""
    environment = os.environ | {"PYTHONPATH": str(ROOT / "src")}
    with psutil.Popen([*map(str, command)], env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as own:
        try:
            yield own
        finally:
            with suppress(psutil.NoSuchProcess):
                own.terminate()


def cpu_seconds_of(process: psutil.Process) -> float:
    """The CPU time of a running *process* and its children so far."""
    return sum(sum(own.cpu_times()[:4]) for own in (process, *process.children(recursive=True)))


def export_revision(revision: str, folder: Path) -> Path:
    """The source of a revision of this repository."""
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", revision, "src"])
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder / "src"
