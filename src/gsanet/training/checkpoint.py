"""Checkpoint of a training run, with everything that is needed to resume the run exactly."""

from collections.abc import Collection, Sequence
from copy import deepcopy
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import nn

from gsanet.migrations.checkpoint import FORMAT, Checkpoint, migrate
from gsanet.model_files.packaged import BEST
from gsanet.training.config import merged
from gsanet.training.stored_recipe import RECIPE
from gsanet.utils.config import diff_settings
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from gsanet.utils.input_files import find_input
from gsanet.utils.shell import quote_argument
from gsanet.video.inputs.image_sequence import shorten_list

_CHANGEABLE = ("steps", "accumulate")
"""Settings of a stage that may change when a run is resumed.

More ``steps`` extend the run. ``accumulate`` changes only rounding, and the statistics of batch norms that are not
synchronized.
"""


class ModelEma:
    """Exponential moving average of a model's weights and buffers.

    The decay is at most (1 + step) / (10 + step). Early averages thus depend less on the initial weights.
    """

    def __init__(self, model: nn.Module, decay: float) -> None:
        self.model = deepcopy(model).requires_grad_(False).eval()
        self.decay = decay

    @torch.no_grad()
    def update(self, model: nn.Module, step: int) -> None:
        """Move the average towards *model* after step number *step* (from 0)."""
        decay = min(self.decay, (1 + step) / (10 + step))
        averages = self.model.state_dict()
        for name, tensor in model.state_dict().items():
            if tensor.is_floating_point():
                averages[name].lerp_(tensor, 1 - decay)
            else:
                averages[name].copy_(tensor)


@dataclass
class TrainState:
    """Progress of a run."""

    step: int = 0
    """Number of finished steps."""
    best: float = -1.0
    """Best validation score so far."""
    best_step: int = 0
    seconds: float = 0.0
    """Training time of all sessions."""
    initial: float | None = None
    """Score of the pretrained weights, before the first step. Without held-out data, it is that on training data."""
    latest: float | None = None
    """Latest score on the same data."""


def save_state(path: Path, state: TrainState, parts: dict[str, Any], config: dict[str, Any]) -> None:
    """Write a checkpoint atomically. After a kill or a power cut, the previous checkpoint remains.

    Args:
        parts: objects with a state dict, by name.
        config: settings and data that determine the weights of the run.

    Raises:
        GsanetError: the file cannot be written.
    """
    content = _content(state, parts, config)
    with atomic_write(path, durable=True) as temp_path, temp_path.open("wb") as file:
        try:
            torch.save(content, file)
        except RuntimeError as error:
            # On a full disk, torch.save raises a RuntimeError about file positions. Its context is the OSError of the
            # file.
            if isinstance(error.__context__, OSError):
                raise error.__context__ from None
            raise


def load_state(path: Path, parts: dict[str, Any], config: dict[str, Any]) -> TrainState:
    """Load the checkpoint of :func:`save_state` into *parts*.

    Checkpoints of earlier versions are migrated (:mod:`gsanet.migrations.checkpoint`).

    Raises:
        GsanetError: the file is damaged, is of a newer version, or belongs to a run with another recipe, other
            data or other initial weights.
    """
    saved = _read(path, parts)
    if saved.get("format", 1) > FORMAT:
        raise GsanetError(f"{path} was written by a newer gsanet: update gsanet to resume this run")
    new = _content(TrainState(), parts, config)
    saved = migrate(saved, new)
    saved_config = merged(config, saved["config"])  # a setting that is newer than the run cannot differ
    changed = [".".join(names) for names, _, _ in diff_settings(saved_config, config) if names[-1] not in _CHANGEABLE]
    if changed:
        raise _cannot_resume(path, changed)
    if "optimiser" in parts:
        saved["optimiser"] = _reordered(saved, new)
    for name, part in parts.items():
        part.load_state_dict(saved[name])
    return TrainState(**saved["state"])


def _cannot_resume(path: Path, changed: Sequence[str]) -> GsanetError:
    """Error with the cause, the way to resume the run, and the way to start a new one."""
    recipe, best = path.with_name(RECIPE), path.with_name(BEST)
    settings = [name for name in changed if name not in ("data", "started_from", "pretrained")]
    new_run = "choose another --out"
    if "stage" in changed:
        return GsanetError(f"{path} belongs to another stage of training: {new_run}")
    if best.is_file():
        new_run += f", with --pretrained {quote_argument(str(best))} to go on from what it has learned"
    if settings:
        cause, changed = "belongs to a run with another recipe", settings
        remedy = f"resume it with --config {quote_argument(str(recipe))} and without these changes"
        if find_input(recipe):
            remedy = "undo these changes to resume it"
    elif "data" in changed:
        cause, remedy = "belongs to a run whose clips, images or masks have changed", "restore them to resume it"
    else:
        cause = "belongs to a run with other initial weights"
        remedy = f"resume it with the --pretrained and backbone_weights of its command in {path.with_name('README.md')}"
    return GsanetError(f"{path} {cause} (differs in: {shorten_list(changed)}); {remedy}, or {new_run}")


def _read(path: Path, parts: Collection[str]) -> Checkpoint:
    """Read the content of a checkpoint in any format. It must have all *parts* of a run."""
    try:
        saved = torch.load(path, map_location="cpu", weights_only=True)
    except PermissionError as error:
        raise GsanetError(f"cannot read {path}: {error.strerror}") from None
    except Exception as error:  # torch.load has no common error for damaged files
        raise GsanetError(
            f"{path} is damaged ({type(error).__name__}): delete it to start this run again, or restore a copy"
        ) from None
    if not isinstance(saved, dict) or not {"state", "config", *parts} <= saved.keys():
        raise GsanetError(f"{path} is not the checkpoint of a training run: delete it, or give this run another --out")
    return saved


def _content(state: TrainState, parts: dict[str, Any], config: dict[str, Any]) -> Checkpoint:
    content: Checkpoint = {"format": FORMAT, "state": vars(state), "config": config}
    if "optimiser" in parts:
        names = {id(parameter): name for name, parameter in parts["model"].named_parameters()}
        groups = parts["optimiser"].param_groups
        content["parameters"] = [names[id(parameter)] for group in groups for parameter in group["params"]]
    return {**content, **{name: part.state_dict() for name, part in parts.items()}}


def _reordered(saved: Checkpoint, new: Checkpoint) -> dict[str, Any]:
    """State dict of the saved optimizer in the order of the new one, matched by the names of parameters.

    PyTorch stores the moments by position. A parameter without saved moments starts without them.
    """
    moments = {saved["parameters"][position]: values for position, values in saved["optimiser"]["state"].items()}
    state = {position: moments[name] for position, name in enumerate(new["parameters"]) if name in moments}
    return {"state": state, "param_groups": new["optimiser"]["param_groups"]}
