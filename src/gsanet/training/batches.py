"""Learning rate, samples and data loader of each step. They depend only on the recipe and the number of the step.

The samples of a step are chosen for the whole run and then split between processes and micro-batches. One process and
eight processes therefore train on the same samples at the same size, with or without accumulation.
"""

import io
import math
import shutil
import signal
from collections.abc import Generator, Iterable, Iterator, Sequence
from typing import Any

import cv2
import numpy as np
import torch
from torch import nn
from torch.optim import AdamW
from torch.utils.data import DataLoader

from gsanet.data.sample import Sample, SampleSpec, collate
from gsanet.training.stage import Stage
from gsanet.training.stage_config import StageConfig
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import exit_with_parent
from gsanet.utils.startup import SIGNALS

_SHARED_MEMORY = "/dev/shm"

_SPARE_BATCHES = 32
"""Batches that must fit into the free shared memory. The workers of all processes may write theirs at the same time."""


def samples_of_step(stage: Stage, step: int) -> list[SampleSpec]:
    """Sample specs of step number *step* (from 0). All have the same size."""
    rng = np.random.default_rng((stage.recipe.seed, step))
    sizes = stage.config.sizes
    size = sizes[int(rng.integers(len(sizes)))]
    if stage.config.cached_samples:
        numbers = rng.integers(stage.config.cached_samples, size=stage.samples_per_step)
        return [fixed_sample(stage, int(number), size) for number in numbers]
    return [stage.draw(rng, step, index, size) for index in range(stage.samples_per_step)]


def fixed_sample(stage: Stage, number: int, size: tuple[int, int]) -> SampleSpec:
    """Spec of a sample that ignores the seed of the run, so runs can share its features."""
    step, index = divmod(number, stage.samples_per_step)
    spec = stage.draw(np.random.default_rng((0, number, *size)), step, index, size)
    return spec._replace(seed=(1, number, *size))


def micro_batch_specs(stage: Stage, first: int, rank: int = 0, processes: int = 1) -> Iterator[list[SampleSpec]]:
    """Micro-batches of the process *rank*: ``accumulate`` of them per step, from step *first* on.

    Raises:
        GsanetError: the batch cannot be split evenly.
    """
    per_process = stage.config.accumulate
    samples, parts = stage.samples_per_step, processes * per_process
    if samples % parts:
        unit = "images" if samples == stage.config.batch else "groups of frames"
        raise GsanetError(
            f"a batch of {samples} {unit} cannot be shared by {processes} processes "
            f"with accumulate = {per_process}: make it a multiple of {parts}"
        )
    size = samples // parts
    starts = [size * (rank * per_process + part) for part in range(per_process)]
    steps = (samples_of_step(stage, step) for step in range(first, stage.config.steps))
    return (specs[start : start + size] for specs in steps for start in starts)


def learning_rate(config: StageConfig, step: int) -> float:
    """Learning rate of step number *step* (from 0): linear warmup, then cosine decay from ``lr`` to ``lr_end``."""
    if step < config.warmup:
        return config.lr * (step + 1) / config.warmup
    progress = (step - config.warmup) / max(1, config.steps - 1 - config.warmup)
    return config.lr_end + (config.lr - config.lr_end) * (1 + math.cos(math.pi * min(1.0, progress))) / 2


def make_optimizer(model: nn.Module, config: StageConfig) -> torch.optim.Optimizer:
    """Optimizer of a stage. Backbones have a lower learning rate; biases and norm layers have no weight decay."""
    groups: dict[tuple[bool, bool], list[nn.Parameter]] = {}
    for name, parameter in model.named_parameters():
        if parameter.requires_grad:
            groups.setdefault((".backbone." in name, parameter.dim() > 1), []).append(parameter)
    settings = [
        {
            "params": parameters,
            "scale": config.backbone_lr if backbone else 1.0,
            "weight_decay": config.weight_decay if decayed else 0.0,
        }
        for (backbone, decayed), parameters in groups.items()
    ]
    return AdamW(settings, lr=config.lr, betas=(0.9, 0.999))


def iterate_batches(
    stage: Stage, specs: Iterable[list[SampleSpec]], workers: int, *, pin: bool = False
) -> Generator[Sample]:
    """Yield the micro-batches of *specs* in order. Closing the generator stops the worker processes.

    Args:
        specs: from :func:`micro_batch_specs`.
        workers: number of worker processes; 0 loads in the training process.
        pin: whether to use pinned memory, for faster copies to a GPU.

    Raises:
        GsanetError: an image cannot be read.
    """
    loader = DataLoader(
        stage.dataset,
        batch_sampler=specs,
        collate_fn=_collate_in_worker if workers else collate,
        num_workers=workers,
        prefetch_factor=4 if workers else None,
        worker_init_fn=_begin,
        # A SIGTERM to the whole job would end a fork server, and its loaders with it.
        multiprocessing_context="spawn" if workers else None,
        pin_memory=pin,
    )
    batches: Any = iter(loader)
    try:
        yield from batches
    except GsanetError as error:
        # PyTorch puts the traceback of a worker process into the message. The original message is at its end.
        raise GsanetError(str(error).strip().rpartition("GsanetError: ")[2]) from None
    finally:
        if workers:
            # An exception keeps a reference to the workers, which ignore signals. Python would wait for them at exit.
            batches._shutdown_workers()


def _collate_in_worker(samples: Sequence[Sample]) -> Sample | _ByValue:
    """Collate a batch. It goes through a pipe if shared memory is short, as in Docker by default.

    PyTorch would lose the batch, and the training would wait forever.
    """
    batch = collate(samples)
    try:
        free_bytes = shutil.disk_usage(_SHARED_MEMORY).free
    except OSError:  # only Linux has this folder
        return batch
    return batch if free_bytes > _SPARE_BATCHES * sum(tensor.nbytes for tensor in batch) else _ByValue(batch)


class _ByValue:
    """Wrapper that arrives in another process as a copy of its *batch*, without shared memory."""

    def __init__(self, batch: Sample) -> None:
        torch.save(tuple(batch), buffer := io.BytesIO())
        self._kind, self._data = type(batch), buffer.getvalue()

    def __reduce__(self) -> tuple[Any, ...]:
        return _load_batch, (self._kind, self._data)


def _load_batch(kind: type[Sample], data: bytes) -> Sample:
    return kind(*torch.load(io.BytesIO(data), weights_only=True))


def one_thread() -> None:
    """Limit PyTorch and OpenCV to one thread in this process. The network needs the other CPU cores."""
    torch.set_num_threads(1)
    cv2.setNumThreads(0)


def _begin(_: int) -> None:
    # Ctrl-C in a terminal and the SIGTERM of a scheduler also reach loader processes. The training loop must handle the
    # signal: PyTorch raises an error if a loader dies, and the loop could not save a checkpoint.
    for number in SIGNALS:
        signal.signal(number, signal.SIG_IGN)
    exit_with_parent()
    one_thread()
