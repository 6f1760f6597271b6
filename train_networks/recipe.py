"""Reads the recipe of a run."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from gsanet.training.config import TrainingConfig, apply_change, merged
from gsanet.utils.config import parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import parse_toml

RECIPE = Path(__file__).with_name("recipe.toml")

_SCALED = {"clips": 12, "steps": 2, "warmup": 1, "validate_every": 200, "validate_frames": 4}
"""The settings that ``--scale`` multiplies, each with its lowest result."""


class Recipe:
    """The tables of a recipe *file*. Missing settings are those of :data:`RECIPE`.

    Args:
        changes: ``table.key=value``. They are not scaled.
        scale: factor of the numbers of clips and steps, for a trial.

    Raises:
        GsanetError: a change names no table of the recipe.
    """

    def __init__(self, file: Path = RECIPE, changes: Sequence[str] = (), scale: float = 1) -> None:
        defaults, given = (parse_toml(own.read_text(encoding="utf-8"), own.name) for own in (RECIPE, file))
        self.tables: dict[str, Any] = merged(defaults, given)
        for table in self.tables.values():
            for key in table.keys() & _SCALED.keys():
                table[key] = max(_SCALED[key], round(scale * table[key]))
        for change in changes:
            if change.partition(".")[0] not in self.tables:
                raise GsanetError(f"--set {change}: begin with one of the tables {', '.join(self.tables)}")
            apply_change(self.tables, change)

    @property
    def model(self) -> str:
        """Name of the model. It decides what the networks learn from (:mod:`train_networks.training_data`)."""
        return str(self.tables["run"]["model"])

    def clips(self, stage: str) -> int:
        """Number of the clips that a *stage* renders."""
        return int(self.tables[stage]["clips"])

    def training(self, stage: str) -> TrainingConfig:
        """Settings of the training loop for a *stage*."""
        table = {key: value for key, value in self.tables[stage].items() if key != "clips"}
        values = {**self.tables["loop"], "model": table.pop("model", {}), "train": {"group": 1, **table}}
        return parse_config(TrainingConfig, merged(TrainingConfig().to_dict(), values))
