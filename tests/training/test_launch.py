"""Choice of GPUs and of the launcher. GPUs, Slurm and Windows are simulated."""

import os
import subprocess
import sys
import zipfile
from contextlib import contextmanager
from unittest.mock import MagicMock, patch

import pytest
import torch
from lightning_fabric.plugins.environments import LightningEnvironment

from gsanet.training import parallel
from gsanet.training.cluster import is_first
from gsanet.training.config import load_config
from gsanet.utils import device
from gsanet.utils.errors import GsanetError

SLURM = {"SLURM_NTASKS": "1", "SLURM_PROCID": "0", "SLURM_LOCALID": "0", "SLURM_NODEID": "0", "SLURM_JOB_NAME": "a.sh"}
SRUN = {**SLURM, "SLURM_NTASKS": "2", "SLURM_PROCID": "1", "SLURM_LOCALID": "1", "SLURM_STEP_ID": "0"}
TORCHRUN = {"TORCHELASTIC_RUN_ID": "a", "WORLD_SIZE": "2", "LOCAL_WORLD_SIZE": "2", "LOCAL_RANK": "1"}


@pytest.fixture
def launch(monkeypatch):
    """Returns the arguments of Fabric, and starts no process."""
    monkeypatch.setattr(parallel, "Fabric", fabric := MagicMock())

    def run(environment, **options):
        fabric.return_value.global_rank = int(environment.get("SLURM_PROCID", 0))
        os.environ.update(environment)
        parallel.launch_fabric(load_config(None, [], options))
        return fabric.call_args.kwargs

    with patch.dict(os.environ):
        yield run


@pytest.fixture
def used_gpus(monkeypatch):
    """Indices of the GPUs in use, out of four. GPU 0 is full."""
    used, current = set(), [0]

    def allocate(*_, device):
        if (device.index or 0) not in (1, 2, 3):
            raise RuntimeError("CUDA error: out of memory")
        used.add(device.index)

    @contextmanager
    def select(gpu):
        current.append(gpu.index)
        yield
        current.pop()

    monkeypatch.setattr(torch, "empty", allocate)
    monkeypatch.setattr(device, "_can_compute", lambda _: True)
    monkeypatch.setattr(torch.cuda, "is_available", lambda: True)
    monkeypatch.setattr(torch.cuda, "device", select)
    monkeypatch.setattr(torch.cuda, "is_bf16_supported", lambda **_: used.add(current[-1]))
    return used


@pytest.mark.parametrize(
    ("environment", "devices", "gpu"),
    [({}, "cuda:1", 1), ({}, "2,3", 2), ({"LOCAL_RANK": "1"}, "2,3", 3), (SRUN, "2", 1), (TORCHRUN, "1", 1)],
)
def test_a_process_uses_only_its_own_gpu(launch, used_gpus, environment, devices, gpu):
    assert launch(environment, devices=devices)["accelerator"] == "cuda"
    assert used_gpus == {gpu}


def test_a_chosen_gpu_that_fails_stops_the_run(launch, used_gpus, monkeypatch):
    with pytest.raises(GsanetError, match=r"^GPU 0 cannot be used \(CUDA error: out of memory\): choose other GPUs"):
        launch({}, devices="cuda:0")
    monkeypatch.setattr(device, "_can_compute", lambda _: False)
    with pytest.raises(GsanetError, match=r"^GPU 1 cannot compute: choose other GPUs"):
        launch({}, devices="cuda:1")


@pytest.mark.parametrize("job", [SLURM, {**SLURM, "SLURM_NTASKS": "4", "ENVIRONMENT": "BATCH"}], ids=["task", "script"])
def test_a_single_process_of_slurm_starts_the_others(launch, job):
    assert isinstance(launch(job, devices="4", accelerator="cpu")["plugins"], LightningEnvironment)


def test_the_tasks_of_srun_are_the_processes(launch):
    assert launch({**SRUN, "ENVIRONMENT": "BATCH"}, devices="2", accelerator="cpu")["plugins"] is None
    assert not is_first()


@pytest.mark.parametrize(("job", "nodes"), [(SRUN, 1), (SRUN, 2), (SLURM, 2)])
def test_another_number_of_tasks_is_an_error(launch, job, nodes):
    with pytest.raises(GsanetError, match=f"start it with `srun --nodes {nodes} --ntasks-per-node 4`$"):
        launch(job, devices="4", nodes=nodes, accelerator="cpu")


def test_torchrun_gives_the_number_of_machines(launch):
    arguments = launch({**SLURM, **TORCHRUN, "LOCAL_WORLD_SIZE": "1", "LOCAL_RANK": "0"}, accelerator="cpu")
    assert (arguments["devices"], arguments["num_nodes"], arguments["plugins"]) == (1, 2, None)


def test_windows_uses_gloo(launch, monkeypatch):
    monkeypatch.setattr(parallel, "sys", MagicMock(platform="win32"))
    assert launch({}, devices="2", accelerator="cpu")["strategy"].process_group_backend == "gloo"
    assert os.environ["USE_LIBUV"] == "0"


PROGRAM = """
import sys
from gsanet.training.config import load_config
from gsanet.training.parallel import all_gather, launch_fabric
sys.argv[0] = sys.argv[0].removesuffix(".exe")  # as in the launchers of pip and uv
fabric = launch_fabric(load_config(None, [], {"devices": "2", "accelerator": "cpu"}))
print(all_gather(fabric, fabric.global_rank), flush=True)
fabric.barrier()
"""


@pytest.mark.process
def test_a_zip_file_starts_two_processes_in_a_slurm_job_of_one_task(tmp_path):
    """gsanet.exe is such a file."""
    with zipfile.ZipFile(program := tmp_path / "gsanet.exe", "w") as archive:
        archive.writestr("__main__.py", PROGRAM)
    environment = {**os.environ, **SLURM, "MASTER_ADDR": "127.0.0.1", "GLOO_SOCKET_IFNAME": "lo"}
    process = subprocess.run([sys.executable, program], env=environment, capture_output=True, text=True, timeout=600)
    assert process.stdout.count("[0, 1]") == 2, process.stderr
