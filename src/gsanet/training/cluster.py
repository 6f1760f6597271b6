"""Launchers of the processes of a run: torchrun, Slurm, or the first process itself."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Literal

from gsanet.utils.errors import GsanetError

Launcher = Literal["torchrun", "srun", "gsanet", "other"]
"""``gsanet``: the first process starts the others. ``other``: Fabric detects the launcher."""


def is_first() -> bool:
    """Whether this is the first process of the run, according to its environment variables."""
    return int(os.environ.get("RANK", os.environ.get("LOCAL_RANK", "0"))) == 0


def find_launcher(devices: int, nodes: int) -> Launcher:
    """Launcher of a run with so many *devices* on each of its *nodes*.

    Raises:
        GsanetError: the tasks of a Slurm job do not match the devices.
    """
    if "TORCHELASTIC_RUN_ID" in os.environ:
        return "torchrun"
    if devices * nodes == 1:
        return "gsanet"
    if "SLURM_NTASKS" not in os.environ or os.environ.get("SLURM_JOB_NAME") in ("bash", "interactive"):
        return "other"
    # A batch script runs once, however many tasks its job has. Only srun starts them.
    is_batch_script = os.environ.get("ENVIRONMENT") == "BATCH" and "SLURM_STEP_ID" not in os.environ
    tasks = 1 if is_batch_script else int(os.environ["SLURM_NTASKS"])
    if tasks == 1 and nodes == 1:
        return "gsanet"
    if tasks != devices * nodes:
        raise GsanetError(
            f"the run has {devices * nodes} devices, but Slurm started {tasks} task{'s' if tasks > 1 else ''}: "
            f"start it with `srun --nodes {nodes} --ntasks-per-node {devices}`"
        )
    return "srun"


def local_rank(launcher: Launcher) -> int:
    """Number of this process on its machine, from 0."""
    return int(os.environ.get("SLURM_LOCALID" if launcher == "srun" else "LOCAL_RANK", "0"))


@contextmanager
def restartable_main() -> Iterator[None]:
    """Context in which Fabric can start this program again, also if it is a ZIP file.

    On Windows, gsanet.exe is a ZIP file with a ``__main__.py``. Fabric would run ``python -m __main__``.
    """
    main, program = sys.modules["__main__"], sys.argv[0]
    spec = main.__spec__
    if spec is not None and spec.name == "__main__" and spec.origin:
        main.__spec__, sys.argv[0] = None, str(Path(spec.origin).parent)
    try:
        yield
    finally:
        main.__spec__, sys.argv[0] = spec, program
