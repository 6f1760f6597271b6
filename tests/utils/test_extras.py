"""Advice to install a package reaches the Python of gsanet."""

import re
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from gsanet.utils import extras, shell


@pytest.mark.parametrize(
    ("python", "tool", "commands"),
    [
        ("/pipx/bin/python", "pip", '`/pipx/bin/python -m pip install ".[heif]"`'),
        ("/my tools/python", "uv", """`uv pip install ".[heif]" --python '/my tools/python'`"""),
        ("/python", "none", '`/python -m ensurepip`, then `/python -m pip install ".[heif]"`'),
        (r"C:\Fähre\pythonw.exe", "pip", r'`C:\Fähre\python.exe -m pip install ".[heif]"`'),
        (r"C:\A B\py.exe", "pip", r'`"C:\A B\py.exe" -m pip install ".[heif]"` (PowerShell needs & before it)'),
    ],
)
def test_the_command_fits_the_installation(python, tool, commands, tmp_path, monkeypatch):
    (tmp_path / "pyvenv.cfg").write_text(f"home = /uv\n{tool} = 1.0\n")
    platform = "win32" if python.endswith(".exe") else "linux"
    monkeypatch.setattr(extras, "sys", SimpleNamespace(executable=python, prefix=tmp_path, platform=platform))
    monkeypatch.setattr(shell, "sys", extras.sys)
    monkeypatch.setattr(extras, "find_spec", lambda name: sys.__spec__ if tool == name else None)
    assert extras.install_hint("heif") == f"run {commands} in a checkout of gsanet"


def test_no_other_module_words_such_advice():
    files = Path(extras.__file__).parents[1].rglob("*.py")
    assert [file.name for file in files if re.search(rb"pip install\b", file.read_bytes())] == ["extras.py"]
