"""Advice to install a package reaches the Python of gsanet."""

import re
import sys
import tomllib
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from packaging.specifiers import SpecifierSet

from gsanet.utils import extras, shell


@pytest.mark.parametrize(
    ("python", "tool", "commands"),
    [
        ("/pipx/bin/python", "pip", '`/pipx/bin/python -m pip install "pillow-heif>=1.10"`'),
        ("/my tools/python", "uv", """`uv pip install "pillow-heif>=1.10" --python '/my tools/python'`"""),
        ("/python", "none", '`/python -m ensurepip`, then `/python -m pip install "pillow-heif>=1.10"`'),
        (r"C:\Fähre\pythonw.exe", "pip", r'`C:\Fähre\python.exe -m pip install "pillow-heif>=1.10"`'),
        (
            r"C:\A B\py.exe",
            "pip",
            r'`"C:\A B\py.exe" -m pip install "pillow-heif>=1.10"` (PowerShell needs & before it)',
        ),
    ],
)
def test_the_command_fits_the_installation(python, tool, commands, tmp_path, monkeypatch):
    (tmp_path / "pyvenv.cfg").write_text(f"home = /uv\n{tool} = 1.0\n")
    platform = "win32" if python.endswith(".exe") else "linux"
    monkeypatch.setattr(extras, "sys", SimpleNamespace(executable=python, prefix=tmp_path, platform=platform))
    monkeypatch.setattr(shell, "sys", extras.sys)
    monkeypatch.setattr(extras, "PathFinder", Mock(find_spec=lambda name: sys.__spec__ if tool == name else None))
    assert extras.install_hint("heif") == f"run {commands}"


def test_the_advice_names_the_packages_of_each_extra():
    """Users of a wheel, of uv or of the installer have no checkout to install an extra from."""
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]

    def packages(extra):
        """Requirements by package. A later one replaces that of an included extra."""
        found = {}
        for text in project["optional-dependencies"][extra]:
            included = re.fullmatch(r"gsanet\[(\w+)]", text)
            found |= packages(included[1]) if included else {text.partition(">")[0]: text}
        return found

    for extra in extras.REQUIREMENTS:
        assert sorted(re.findall(r'"(\S+)"', extras.install_hint(extra))) == sorted(packages(extra).values())


def test_the_metadata_allows_only_the_python_that_has_all_wheels():
    """Otherwise, pip blames a dependency, and does not name the right version."""
    root = Path(__file__).parents[2]
    allowed = SpecifierSet(tomllib.loads((root / "pyproject.toml").read_text())["project"]["requires-python"])
    assert [*allowed.filter(f"3.{minor}" for minor in range(10, 30))] == (root / ".python-version").read_text().split()


def test_no_other_module_words_such_advice():
    files = Path(extras.__file__).parents[1].rglob("*.py")
    assert [file.name for file in files if re.search(rb"pip install\b", file.read_bytes())] == ["extras.py"]
