"""Run folder: its files, its lock, and the list of runs."""

import json
import logging
import os
import platform
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from importlib.metadata import PackageNotFoundError, version
from importlib.resources import files as resources
from pathlib import Path
from typing import TYPE_CHECKING, Any

from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder, move, remove_leftovers, write_text
from gsanet.utils.input_files import find_input
from gsanet.utils.locks import hold_lock
from gsanet.utils.paths import unused_path
from gsanet.utils.shell import quote_argument
from gsanet.utils.text_files import read_json

if TYPE_CHECKING:
    # ``gsanet runs`` reads folders without loading torch and Fabric.
    from lightning_fabric import Fabric

    from gsanet.training.checkpoint import TrainState
    from gsanet.training.stage import Stage

log = logging.getLogger("gsanet")

_PACKAGES = ("gsanet", "torch", "torchvision", "timm", "lightning-fabric", "opencv-python-headless", "numpy")

_FILES = (
    "README.md", "run.json", "recipe.toml", "environment.json", "metrics.csv", "best.safetensors", "last.safetensors",
)  # fmt: skip
"""Files that a run replaces. Other programs use the same names."""


class RunFolder:
    """Output folder of a run.

    Args:
        path: created if missing.
    """

    def __init__(self, path: Path) -> None:
        self.path, self.checkpoint = path, path / "last.pt"
        make_folder(path, "choose another --out")

    @contextmanager
    def lock(self) -> Iterator[None]:
        """Lock the folder against other runs. The lock ends with the process.

        Raises:
            GsanetError: another run uses the folder.
        """
        owner = self.path / ".gsanet-process"
        # Some file systems have no locks. Runs there are not protected from each other.
        with hold_lock(self.path / ".gsanet-run-lock") as is_locked:
            if is_locked is False:
                process = "unknown"
                with suppress(OSError):
                    process = owner.read_text("ascii")
                raise GsanetError(f"{self.path} is in use by process {process}: wait for it, or use another --out")
            write_text(owner, str(os.getpid()))
            try:
                yield
            finally:
                owner.unlink(missing_ok=True)

    def begin(self, stage: Stage, started_from: str, fabric: Fabric) -> None:
        """Write the recipe, and add this machine to ``environment.json``."""
        import tomli_w

        remove_leftovers(self.path)
        if not self._has_run():
            self._rename_other_files()
        self._run: dict[str, Any] = {
            "stage": stage.name,
            "steps": stage.config.steps,
            "started_from": started_from,
            "data": stage.data,
            "processes": f"{fabric.world_size} process{'es' if fabric.world_size > 1 else ''} on {fabric.device.type}",
        }
        recipe_file = self.path / "recipe.toml"
        if not find_input(recipe_file):  # a run may be resumed with its own recipe
            write_text(recipe_file, tomli_w.dumps(_without_none(stage.recipe.to_dict())))
        file = self.path / "environment.json"
        try:
            sessions = read_json(file, list[dict[str, Any]]) if file.is_file() else []
        except GsanetError as error:
            log.warning("%s; the new file does not contain the earlier sessions", error)
            sessions = []
        write_text(file, json.dumps([*sessions, _environment(fabric)], indent=1) + "\n")

    def _has_run(self) -> bool:
        with suppress(OSError, GsanetError):
            return self.checkpoint.is_file() or bool(read_json(self.path / "run.json", RunInfo))
        return False

    def _rename_other_files(self) -> None:
        for file in (self.path / name for name in _FILES):
            if file.is_file() and not find_input(file):
                move(file, new := unused_path(file))
                log.warning("renamed %s to %s, because the run writes a file of this name", file, new.name)

    def report(self, state: TrainState) -> None:
        """Write the progress of the run to ``run.json``, for ``gsanet runs``, and to ``README.md``."""
        from jinja2 import Template

        values = {**self._run, "time": time.strftime("%Y-%m-%d %H:%M"), **vars(state)}
        write_text(self.path / "run.json", json.dumps(values, indent=1) + "\n")
        template = Template((resources("gsanet.training") / "run.md.j2").read_text("utf-8"), keep_trailing_newline=True)
        names = {"name": self.path.name, "path": quote_argument(str(self.path)), "command": _command()}
        text = template.render(values, version=version("gsanet"), **names)
        write_text(self.path / "README.md", text)


@dataclass
class RunInfo:
    """Fields of ``run.json`` that ``gsanet runs`` shows."""

    stage: str
    steps: int
    step: int
    best: float
    """Best validation score; -1 if there is none."""
    best_step: int
    seconds: float
    time: str


def list_runs(root: Path) -> list[dict[str, Any]]:
    """List the runs in *root* and up to two folder levels below, newest first.

    Returns:
        For each run, the fields of :class:`RunInfo` with ``path`` and ``written``, the time of the file.

    Raises:
        GsanetError: the folder does not exist.
    """
    if not root.is_dir():
        raise GsanetError(f"no folder {root}: name the folder of your runs; the default is runs/")
    runs = []
    for file in sorted({*root.glob("run.json"), *root.glob("*/run.json"), *root.glob("*/*/run.json")}):
        with suppress(OSError, GsanetError):  # written by another program
            runs.append({**vars(read_json(file, RunInfo)), "path": file.parent, "written": file.stat().st_mtime})
    return sorted(runs, key=lambda run: -float(run["written"]))


def _without_none(values: dict[str, Any]) -> dict[str, Any]:
    """Remove settings that are None, because TOML has no such value."""
    return {k: _without_none(v) if isinstance(v, dict) else v for k, v in values.items() if v is not None}


def _command() -> str:
    name = Path(sys.argv[0]).name
    return " ".join(map(quote_argument, ["gsanet" if name in ("__main__.py", "gsanet") else name, *sys.argv[1:]]))


def _environment(fabric: Fabric) -> dict[str, Any]:
    import torch

    packages = {}
    for package in _PACKAGES:
        with suppress(PackageNotFoundError):
            packages[package] = version(package)
    return {
        "time": time.strftime("%Y-%m-%d %H:%M:%S"),
        "command": _command(),
        "processes": fabric.world_size,
        "device": fabric.device.type,
        "precision": str(getattr(fabric.strategy.precision, "precision", "")),
        "threads": torch.get_num_threads(),
        "processor": _processor(),
        "cores": os.cpu_count(),
        "gpus": [torch.cuda.get_device_name(i) for i in range(torch.cuda.device_count())],
        "system": platform.platform(),
        "python": platform.python_version(),
        "packages": packages,
        "revision": _revision(),
    }


def _processor() -> str:
    info = Path("/proc/cpuinfo")
    names = re.findall(r"^model name\s*: *(.+)", info.read_text(encoding="utf-8"), re.M) if info.is_file() else []
    return names[0] if names else platform.processor()


def _revision() -> str:
    """Git revision of the checkout that contains this package; empty for an installed package."""
    root = Path(__file__).parents[3]
    if (root / ".git").exists():
        with suppress(OSError, subprocess.SubprocessError):
            command = ["git", "-C", str(root), "describe", "--always", "--dirty"]
            return subprocess.run(command, capture_output=True, text=True, timeout=10).stdout.strip()
    return ""
