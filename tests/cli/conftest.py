"""The command line, run in the process of the tests."""

import hashlib
import sys
from contextlib import redirect_stderr, redirect_stdout
from fractions import Fraction
from io import StringIO
from pathlib import Path
from unittest.mock import patch

import pytest

from gsanet.cli.main import main
from gsanet.segment import segmenter
from gsanet.video import VideoWriter


@pytest.fixture(scope="session")
def gsanet():
    """Runs a command. Returns its exit code, stdout and stderr."""

    def run(*args):
        out, err = StringIO(), StringIO()
        with (
            patch.object(sys, "argv", ["gsanet", *map(str, args)]),
            patch.object(sys.modules["__main__"], "__package__", None),  # otherwise help begins with "python -m pytest"
            redirect_stdout(out),
            redirect_stderr(err),
            pytest.raises(SystemExit) as caught,
        ):
            main()
        return int(caught.value.code or 0), out.getvalue(), err.getvalue()

    return run


@pytest.fixture(scope="session")
def opened():
    """Runtimes by the content of their weights."""
    return {}


@pytest.fixture(autouse=True)
def _open_each_model_once(opened, monkeypatch):
    """Weights with the same content share one runtime. Opening a model takes longer than segmenting a short clip."""
    load = segmenter.load_runtime

    def load_once(model="lite", *options):
        file = Path(model)
        if not file.is_file():
            return load(model, *options)
        key = (hashlib.sha256(file.read_bytes()).digest(), *options)
        if key not in opened:
            opened[key] = load(model, *options)
        return opened[key]

    monkeypatch.setattr(segmenter, "load_runtime", load_once)


@pytest.fixture(scope="session")
def short_clip(tiny_frames, tmp_path_factory):
    """Four frames of 64x96 in one second."""
    path = tmp_path_factory.mktemp("clips") / "short.mp4"
    with VideoWriter(path, Fraction(4)) as writer:
        for frame in tiny_frames[:4]:
            writer.write(frame)
    return path
