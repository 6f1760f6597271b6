"""A missing package or thread gives a one-line error."""

import re
import subprocess
import sys
import tomllib
from importlib import util
from itertools import chain
from pathlib import Path

import pytest

from gsanet.cli.main import EXTRAS, missing_package
from gsanet.utils.extras import install_hint


def raising(error):
    def run(*arguments, **options):
        raise error

    return run


@pytest.mark.parametrize(
    ("module", "message"),
    [
        (
            "lightning_fabric.utilities",
            f"gsanet runs needs lightning-fabric: {install_hint('train')}\n",
        ),
        ("torch", f"gsanet runs needs torch: {install_hint('torch')}\n"),
    ],
)
def test_message_names_the_extra_to_install(gsanet, monkeypatch, module, message):
    monkeypatch.setattr("gsanet.training.run_folder.list_runs", raising(ModuleNotFoundError("gone", name=module)))
    assert gsanet("runs") == (1, "", message)


def test_refused_thread_gives_one_line(gsanet, monkeypatch):
    monkeypatch.setattr("gsanet.training.run_folder.list_runs", raising(RuntimeError("can't start new thread")))
    code, _, message = gsanet("runs")
    assert code == 1
    assert "no more threads" in message and message.count("\n") == 1


@pytest.mark.parametrize("command", ["train", "export"])
def test_message_names_the_extra_of_the_command(command):
    message = missing_package(ModuleNotFoundError("gone", name="torch"), [command, "lite"])
    assert message == f"gsanet {command} needs torch: {install_hint(command)}"


@pytest.mark.process
def test_segmenting_without_pytorch_names_the_extra(tiny_weights, short_clip, tmp_path):
    program = """
import sys
sys.modules["torch"] = None
from gsanet.cli.main import main
command = sys.argv[1:]
for options in sys.stdin.read().splitlines():
    sys.argv = ["gsanet", *command, *options.split()]
    try:
        main()
    except SystemExit as stopped:
        print(stopped.code)
"""
    options = (
        f"--model {tiny_weights}",
        "--device cuda",
        "--precision bfloat16",
        "--runtime torch",
        "--flow raft-small",
    )
    command = [sys.executable, "-c", program, "segment", str(short_clip), "-o", str(tmp_path)]
    process = subprocess.run(command, input="\n".join(options), capture_output=True, text=True, check=False)
    assert process.stdout.split() == ["1"] * len(options), process.stderr
    lines = [line for line in process.stderr.splitlines() if install_hint("torch") in line]
    assert len(lines) == len(options), process.stderr
    assert "Traceback" not in process.stderr


def test_other_missing_modules_raise(gsanet, monkeypatch):
    error = ModuleNotFoundError("gone", name="gsanet.gone")
    monkeypatch.setattr("gsanet.training.run_folder.list_runs", raising(error))
    with pytest.raises(ModuleNotFoundError):
        gsanet("runs")


def test_info_without_pytorch(gsanet, monkeypatch):
    find = util.find_spec
    monkeypatch.setattr(util, "find_spec", lambda name, *more: None if name == "torch" else find(name, *more))
    code, out, err = gsanet("info")
    assert (code, err) == (0, "")
    assert out.startswith("gsanet ") and "torch " not in out.splitlines()[0] and "onnxruntime" in out.splitlines()[0]
    assert install_hint("torch") in out


ROOT = Path(__file__).parents[2]


def test_every_imported_library_has_an_extra():
    """Packages of the default installation need no extra."""
    default_packages = {
        "PIL", "av", "cv2", "google", "jinja2", "markupsafe", "numpy", "onnxruntime", "platformdirs",
        "pycocotools", "pydantic", "pydantic_core", "rich", "safetensors", "tifffile", "typer",
        "anyio", "fastapi", "starlette", "uvicorn", "filelock", "lazy_loader", "psutil",
        "tenacity",
    }  # fmt: skip
    text = "\n".join(file.read_text(encoding="utf-8") for file in (ROOT / "src").rglob("*.py"))
    imported = set(re.findall(r"^ *(?:import|from) (\w+)(?:[\w.]* import .*|[\w.]*(?: as \w+)?)$", text, re.MULTILINE))
    assert imported - default_packages - {"gsanet"} - sys.stdlib_module_names <= set(chain(*EXTRAS.values()))


def test_every_extra_has_a_library():
    """Exceptions are the extras for developers."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert set(project["optional-dependencies"]) - {"dev", "docs", "test", "train-networks"} <= set(EXTRAS)
