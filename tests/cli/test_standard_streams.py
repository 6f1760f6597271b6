"""A command does its work even if nobody can read its output."""

import json
import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from gsanet.video.images.io import write_mask

pytestmark = pytest.mark.process


@pytest.fixture
def evaluate(tmp_path):
    """Measures a mask, and writes the result to ``r.json``. Takes the stdout and the stderr of the process."""
    for folder in ("masks", "truth"):
        (tmp_path / folder / "clip").mkdir(parents=True)
        write_mask(tmp_path / folder / "clip" / "0.png", np.eye(8, dtype=bool))
    command = "evaluate masks truth --json r.json --jobs 1 --frames all"

    def run(stdout, stderr=subprocess.PIPE):
        arguments = [sys.executable, "-m", "gsanet", *command.split()]
        process = subprocess.run(arguments, cwd=tmp_path, stdout=stdout, stderr=stderr, text=True)
        assert json.loads((tmp_path / "r.json").read_text())
        return process

    return run


def test_results_are_saved_if_the_reader_has_exited(evaluate):
    reader, writer = os.pipe()
    os.close(reader)
    process = evaluate(writer)
    os.close(writer)
    assert process.returncode == 141
    assert "Error" not in process.stderr


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="needs /dev/full")
def test_a_full_disk_behind_stdout_is_one_line(evaluate):
    with Path("/dev/full").open("w") as full:
        process = evaluate(full)
        assert process.returncode == 1
        assert process.stderr.splitlines()[-1].startswith("gsanet: cannot print to standard output: No space left")
        assert "Traceback" not in process.stderr
        assert evaluate(full, subprocess.STDOUT).returncode == 1
