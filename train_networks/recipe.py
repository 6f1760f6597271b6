"""Reads the recipe of a run."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Literal

from gsanet.training.config import apply_change, merged
from gsanet.utils.config import (
    NonNegativeFloat,
    NonNegativeInt,
    PositiveFloat,
    PositiveInt,
    Probability,
    config_dataclass,
    parse_config,
)
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_toml

RECIPE = Path(__file__).with_name("recipe.toml")


@config_dataclass
class RunSettings:
    """The table ``run``."""

    model: Literal["lite", "free"]
    """It decides what the networks learn from (:mod:`train_networks.training_data`)."""
    seed: NonNegativeInt
    device: Literal["auto", "cpu", "cuda"]
    checkpoint_minutes: NonNegativeFloat
    workers: NonNegativeInt | None = None
    """Processes that render. None: one for each core but the first."""


@config_dataclass
class LoopSettings:
    """The table of a stage that trains. A sample is a pair of frames, or four frames for propagation."""

    samples: PositiveInt
    """Of the whole stage."""
    batch: PositiveInt
    """Samples of a step."""
    lr: PositiveFloat
    warmup: PositiveInt
    """Steps in which the learning rate rises."""
    ema: Probability
    """Decay of the moving average. The checkpoint has the average."""
    window: PositiveInt
    """Clips that the device holds. The uses of a clip are spread over them."""
    validate_every: PositiveInt
    """In samples."""
    validation: PositiveInt
    """Samples of each validation set, at least."""
    uses: PositiveInt = 8
    """Samples from one clip, at most."""

    @property
    def steps(self) -> int:
        """Of the whole stage."""
        return -(-self.samples // self.batch)


@config_dataclass
class ChoiceSettings:
    """The table ``choice``."""

    clips: PositiveInt
    """Rendered ones, beside the real clips."""


@config_dataclass
class Recipe:
    """All settings of a run."""

    run: RunSettings
    tracker: LoopSettings
    propagation: LoopSettings
    matting: LoopSettings
    choice: ChoiceSettings


def read_recipe(files: Sequence[Path] = (), changes: Sequence[str] = ()) -> Recipe:
    """The settings of :data:`RECIPE`, replaced by those of each of the *files*, and then by the *changes*.

    Args:
        changes: ``table.key=value``.

    Raises:
        GsanetError: a file is missing, or a setting is unknown or invalid.
    """
    tables: dict[str, Any] = {}
    for file in (RECIPE, *files):
        if not file.is_file():
            raise GsanetError(f"there is no recipe {file}")
        tables = merged(tables, parse_toml(file.read_text(encoding="utf-8-sig"), file.name))
    for change in changes:
        apply_change(tables, change)
    return parse_config(Recipe, tables)
