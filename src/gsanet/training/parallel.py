"""Processes and devices of a run, through Lightning Fabric.

Fabric starts the processes, or uses those of ``torchrun`` or ``srun``. It moves tensors, sets the precision and
averages gradients. The number of processes does not change the samples of a step (:mod:`gsanet.training.batches`).
"""

import logging
import os
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import torch
from lightning_fabric import Fabric
from lightning_fabric.plugins.environments.lightning import LightningEnvironment
from lightning_fabric.strategies.ddp import DDPStrategy
from lightning_fabric.utilities.exceptions import MisconfigurationException
from timm.layers import convert_sync_batchnorm
from torch import nn

from gsanet.runtime.precision import choose_precision
from gsanet.training.cluster import find_launcher, local_rank, restartable_main
from gsanet.training.config import TrainingConfig
from gsanet.training.run_folder import RunFolder
from gsanet.utils.device import choose_device
from gsanet.utils.errors import GsanetError, error_reason

_FABRIC_PRECISION = {"float32": "32-true", "bfloat16": "bf16-mixed", "float16": "16-mixed"}


def launch_fabric(recipe: TrainingConfig) -> Fabric:
    """Start the processes of a run. Each of them continues after this call.

    With several devices, Fabric runs the same command line again for each further process.

    Raises:
        GsanetError: a device does not exist, or does not support the precision. The launcher has started another number
            of processes.
    """
    accelerator, nodes = recipe.accelerator, recipe.nodes
    if accelerator == "auto":
        accelerator = "cuda" if torch.cuda.is_available() else "cpu"
    devices = parse_devices(recipe.devices, accelerator)
    count = devices if isinstance(devices, int) else len(devices)
    launcher = find_launcher(count, nodes)
    if launcher == "torchrun":
        # torchrun sets the number of processes in the environment. Fabric needs the same number.
        local_count = int(os.environ.get("LOCAL_WORLD_SIZE", 1))
        if count == 1 < local_count:
            devices = count = local_count
        if nodes == 1:
            nodes = int(os.environ.get("WORLD_SIZE", 1)) // local_count
    is_distributed = count * nodes > 1
    if accelerator == "cuda" and (is_distributed or isinstance(devices, list)):
        indices = range(devices) if isinstance(devices, int) else devices
        device = _open_gpu(indices[local_rank(launcher) % count])
    else:
        device = choose_device(accelerator)
    if is_distributed and recipe.norm == "synchronised" and device.type != "cuda":
        raise GsanetError(
            "several processes without NVIDIA GPUs cannot synchronize batch norms: use --devices 1 or --set norm=batch"
        )
    precision = _fabric_precision(recipe.precision, device)
    if not is_distributed:
        # Fabric logs the available devices at length, which is not useful for a single process.
        logging.getLogger("lightning_fabric").setLevel(logging.WARNING)
    try:
        fabric = Fabric(
            accelerator=device.type,
            devices=devices,
            num_nodes=nodes,
            strategy=_distributed_strategy() if is_distributed else "auto",
            precision=precision,  # type: ignore[arg-type]
            plugins=LightningEnvironment() if launcher == "gsanet" else None,
        )
        with restartable_main():
            fabric.launch()
    except (RuntimeError, ValueError, TypeError, MisconfigurationException) as error:
        raise GsanetError(f"devices {recipe.devices!r} cannot be used: {error_reason(error)}") from None
    if is_distributed:
        os.environ["RANK"] = str(fabric.global_rank)  # for is_first: only torchrun sets it
    return fabric


def _open_gpu(index: int) -> torch.device:
    """Check the GPU of this process, and no other. Other programs may have filled the others."""
    remedy = "choose other GPUs with --devices, or use --accelerator cpu"
    try:
        device = choose_device(f"cuda:{index}")
    except GsanetError as error:
        raise GsanetError(
            f"GPU {index} cannot be used ({error_reason(error.__context__ or error)}): {remedy}"
        ) from None
    if device.type != "cuda":
        raise GsanetError(f"GPU {index} cannot compute: {remedy}")
    return device


def _fabric_precision(name: str, device: torch.device) -> str:
    if name == "float16" and device.type == "cpu":
        raise GsanetError("precision float16 needs a GPU: use auto, bfloat16 or float32 here")
    return _FABRIC_PRECISION[name if name == "float16" else choose_precision(name, device)]


def _distributed_strategy() -> DDPStrategy:
    if sys.platform == "win32":
        # PyTorch for Windows has no NCCL, and some of its builds have no libuv.
        os.environ.setdefault("USE_LIBUV", "0")
        return DDPStrategy(process_group_backend="gloo")
    return DDPStrategy()


def parse_devices(text: str, accelerator: str) -> int | list[int]:
    """Number of devices, or the indices of GPUs.

    ``2`` is a number of devices. ``0``, ``0,1``, ``1,`` and ``cuda:1`` are indices. CPUs have no indices: there the
    number of indices is the number of processes.

    Raises:
        GsanetError: *text* has none of these forms.
    """
    names = [name.strip().removeprefix("cuda:") for name in text.split(",") if name.strip()]
    numbers = [int(name) for name in names if name.isdecimal()]
    if not numbers or len(numbers) < len(names) or len(set(numbers)) < len(numbers):
        raise GsanetError(f"invalid devices {text!r}: use a number (2) or indices of GPUs (0,1 or cuda:1)")
    is_index = "," in text or "cuda:" in text or numbers == [0]
    if not is_index:
        return numbers[0]
    return numbers if accelerator == "cuda" else len(numbers)


def prepare_norms(model: nn.Module, norm: str) -> nn.Module:
    """Convert the batch norms of *model* as the recipe requires (:attr:`gsanet.training.config.TrainingConfig.norm`).

    A single process keeps its batch norms, because there is nothing to synchronize.
    """
    if norm == "synchronised" and torch.distributed.is_available() and torch.distributed.is_initialized():
        # The batch norms of timm contain their activations. PyTorch's own conversion removes these.
        return convert_sync_batchnorm(model)
    return model


def train_mode(model: nn.Module, norm: str) -> None:
    """Set *model* to training mode. ``frozen`` norms keep their initial statistics."""
    model.train()
    if norm == "frozen":
        for module in model.modules():
            if isinstance(module, nn.modules.batchnorm._BatchNorm):
                module.eval()


@contextmanager
def lock_folder(fabric: Fabric, folder: RunFolder) -> Iterator[None]:
    """Lock *folder* in the first process, for all processes of the run.

    Raises:
        GsanetError: another run uses the folder. Every process raises this error.
    """
    with ExitStack() as stack:
        message = ""
        if fabric.is_global_zero:
            try:
                stack.enter_context(folder.lock())
            except GsanetError as error:
                message = str(error)
        if message := all_gather(fabric, message)[0]:
            raise GsanetError(message)
        yield


def all_gather[T](fabric: Fabric, value: T) -> list[T]:
    """Gather *value* from all processes, in order of rank. Every process gets the same list."""
    values = [value] * fabric.world_size
    if fabric.world_size > 1:
        torch.distributed.all_gather_object(values, value)
    return values
