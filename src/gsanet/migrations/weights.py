"""Converts the names and the metadata in weights files of earlier releases."""

import re
from collections.abc import Mapping
from typing import Any

_ADDED_SETTINGS = ("frozen_encoders", "vote", "flow_size", "free_weights")

_DIS = {"medium": "dis", "sharp": "dis-sharp", "fine": "dis-fine", "fast": "dis-fast", "ultrafast": "dis-ultrafast"}
_FLOW_METHODS = (*_DIS.values(), "raft-small", "raft-large")

_ADDED_TO_TRACKER = (
    "key.",
    "sharpness",
    "recall.",
    "clicks.",
    "blocks.2.",
    "around_clicks.",
    "neighbors.",
    "scores.",
    "tasks",
    "detected.",
)
"""Beginnings of the names of the tensors that earlier trackers lack."""


def migrate_tracker[Tensor](stored: Mapping[str, Tensor], initial: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """The *stored* tensors of a tracker, with the *initial* ones of later layers. These change no mask."""
    return {name: tensor for name, tensor in initial.items() if name.startswith(_ADDED_TO_TRACKER)} | dict(stored)


def current_name(name: str) -> str:
    """Current name of a tensor. gsanet 0.1 named the convolution after the similarity maps by its stage."""
    return re.sub(r"^(rgb|flow)_stage3\.", r"\1_slots.enrich.", name)


def hashed_settings(config: Mapping[str, Any]) -> dict[str, Any]:
    """The settings of a model that its hash covers. Stored runs have hashes from before some settings were added."""
    return {name: value for name, value in config.items() if value or name not in _ADDED_SETTINGS}


def migrate_training_info(info: Mapping[str, Any]) -> dict[str, Any]:
    """The metadata of a training with the key ``flow``, its flow methods, if it has used any.

    The first releases stored only the recipe, and the method of flow images in a sentence about each dataset.
    """
    settings = info.get("recipe", {}).get("train", {}).get("flow")
    if "flow" in info or settings is None:
        return dict(info)
    if settings.get("gaps"):
        presets = settings.get("dis", ["medium"])
        return {**info, "flow": [method for preset, method in _DIS.items() if preset in presets]}
    named = {sentence.rpartition("flow: ")[2].partition(",")[0] for sentence in info.get("data", [])}
    return {**info, "flow": [method for method in _FLOW_METHODS if method in named] or ["unknown method"]}
