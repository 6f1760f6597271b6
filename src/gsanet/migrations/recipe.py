"""Converts the recipes that runs of earlier releases have stored."""

from collections.abc import Mapping
from typing import Any

FORMAT = 2
"""Format 1 has no number in the file. It has a third stage, the table ``refine``, and its settings in every stage."""

_OF_THIRD_STAGE = ("images", "segments", "only_clicks", "video_share")


def migrate_recipe(values: Mapping[str, Any]) -> dict[str, Any]:
    """The *values* of a recipe file in the current format. Files of users have no number, and may copy an old run."""
    if "format" in values:
        return dict(values)
    stages = {name: migrate_stage(values[name]) for name in ("pretrain", "train") if name in values}
    return {name: value for name, value in values.items() if name != "refine"} | stages


def migrate_stage(table: Any) -> Any:
    """The *table* of a stage, without the settings of the third stage. They had no effect in the others."""
    if not isinstance(table, dict):
        return table
    return {name: value for name, value in table.items() if name not in _OF_THIRD_STAGE}
