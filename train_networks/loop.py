"""The training loop of all networks.

A step depends only on the recipe, its number and the weights before it. So a stopped run continues with the results of
one that was never stopped.
"""

import math
import time
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from pickle import UnpicklingError
from typing import Any, Protocol

import numpy as np
import torch
from lightning_fabric import Fabric
from timm.models.vision_transformer import Attention
from timm.utils import ModelEmaV3
from torch import Tensor, nn

from gsanet.runtime.precision import depthwise_in_float32
from gsanet.training.log import RunLog
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.files import atomic_write, make_folder
from gsanet.utils.processes import handle_interrupts
from train_networks.checkpoint import NETWORKS, Checkpoints
from train_networks.optimizer import new_optimizer
from train_networks.pool import Pool
from train_networks.recipe import LoopSettings, RunSettings
from train_networks.ring import Clips, Rendered, Ring, Schedule

GROUP = 5
"""Steps whose samples are drawn together. The tracker sorts them into batches of one shape."""

FALLING, LAST_RATE = 0.2, 0.02
"""The last share of the steps, in which the learning rate falls, and the factor at which it ends."""

_MAX_GRADIENT = 1.0

_LOG_EVERY = 20
"""Steps between the losses in ``metrics.csv``."""

_CLIPS, _GROUPS, _STEPS = range(3)
"""Parts of the seeds, which keep their random numbers apart."""


class Objective[Labels, Batch](Protocol):
    """What a stage learns from."""

    names: Sequence[str]
    """Of its networks."""
    unit: str
    """Name of its samples, in the plural."""

    def render(self, rng: np.random.Generator) -> Rendered[Labels]:
        """A new clip. It runs in a worker."""

    def batches(self, rng: np.random.Generator, clips: Clips[Labels], count: int) -> Sequence[Batch]:
        """Shares the *clips* among so many batches."""

    def losses(self, rng: np.random.Generator, networks: nn.ModuleDict, batch: Batch) -> dict[str, Tensor]:
        """The terms of the loss."""

    def validate(self, networks: nn.ModuleDict) -> dict[str, float]:
        """Scores on fixed samples. The loop calls it without gradients, and with a fixed seed of PyTorch."""


def learning_rate(settings: LoopSettings, step: int) -> float:
    """The rate of a *step* (from 0): it rises, stays, and falls."""
    remaining = (settings.steps - 1 - step) / (FALLING * settings.steps)
    return settings.lr * min(1, (step + 1) / settings.warmup, LAST_RATE + (1 - LAST_RATE) * remaining)


class Trainer[Labels, Batch]:
    """Trains the networks of an *objective*, with its state and its log in a *folder*.

    A new run starts from the *checkpoints* that exist, with clips that they have not seen. It then replaces them.

    Raises:
        GsanetError: the state in the folder is damaged, or has other settings.
    """

    def __init__(
        self,
        objective: Objective[Labels, Batch],
        fabric: Fabric,
        run: RunSettings,
        settings: LoopSettings,
        folder: Path,
        checkpoints: Checkpoints,
    ) -> None:
        self._objective, self._fabric, self._run, self._settings = objective, fabric, run, settings
        self._folder, self._file, self._checkpoints = folder, folder / "state.pt", checkpoints
        self._schedule = Schedule(settings.uses, settings.window)
        self._seed = (run.seed, [*NETWORKS].index(objective.names[0]))
        self._step = 0
        self._pretrained = [name for name in objective.names if name in checkpoints.names()]
        self._first_clip = max(map(checkpoints.clips, self._pretrained), default=0)
        torch.manual_seed(run.seed)
        networks = {
            name: checkpoints.load(name) if name in self._pretrained else NETWORKS[name]() for name in objective.names
        }
        self._networks = nn.ModuleDict(networks).to(fabric.device)
        self._average = ModelEmaV3(self._networks, settings.ema, use_warmup=True)
        self._optimizer = new_optimizer(self._networks)
        if self._file.is_file():
            self._load()
        _set_training_mode(self._networks, self._pretrained)
        if fabric.device.type == "cpu":
            _use_fast_cpu_layers(self._networks)

    def fit(self, pool: Pool) -> None:
        """Trains to the last step. The *pool* renders the clips.

        Raises:
            Interrupted: SIGINT or SIGTERM. The finished steps are saved.
        """
        settings, first = self._settings, self._step
        if first >= settings.steps:
            print(f"{self._folder} has {first * settings.batch} {self._objective.unit} and is finished", flush=True)
            return
        make_folder(self._folder)
        span = self._schedule.span(range(self._group_of(first).start, self._group_of(settings.steps - 1).stop))
        numbers = range(self._first_clip + span.start, self._first_clip + span.stop)
        with (
            RunLog(self._folder, settings.steps, first, settings.batch, _LOG_EVERY) as log,
            closing(pool.draw(self._objective.render, (*self._seed, _CLIPS), numbers)) as rendered,
        ):
            log.print(f"{self._fabric.device}, {self._fabric.strategy.precision.precision}, {pool.workers} workers")
            if first == 0 and self._pretrained:
                self._validate(log)
            ring = Ring(rendered, self._schedule, self._group_of(first), self._fabric.device)
            ring.draw(self._group_of(first))  # until the first step, a signal ends the run at once
            self._train(ring, log)

    def _train(self, ring: Ring[Labels], log: RunLog) -> None:
        settings = self._settings
        saved_step, saved_at = self._step, time.monotonic()
        with handle_interrupts(lambda: True) as stop:
            while self._step < settings.steps:
                self._update(ring, log)
                self._step += 1
                samples, seconds = self._step * settings.batch, time.monotonic() - saved_at
                is_finished = self._step == settings.steps
                validates = is_finished or samples % settings.validate_every < settings.batch
                if not (validates or stop or seconds > 60 * self._run.checkpoint_minutes):
                    continue
                self._save()
                unit, speed = self._objective.unit, (self._step - saved_step) * settings.batch / seconds
                log.print(f"step {self._step}  saved after {samples} {unit}  {speed:.1f} {unit} per second")
                if validates:
                    self._validate(log)
                if stop and not is_finished:
                    message = f"stopped after step {self._step} of {settings.steps}; the same command continues"
                    raise Interrupted(message, stop.code)
                saved_step, saved_at = self._step, time.monotonic()

    def _group_of(self, step: int) -> range:
        """The samples of a *step*, and of the others in its group."""
        count = GROUP * self._settings.batch
        return range(step // GROUP * count, (step // GROUP + 1) * count)

    def _update(self, ring: Ring[Labels], log: RunLog) -> None:
        step, seed = self._step, (*self._seed, self._first_clip)
        clips = ring.draw(self._group_of(step))
        batch = self._objective.batches(np.random.default_rng((*seed, _GROUPS, step // GROUP)), clips, GROUP)[
            step % GROUP
        ]
        rng = np.random.default_rng((*seed, _STEPS, step))
        torch.manual_seed(rng.integers(2**62))
        losses = self._objective.losses(rng, self._networks, batch)
        terms = torch.stack([*losses.values()])
        self._fabric.backward(terms.sum())
        norms = [nn.utils.clip_grad_norm_(own.parameters(), _MAX_GRADIENT) for own in self._networks.values()]
        rate = learning_rate(self._settings, step)
        if math.isfinite(sum(norms)):
            for group in self._optimizer.param_groups:
                group["lr"] = rate
            self._optimizer.step()
            self._average.update(self._networks, step + 1)
        else:
            log.print(f"step {step + 1}  skipped: its gradient is not finite")
        self._optimizer.zero_grad()
        values = dict(zip(losses, terms.tolist(), strict=True))
        log.step(step, sum(values.values()), values, rate, ring.waited)

    @torch.no_grad()
    def _validate(self, log: RunLog) -> None:
        torch.manual_seed(0)
        log.scores(self._step, self._objective.validate(self._average.module))

    @property
    def _parts(self) -> dict[str, Any]:
        return {"networks": self._networks, "average": self._average, "optimizer": self._optimizer}

    @property
    def _fixed_settings(self) -> dict[str, Any]:
        """Those that decide the clips of a step. All others may change when a run continues."""
        own = {name: getattr(self._settings, name) for name in ("batch", "uses", "window")}
        return {"model": self._run.model, "seed": self._run.seed, **own}

    def _save(self) -> None:
        seen = self._first_clip + self._schedule.span(self._group_of(self._step - 1)).stop
        progress = {"step": self._step, "first_clip": self._first_clip, "pretrained": self._pretrained}
        with atomic_write(self._file, durable=True) as temporary:
            self._fabric.save(temporary, {**self._parts, **progress, "settings": self._fixed_settings})
        for name, network in self._average.module.items():
            self._checkpoints.save(name, network, seen)

    def _load(self) -> None:
        restart = "delete it to start a new run from the checkpoints"
        try:
            saved = self._fabric.load(self._file, self._parts)
        except (RuntimeError, KeyError, EOFError, OSError, UnpicklingError) as error:
            raise GsanetError(f"{self._file} is damaged ({type(error).__name__}): {restart}") from None
        for name, value in saved["settings"].items():
            if value != self._fixed_settings[name]:
                raise GsanetError(f"{self._file} has the setting {name}={value}: keep it, or {restart}")
        self._step, self._first_clip, self._pretrained = saved["step"], saved["first_clip"], saved["pretrained"]


def _set_training_mode(networks: nn.ModuleDict, pretrained: Sequence[str]) -> None:
    """The batch norms of *pretrained* networks keep their statistics. Some only hold the bias of a folded norm."""
    networks.train()
    for name in pretrained:
        for layer in networks[name].modules():
            if isinstance(layer, nn.BatchNorm2d):
                layer.eval()


def _use_fast_cpu_layers(networks: nn.Module) -> None:
    """Fused attention and depthwise convolutions have slow gradients in bfloat16 on a CPU."""
    depthwise_in_float32(networks)
    for layer in networks.modules():
        if isinstance(layer, Attention):
            layer.fused_attn = False
