"""Converts the names and the metadata in weights files of earlier releases."""

import re
from collections.abc import Mapping
from typing import Any

_ADDED_SETTINGS = ("frozen_encoders", "vote", "flow_size", "free_weights")


def current_name(name: str) -> str:
    """Current name of a tensor. gsanet 0.1 named the convolution after the similarity maps by its stage."""
    return re.sub(r"^(rgb|flow)_stage3\.", r"\1_slots.enrich.", name)


def hashed_settings(config: Mapping[str, Any]) -> dict[str, Any]:
    """The settings of a model that its hash covers. Stored runs have hashes from before some settings were added."""
    return {name: value for name, value in config.items() if value or name not in _ADDED_SETTINGS}
