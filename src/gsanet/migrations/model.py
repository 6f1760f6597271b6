"""Names the networks that earlier releases found beside a tracker, by the suffixes of their files."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

FORMAT = 2
"""Of ``model.json``. Format 1 has no number in the file, and names only the decoder of the tracker."""


def migrate_model(stored: Mapping[str, Any], folder: Path) -> dict[str, Any]:
    """The values of the ``model.json`` in a *folder*, in the current format. They may lack ``propagation``."""
    if "format" in stored or not isinstance(stored.get("tracker"), str):
        return dict(stored)
    return {**stored, **networks_beside(folder.absolute() / stored["tracker"])}


def networks_beside(decoder: Path) -> dict[str, Any]:
    """The keys ``tracker`` and ``propagation`` of a model with this *decoder*, as far as their files exist."""
    parts = {"encoder": ".encoder.onnx", "detector": ".things.onnx", "choice": ".things.json"}
    files = {name: file for name, suffix in parts.items() if (file := decoder.with_suffix(suffix)).is_file()}
    networks = {"tracker": {"decoder": decoder, **files}}
    if (propagation := decoder.with_suffix(".propagation.onnx")).is_file():
        networks["propagation"] = {"encoder": propagation.with_suffix(".encoder.onnx"), "decoder": propagation}
    return networks
