"""Training recipe: all settings of a run, read from a TOML file and changed with ``--set``."""

import logging
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import asdict, field, replace
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field

from gsanet.data.sample import FlowVariation
from gsanet.migrations.recipe import FORMAT
from gsanet.model.config import VARIANTS, GSANetConfig, variant
from gsanet.model_files.imagenet import pretrained_normalization
from gsanet.training.cluster import is_first
from gsanet.training.recipes import RecipeValues, read_with_parents
from gsanet.training.set_option import parse_value
from gsanet.training.stage_config import ONLY_IN_TRAIN, StageConfig, Unlimited
from gsanet.training.stored_recipe import RECIPE, with_stored_recipe
from gsanet.utils.config import (
    ConfigError,
    ConfigProblem,
    Name,
    NonNegativeInt,
    PositiveInt,
    config_dataclass,
    diff_settings,
    parse_config,
)
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.image_sequence import shorten_list

log = logging.getLogger("gsanet")


@config_dataclass
class TrainingConfig:
    """Training recipe: the model, the data, the two stages and the hardware."""

    format: Annotated[int, Field(ge=FORMAT, le=FORMAT)] = FORMAT
    """Version of the recipe's format. A run stores it, and recipes of users need none."""
    model: GSANetConfig = field(default_factory=lambda: VARIANTS["lite"])
    data: str = "data"
    """Folder that contains ``DUTS_train``, ``DUTS_val`` and ``DAVIS_train``; empty: the current folder."""
    backbone_weights: str = ""
    """Pretrained weights of the backbone: a file, or a repository on the hub (``facebook/dinov2-small``). A model of
    gsanet, such as ``lite``, gives the backbone of each stream. Empty: from an installed package or the hub. ``none``:
    random initial weights."""
    seed: Annotated[int, Field(ge=0, lt=2**44)] = 0
    """Seed of all random numbers. PyTorch's seeds are a million times larger and must fit in 64 bits."""
    precision: Literal["auto", "float32", "bfloat16", "float16"] = "auto"
    """``float32``, ``bfloat16``, ``float16`` (GPU) or ``auto``: bfloat16 if the processor supports it."""
    accelerator: Literal["auto", "cpu", "cuda", "mps"] = "auto"
    """``cpu``, ``cuda``, ``mps`` or ``auto``: a GPU if there is one."""
    devices: Name = "1"
    """Number of devices of each machine (``2``), or indices of GPUs (``0``, ``0,1``, ``cuda:1``); on a CPU, number of
    processes."""
    nodes: PositiveInt = 1
    """Number of machines."""
    norm: Literal["batch", "synchronised", "frozen"] = "batch"
    """Statistics of batch norms: ``batch``, separate in each process; ``synchronised`` between processes; or ``frozen``
    at their initial values."""
    threads: NonNegativeInt = 0
    """CPU threads of the network; 0 uses PyTorch's default."""
    workers: NonNegativeInt = 1
    """Loader processes; 0 loads in the training process."""
    log_every: PositiveInt = 25
    """Steps between entries of ``metrics.csv`` and TensorBoard."""
    checkpoint_minutes: Unlimited = 5.0
    """Maximum minutes between checkpoints; ``inf`` saves only when the run stops or ends."""
    pretrain: StageConfig = field(default_factory=lambda: StageConfig(group=1))
    train: StageConfig = field(
        default_factory=lambda: StageConfig(long_side=480, sizes=((224, 384),), flow=FlowVariation(global_motion=0.5))
    )

    def data_set(self, name: str) -> Path:
        """Folder of a dataset, below ``data`` or absolute.

        Raises:
            GsanetError: the folder does not exist.
        """
        folder = Path(self.data) / name  # an absolute path replaces ``data``
        if not folder.is_dir():
            raise GsanetError(
                f"no folder {folder}: set --data to the folder that contains {name}, or create it with `gsanet prepare`"
            )
        return folder

    def to_dict(self) -> dict[str, Any]:
        """Convert to plain types, for JSON or TOML."""
        return asdict(self)


def load_config(
    recipe: str | os.PathLike[str] | None = None,
    changes: Sequence[str] = (),
    options: Mapping[str, str | int] | None = None,
    *,
    run: Path | None = None,
) -> TrainingConfig:
    """Load a recipe and change single settings. Logs a warning for each setting that its stage ignores.

    Args:
        recipe: TOML file with the fields of :class:`TrainingConfig`, or the name of a packaged recipe
            (:func:`gsanet.training.recipes.find_recipe`). Its ``extends`` names its parent, and its ``model.variant``
            the variant to start from. None: all defaults.
        changes: ``key=value`` with a dotted key (``train.lr=3e-4``). See :mod:`gsanet.training.set_option`.
        options: values of fields that have their own command-line option, by field name.
        run: output folder. A run that continues there keeps its recipe (:mod:`gsanet.training.stored_recipe`).

    Raises:
        GsanetError: the recipe does not exist or is not TOML, or a setting is unknown or invalid. The message is one
            line and names the source of the setting: the recipe, ``--set`` or the option.
    """
    recipes = [] if recipe is None else read_with_parents(recipe)
    continued = None if run is None else with_stored_recipe(recipes, changes, run)
    config = _resolve(continued or recipes, changes, options or {})
    if is_first():
        _warn_of_ignored(config)
        if continued and recipes:
            with suppress(ConfigError):  # the changes may suit only the stored recipe
                _warn_of_differences(
                    config, continued[0].name, _resolve(recipes, changes, options or {}), recipes[-1].name
                )
    return config


def _resolve(
    recipes: Sequence[RecipeValues], changes: Sequence[str], options: Mapping[str, str | int]
) -> TrainingConfig:
    """Apply *recipes*, *changes* and *options* to the defaults, in this order."""
    values: dict[str, Any] = {}
    sources: dict[str, str] = {}
    for recipe in recipes:
        values = merged(values, deepcopy(recipe.values))
        sources |= dict.fromkeys(_dotted_names(recipe.values), recipe.name)
    for change in changes:
        name = apply_change(values, change)
        sources.pop(name, None)  # the last source of a table counts
        sources[name] = "--set"
    for name, value in options.items():
        values[name] = value
        sources[name] = f"--{name}"
    for stage in ("pretrain", "train"):
        if isinstance(table := values.get(stage), dict) and isinstance(table.get("videos"), list):
            table["videos"] = [{"path": video} if isinstance(video, str) else video for video in table["videos"]]
    try:
        base = TrainingConfig(model=_variant(values))
        return parse_config(TrainingConfig, merged(base.to_dict(), values))
    except ConfigError as error:
        recipe_name = recipes[-1].name if recipes else "the default recipe"
        raise ConfigError(_with_sources(error.problems, sources, recipe_name)) from None


def _dotted_names(values: Mapping[str, Any]) -> Iterator[str]:
    for name, value in values.items():
        yield from (f"{name}.{inner}" for inner in _dotted_names(value)) if isinstance(value, dict) else [name]


def _warn_of_ignored(config: TrainingConfig) -> None:
    """Default values give no warning, because the recipe of a run lists all settings."""
    for names, _, _ in diff_settings(TrainingConfig().to_dict(), config.to_dict()):
        if names[0] == "pretrain" and names[1] in ONLY_IN_TRAIN:
            log.warning("%s has no effect: this setting works only in [train]", ".".join(names))


def _warn_of_differences(stored: TrainingConfig, file: str, given: TrainingConfig, name: str) -> None:
    if changed := [".".join(names) for names, _, _ in diff_settings(given.to_dict(), stored.to_dict())]:
        log.warning("the run continues with %s, which differs from %s in %s", file, name, shorten_list(changed))


def apply_change(values: dict[str, Any], change: str) -> str:
    """Apply a ``key=value`` to *values* and return the key."""
    name, equals, text = change.partition("=")
    name = name.strip()
    if not name or not equals:
        raise GsanetError(f"--set takes key=value, got {change!r}")
    *path, last = name.split(".")
    for key in path:
        values = values.setdefault(key, {})
        if not isinstance(values, dict):
            raise GsanetError(f"--set {change}: {key} is not a table of settings")
    values[last] = parse_value(name, text)
    return name


def _variant(values: dict[str, Any]) -> GSANetConfig:
    """Model variant of the recipe. Removes its name from *values*, because it is not a field of the model.

    Another backbone brings its own normalization.
    """
    model = values.get("model")
    if not isinstance(model, dict):
        return VARIANTS["lite"]
    name = model.pop("variant", "lite")
    try:
        config = variant(str(name))
    except ValueError:
        allowed = f"must be one of {', '.join(VARIANTS)}, got {name!r}"
        raise ConfigError([ConfigProblem("model.variant", allowed)]) from None
    backbone = model.get("backbone")
    if isinstance(backbone, str) and backbone != config.backbone:
        return replace(config, **pretrained_normalization(backbone))
    return config


def keep_normalization(recipe: TrainingConfig, run: Path, pretrained: GSANetConfig | None) -> TrainingConfig:
    """Recipe with the mean and deviation of the run that it continues, or of its initial weights.

    They replace only the values of the encoder's pretraining. A run may have used those of its variant.
    """
    model = recipe.model
    if {"mean": model.mean, "std": model.std} != pretrained_normalization(model.backbone):
        return recipe
    previous = model_of_run(run) or pretrained
    return recipe if previous is None else replace(recipe, model=replace(model, mean=previous.mean, std=previous.std))


def model_of_run(run: Path) -> GSANetConfig | None:
    """Model settings in the recipe of a run folder. None if it has no recipe."""
    return _resolve(read_with_parents(run / RECIPE), (), {}).model if (run / RECIPE).is_file() else None


def merged(base: Mapping[str, Any], values: Mapping[str, Any]) -> dict[str, Any]:
    """Merge *values* into *base*. Tables are merged recursively; other values are replaced."""
    tables = {k: v for k, v in values.items() if isinstance(v, dict) and isinstance(base.get(k), dict)}
    return {**base, **values, **{name: merged(base[name], table) for name, table in tables.items()}}


def _with_sources(
    problems: Sequence[ConfigProblem], sources: Mapping[str, str], recipe_name: str
) -> list[ConfigProblem]:
    """Add the source of each invalid setting to its message: ``--set``, an option, or the recipe."""
    result: list[ConfigProblem] = []
    previous = ""
    for setting, message in problems:
        matches = [source for name, source in sources.items() if _part_of(setting, name) or _part_of(name, setting)]
        source = matches[-1] if matches else recipe_name
        result.append(ConfigProblem(setting if source == previous else f"{source}: {setting}", message))
        previous = source
    return result


def _part_of(setting: str, prefix: str) -> bool:
    return setting == prefix or setting.startswith((f"{prefix}.", f"{prefix}["))
