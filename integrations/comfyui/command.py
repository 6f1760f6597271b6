"""Runs the command gsanet. It has its own Python, so ComfyUI's version and packages do not matter."""

import os
import shutil
import subprocess
import sysconfig
import tempfile
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path

PROGRAM_VARIABLE = "GSANET_PROGRAM"

_POLL_SECONDS = 0.2


class GsanetError(Exception):
    """One line for the user."""


def find_program() -> str:
    """The command gsanet. A ComfyUI that starts from an icon may lack the folder of uv and pipx in its PATH.

    The path is no input of the node, because a shared workflow could then start any program.
    """
    folders = [*os.get_exec_path(), str(Path.home() / ".local" / "bin"), sysconfig.get_path("scripts")]
    if program := shutil.which(os.environ.get(PROGRAM_VARIABLE) or "gsanet", path=os.pathsep.join(folders)):
        return os.path.abspath(program)  # noqa: PTH100 - resolve() follows symbolic links
    raise GsanetError(f"gsanet was not found: install it, or set {PROGRAM_VARIABLE} to its program")


def run(command: Sequence[str], folder: Path, poll: Callable[[], None]) -> None:
    """Runs a *command* of gsanet in a *folder*.

    Args:
        poll: called several times a second. If it raises an exception, the process is killed.

    Raises:
        GsanetError: the command has failed.
    """
    environment = {name: value for name, value in os.environ.items() if name not in ("PYTHONHOME", "PYTHONPATH")}
    with tempfile.TemporaryFile() as errors:
        process = subprocess.Popen(
            command,
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=errors,
            env=environment | {"PYTHONUTF8": "1"},
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
        )
        try:
            while process.returncode is None:
                with suppress(subprocess.TimeoutExpired):
                    process.wait(_POLL_SECONDS)
                poll()
        finally:
            process.kill()
            process.wait()
        errors.seek(0)
        lines = errors.read().decode("utf-8", "replace").splitlines()
    if process.returncode:
        raise GsanetError(lines[-1] if lines else f"gsanet ended with the exit code {process.returncode}")
