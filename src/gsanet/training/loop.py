"""Training loop of all stages.

A stage (:class:`~gsanet.training.stage.Stage`) defines samples, loss and validation. The loop does the rest: weight
averaging, validations, checkpoints and logs.

Step *n* depends only on the recipe, the seed and the weights after step *n - 1*. A killed run therefore resumes from
its last checkpoint with the same results. SIGINT and SIGTERM save a checkpoint first.
"""

import json
import math
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import closing, nullcontext
from pathlib import Path
from typing import Any, NoReturn

import cv2
import torch
from lightning_fabric import Fabric
from torch import Tensor, nn

from gsanet.data.cache import digest
from gsanet.data.sample import Sample
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import AnyModel, load_any
from gsanet.model_files.packaged import BEST
from gsanet.model_files.state_dict import fingerprint
from gsanet.model_files.transfer import gains_frozen_encoders, init_weights
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.runtime.precision import depthwise_in_float32
from gsanet.training.batches import iterate_batches, learning_rate, make_optimizer, micro_batch_specs, samples_of_step
from gsanet.training.checkpoint import ModelEma, TrainState, load_state, save_state
from gsanet.training.config import TrainingConfig, keep_normalization
from gsanet.training.errors import readable_errors
from gsanet.training.feature_cache import CachedSamples, cache_features
from gsanet.training.log import RunLog
from gsanet.training.narrow_convolutions import replace_strides_with_slices
from gsanet.training.parallel import all_gather, launch_fabric, lock_folder, prepare_norms, train_mode
from gsanet.training.pretrained_model import adopt_model, keep_free_weights
from gsanet.training.run_folder import RunFolder
from gsanet.training.stage import Stage
from gsanet.training.validation import training_score, validate
from gsanet.training.warm_start import warm_start
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.processes import Progress, handle_interrupts
from gsanet.utils.startup import StopSignal


def run_stage(
    open_stage: Callable[[TrainingConfig, Path, Progress | None], Stage],
    network: type[AnyModel],
    recipe: TrainingConfig,
    out: Path,
    pretrained: Path | None = None,
    *,
    quiet: bool = False,
    progress: Progress | None = None,
    load: Callable[[Path], AnyModel] = load_any,
    fixed: Collection[str] = (),
) -> Path:
    """Train a *network* to the end of a stage, in the folder *out*. A second call resumes the run from ``out/last.pt``.

    Every process of the run calls this function. Only the first process writes files
    (:mod:`gsanet.training.run_folder`).

    Args:
        open_stage: creates the stage from the recipe, a folder for decoded images, and *progress*.
        pretrained: initial weights; None starts the backbones from their own pretrained weights. The run validates
            them first, so they stay the best weights if every later score is lower.
        progress: called while images are decoded.
        load: reads *pretrained*.
        fixed: model settings that *pretrained* never replaces (:func:`gsanet.training.pretrained_model.adopt_model`).

    Returns:
        The file of the best weights, ``out/best.safetensors``.

    Raises:
        GsanetError: the loss or its gradient is not finite. Disk or memory is full. The batch cannot be split evenly
            between the processes. *pretrained* belongs to another network. *out* belongs to another recipe, has more
            steps, or is in use.
        Interrupted: SIGINT or SIGTERM. ``out/last.pt`` contains all finished steps.
    """
    # Check the weights before decoding the data, which takes longer.
    weights = None if pretrained is None else load(pretrained)
    recipe = keep_normalization(recipe, out, None if weights is None else weights.config)
    if weights is not None:
        recipe = keep_free_weights(adopt_model(recipe, network, weights, fixed), weights)
    fabric, cache = launch_fabric(recipe), out.parent / "cache"
    with fabric.rank_zero_first(local=True):  # the other processes then read its cache
        stage = open_stage(recipe, cache, progress)
    torch.manual_seed(recipe.seed)
    model = network(recipe.model)
    source = init_weights(model, recipe.backbone_weights, weights)
    if stage.config.cached_samples:
        cache_features(model, cache, stage.config.cached_layers)
        stage.dataset = CachedSamples(stage.dataset, recipe.workers)
    if weights is not None and gains_frozen_encoders(model, weights) and not RunFolder(out).checkpoint.is_file():
        assert isinstance(model, GSANet) and isinstance(weights, GSANet)
        warm_start(model, weights, stage)
    weights_hash = "" if weights is None else fingerprint(weights)
    with readable_errors(out, stage.name), lock_folder(fabric, folder := RunFolder(out)):
        return _Trainer(fabric, stage, model, folder, source, weights_hash).fit(quiet)


class _Trainer:
    def __init__(
        self, fabric: Fabric, stage: Stage, model: nn.Module, folder: RunFolder, started_from: str, pretrained: str
    ) -> None:
        self.fabric, self.stage, self.folder, self.started_from = fabric, stage, folder, started_from
        self.recipe, self.config = stage.recipe, stage.config
        cv2.setNumThreads(0)
        keep_freed_memory()
        if self.recipe.threads:
            torch.set_num_threads(self.recipe.threads)
        model.to(fabric.device, memory_format=torch.channels_last)  # type: ignore[call-overload]
        self.model = prepare_norms(model, self.recipe.norm)
        self.average = ModelEma(self.model, self.config.ema)
        self.chosen: Any = self.average.model if self.config.ema else self.model
        """Model for validation and for the saved weights."""
        if fabric.device.type == "cpu":
            depthwise_in_float32(self.model)
            replace_strides_with_slices(self.model)
        optimizer = make_optimizer(self.model, self.config)
        self.parts = {
            "model": self.model,
            "average": self.average.model,
            "optimiser": optimizer,
            "precision": fabric.strategy.precision,
        }
        recipe = self.recipe.to_dict()
        self.info = {"recipe": recipe, "stage": stage.name, "started_from": started_from, "data": stage.data}
        settings = {name: recipe[name] for name in ("model", "seed", "precision", "norm", stage.name)}
        self.fingerprint = {
            "stage": stage.name,
            "started_from": started_from,
            "pretrained": pretrained,
            "data": digest(stage.sample_names),
            **json.loads(json.dumps(settings)),
        }
        """Settings and data that determine the weights. The number of processes does not change the batches."""
        checkpoint = folder.checkpoint
        self.state = load_state(checkpoint, self.parts, self.fingerprint) if checkpoint.is_file() else TrainState()
        if self.state.step > self.config.steps:
            raise GsanetError(
                f"{checkpoint} already has {self.state.step} steps, more than the requested {self.config.steps}: "
                "use another --out"
            )
        # A continued run keeps its kind of validation, also if it has no score of its initial weights.
        stage.compares_with_start = bool(pretrained) and (self.state.step == 0 or self.state.initial is not None)
        self.specs = micro_batch_specs(stage, self.state.step, fabric.global_rank, fabric.world_size)
        self.wrapped, self.optimizer = fabric.setup(_LossWrapper(self.model, stage), optimizer, move_to_device=False)

    def fit(self, quiet: bool) -> Path:
        self.since = time.monotonic()
        # All processes must read the checkpoint before the first process overwrites the file.
        self.fabric.barrier()
        log: RunLog | None = None
        if self.fabric.is_global_zero:
            self.folder.begin(self.stage, self.started_from, self.fabric)
            self.folder.report(self.state)  # `gsanet runs` lists the run from now on
            config, every = self.config, self.recipe.log_every
            log = RunLog(self.folder.path, config.steps, self.state.step, config.batch, every, quiet=quiet)
        pin = self.fabric.device.type == "cuda"
        batches = iterate_batches(self.stage, self.specs, self.recipe.workers, pin=pin)
        with log or nullcontext(), handle_interrupts(lambda: True) as stop, closing(batches):
            if log and self.state.step == 0:
                for dataset in self.stage.data:
                    log.print(f"training on {dataset}")
            if log and 0 < self.state.step == self.config.steps:
                log.print(
                    f"{self.folder.path} is already finished: increase {self.stage.name}.steps to extend it, "
                    "or use another --out for a new run"
                )
            if self.stage.compares_with_start and self.state.step == 0:
                self._validate(log)
                self.state.initial = self.state.latest
            self._steps(batches, log, stop)
        if self.fabric.is_global_zero:
            self._save_weights("last.safetensors")
            if self.state.best < 0:
                # Without validation, the last weights are the best. An existing file may be of this run before it was
                # extended.
                self._save_weights(BEST)
            self.folder.report(self.state)
        self.fabric.barrier()
        return self.folder.path / BEST

    def _save_weights(self, name: str, **info: Any) -> None:
        self.stage.save(self.chosen, self.folder.path / name, {**self.info, **vars(self.state), **info})

    def _steps(self, batches: Iterator[Sample], log: RunLog | None, stop: StopSignal) -> None:
        saved_at = time.monotonic()
        for step in range(self.state.step, self.config.steps):
            wait_start = time.monotonic()
            micro_batches = [next(batches) for _ in range(self.config.accumulate)]
            waited = time.monotonic() - wait_start
            loss, losses = self._update(step, micro_batches)
            if self.config.ema:
                self.average.update(self.model, step)
            if log:
                log.step(step, loss, losses, learning_rate(self.config, step), waited)
            self.state.step = step + 1
            finished = self.state.step == self.config.steps
            if self.state.step % self.config.validate_every == 0 or finished:
                self._validate(log)
            stopping, due = self._agreed(stop, time.monotonic() - saved_at > 60 * self.recipe.checkpoint_minutes)
            if finished or stopping or due:
                saved_at = time.monotonic()
                self._save()
            if stopping and not finished:
                raise Interrupted(
                    f"stopped after step {self.state.step} of {self.config.steps}; "
                    f"the same command resumes from {self.folder.checkpoint}",
                    stop.code or 130,  # the signal may have reached another process
                )

    def _update(self, step: int, batches: Sequence[Sample]) -> tuple[float, dict[str, float]]:
        """Run step number *step* (from 0). The result depends only on the weights and this number.

        Returns:
            The loss and its terms by name, averaged over micro-batches and processes.

        Raises:
            GsanetError: the loss or the gradient is not finite. Every process raises this error.
        """
        for group in self.optimizer.param_groups:
            group["lr"] = learning_rate(self.config, step) * group["scale"]
        train_mode(self.model, self.recipe.norm)
        self.optimizer.zero_grad(set_to_none=True)
        values: list[Tensor] = []
        names: list[str] = []
        for part, batch in enumerate(batches):
            # The numbers of the step and the micro-batch seed dropout. A resumed run thus repeats the dropout of an
            # uninterrupted run. Two processes have the same dropout as one process with two micro-batches.
            micro_batch = self.fabric.global_rank * len(batches) + part
            torch.manual_seed(self.recipe.seed * 1_000_003 + step + micro_batch * 7_368_787)
            with self.fabric.no_backward_sync(self.wrapped, enabled=part + 1 < len(batches)):
                loss, losses = self.wrapped(type(batch)(*(t.to(self.fabric.device, non_blocking=True) for t in batch)))
                self.fabric.backward(loss / len(batches))
            names = list(losses)
            values.append(torch.stack([loss.detach(), *losses.values()]).float())
        local_mean = torch.stack(values).mean(0)
        # The reduction changes its input.
        mean = self.fabric.strategy.all_reduce(local_mean.clone(), reduce_op="mean").tolist()
        if not math.isfinite(mean[0]):
            self._raise_not_finite(step, f"the loss is {mean[0]}", bool(local_mean[0].isfinite()))
        # An infinite limit does not clip, but returns the norm. A norm that is not finite is the first sign of
        # divergence.
        norm = self.fabric.clip_gradients(
            self.wrapped, self.optimizer, max_norm=self.config.clip or math.inf, error_if_nonfinite=False
        )
        # The gradient scaler of float16 produces such gradients while it adjusts its scale. It skips these steps
        # itself.
        scaled = getattr(self.fabric.strategy.precision, "scaler", None) is not None
        if norm is not None and not math.isfinite(float(norm)) and not scaled:
            self._raise_not_finite(step, f"the gradient's norm is {float(norm)}", True)
        self.optimizer.step()
        return mean[0], dict(zip(names, mean[1:], strict=True))

    def _raise_not_finite(self, step: int, problem: str, local_is_finite: bool) -> NoReturn:
        """Raise the same error in every process. All processes call this together."""
        finite = all_gather(self.fabric, local_is_finite)
        specs = samples_of_step(self.stage, step)
        per_process = len(specs) // len(finite)
        # If the loss of every process is finite, the message lists the whole batch.
        ranks = [i for i, is_finite in enumerate(finite) if not is_finite] or range(len(finite))
        names = [self.stage.describe(spec) for i in ranks for spec in specs[i * per_process : (i + 1) * per_process]]
        checkpoint = self.folder.checkpoint
        saved = f"the last checkpoint is {checkpoint}" if checkpoint.is_file() else "no checkpoint was saved yet"
        raise GsanetError(
            f"{problem} at step {step}, in a batch of {', '.join(names)}: start a run in another --out with a lower "
            f"learning rate (--set {self.stage.name}.lr=...), or with --set precision=float32; {saved}"
        )

    def _agreed(self, stop: StopSignal, due: bool) -> tuple[bool, bool]:
        """Synchronize two decisions between processes: whether to stop, and whether to save a checkpoint.

        A signal to any process stops all. The clock of the first process decides when to save.
        """
        if self.fabric.world_size == 1:
            return bool(stop), due
        flags = torch.tensor([float(bool(stop)), float(due and self.fabric.is_global_zero)], device=self.fabric.device)
        stopping, due = (self.fabric.strategy.all_reduce(flags, reduce_op="mean") > 0).tolist()
        return stopping, due

    def _save(self) -> None:
        now = time.monotonic()
        self.state.seconds += now - self.since
        self.since = now
        if self.fabric.is_global_zero:
            save_state(self.folder.checkpoint, self.state, self.parts, self.fingerprint)
            self.folder.report(self.state)
        self.fabric.barrier()

    def _validate(self, log: RunLog | None) -> None:
        state = self.state
        scores = validate(self.fabric, self.stage, self.chosen, state.step, log)
        if scores:
            state.latest = scores["score"]
        elif self.stage.compares_with_start and state.step in (0, self.config.steps):
            state.latest = training_score(self.fabric, self.stage, self.chosen)
        # Trained weights win a tie with the initial ones. A score of 0 for both says nothing about the training.
        if scores and (scores["score"] > state.best or (scores["score"] == state.best and state.best_step == 0)):
            state.best, state.best_step = scores["score"], state.step
            if self.fabric.is_global_zero:
                self._save_weights(BEST, scores=scores)


class _LossWrapper(nn.Module):
    """Module that computes the loss of a batch. DDP synchronizes gradients only for calls of ``forward``."""

    def __init__(self, model: nn.Module, stage: Stage) -> None:
        super().__init__()
        self.model = model
        self._loss = stage.loss

    def forward(self, batch: Sample) -> tuple[Tensor, dict[str, Tensor]]:
        return self._loss(self.model, batch)
