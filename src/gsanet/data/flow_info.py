"""Record of the method and settings that made a folder of optical flow, ``flow.json`` inside the folder.

Flow images of two methods look alike. The record keeps them apart, and a training run notes it.
"""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from gsanet.flow.dis import DIS_METHODS
from gsanet.migrations.weights import migrate_training_info
from gsanet.model_files.file_hash import hash_weights
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.utils.shell import quote_argument

FILE = "flow.json"
UNKNOWN = "unknown method"
_SETTINGS = ("method", "long_side", "iterations", "weights")
_REPLACING = "replacing"
"""Key that is set while files of another method are overwritten. An interrupted overwrite leaves a mixture."""

FlowInfo = dict[str, Any]
"""Name of the ``method``, and its settings that differ from the default."""


def flow_info(method: str, *, long_side: int | None = None, **settings: Any) -> FlowInfo:
    """Create the record of a method and its settings. Device, precision and batch size are left out.

    Raises:
        GsanetError: the weights file cannot be read.
    """
    weights = settings.get("weights")
    values = {
        "method": method,
        "long_side": long_side,
        "iterations": settings.get("iterations"),
        "weights": hash_weights(Path(weights)) if weights and Path(weights).is_file() else None,
    }
    return {name: value for name, value in values.items() if value is not None}


def read_flow_info(folder: Path) -> FlowInfo | None:
    """Read the record in *folder*; None if there is none.

    Raises:
        GsanetError: the file is damaged.
    """
    file = folder / FILE
    if not file.is_file():
        return None
    try:
        info = json.loads(file.read_text(encoding="utf-8"))
    except (OSError, ValueError) as error:
        raise GsanetError(f"{file} cannot be read ({error}): delete it, or replace the flow with --overwrite") from None
    if not isinstance(info, dict) or not isinstance(info.get("method"), str):
        raise GsanetError(f"{file} names no method: delete it, or replace the flow with --overwrite")
    return info


def method_of(folder: Path) -> str:
    """Method of the flow in *folder*, or :data:`UNKNOWN`."""
    info = read_flow_info(folder)
    return info["method"] if info else UNKNOWN


def flow_command(dataset: Path, flow: Path | None = None) -> str:
    """Command that writes the flow images of *dataset*: RAFT as in the paper, or the method of those in *flow*."""
    method = method_of(flow) if flow is not None else UNKNOWN
    return f"`gsanet flow {quote_argument(dataset)} --method {'raft-large' if method == UNKNOWN else method}`"


def dis_methods(presets: Sequence[str]) -> list[str]:
    """Flow methods with these presets of DIS."""
    return [method for method, preset in DIS_METHODS.items() if preset in presets]


def trained_flow(info: Mapping[str, Any]) -> list[str]:
    """Flow methods of a model's training; :data:`UNKNOWN` for flow images without a record.

    Args:
        info: metadata of the training, from the header of the weights. The result is empty if it has no flow.
    """
    of_paper = ["raft-large"] if "imported_from" in info else []
    return list(migrate_training_info(info).get("flow", of_paper))


def describe_flow(folder: Path) -> str:
    """Describe the method and its settings, such as ``raft-large, iterations 20``."""
    info = read_flow_info(folder)
    if info is None:
        return UNKNOWN
    mixed = ", partly of another method" if info.get(_REPLACING) else ""
    settings = "".join(f", {name} {info[name]}" for name in _SETTINGS[1:] if name in info)
    return f"{info['method']}{settings}{mixed}"


def require_same_flow(folder: Path, info: FlowInfo) -> None:
    """Check that flow in *folder* can be kept beside new flow.

    Raises:
        GsanetError: it is of another method or has other settings.
    """
    existing = read_flow_info(folder)
    if existing is not None and existing != info:
        expected = ", ".join(str(info[name]) if name == "method" else f"{name} {info[name]}" for name in info)
        raise GsanetError(
            f"{folder} holds flow of {describe_flow(folder)}, not {expected}: replace it with --overwrite, or write "
            "elsewhere with --out FOLDER"
        )


def write_flow_info(folder: Path, info: FlowInfo, *, replacing: bool = False) -> None:
    """Record *info* in *folder*. With *replacing*, the folder still holds flow of another method."""
    write_text(folder / FILE, json.dumps({**info, _REPLACING: True} if replacing else info) + "\n")
