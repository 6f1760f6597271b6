"""Converts the options of a run, as summaries, journals and jobs of earlier releases have stored them."""

from collections.abc import Mapping
from typing import Any


def migrate_options(options: Mapping[str, Any]) -> dict[str, Any]:
    """The *options* that still exist. ``fovea`` had no effect in the last releases that stored it."""
    return {name: value for name, value in options.items() if name != "fovea"}
