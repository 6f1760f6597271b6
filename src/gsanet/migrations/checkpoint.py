"""Migrations of ``last.pt``, the checkpoint of a run, from the formats of earlier versions.

A new format needs a higher :data:`FORMAT`, a migration from the format before it, and runs of the last release in
``tests/released``.
"""

from typing import Any

from gsanet.migrations.recipe import migrate_stage
from gsanet.migrations.weights import current_name

Checkpoint = dict[str, Any]
"""Content of ``last.pt``: ``format``, ``state``, ``config``, ``parameters``, and one state dict per part of a run."""

FORMAT = 2

_STATISTICS = ("running_mean", "running_var")
"""Floating-point buffers of batch norms. The optimizer does not update them."""


def migrate(saved: Checkpoint, new: Checkpoint) -> Checkpoint:
    """Convert the content of a checkpoint to the current format.

    Args:
        saved: content of the file, in any earlier format.
        new: what the same run saves before its first step. Tensors that the earlier format lacks come from here.
    """
    if "format" not in saved:
        saved = _from_1(saved, new)
    config = {name: _with_required_videos(migrate_stage(value)) for name, value in saved["config"].items()}
    return {**saved, "config": config}


def _with_required_videos(table: Any) -> Any:
    """Complete the datasets in the table of a stage. Up to revision 0388be68, they had no setting ``optional``."""
    if not isinstance(table, dict) or "videos" not in table:
        return table
    return {**table, "videos": [{"optional": False, **source} for source in table["videos"]]}


def _from_1(saved: Checkpoint, new: Checkpoint) -> Checkpoint:
    """Rename tensors, add the edge head, and name the parameters of the optimizer.

    Format 1 has no number in the file. Revisions f62eafd to 6fc2cfd wrote it.

    The edge head starts with its initial weights. Its last layer is zero, so the prediction does not change. The
    optimizer has no moments for it and starts them at its first step.
    """
    weights = {
        part: {
            **{name: tensor for name, tensor in new[part].items() if name.startswith("edges.")},
            **{current_name(name): tensor for name, tensor in saved[part].items()},
        }
        for part in ("model", "average")
    }
    config = dict(saved["config"])
    if "pretrained" not in config and _is_pretrained(config) and _is_pretrained(new["config"]):
        # The text counts the tensors of the pretrained model. That number depends on the version.
        config["started_from"] = new["config"]["started_from"]
    return {**saved, **weights, "format": 2, "config": config, "parameters": _optimizer_order(saved["model"])}


def _is_pretrained(config: dict[str, Any]) -> bool:
    return str(config["started_from"]).startswith("pretrained, ")


def _optimizer_order(model: dict[str, Any]) -> list[str]:
    """Current names of the parameters, in the order in which format 1 gave them to the optimizer.

    The order is that of the model, group by group: backbone or not, more than one dimension or not.
    """
    groups: dict[tuple[bool, bool], list[str]] = {}
    for name, tensor in model.items():
        if tensor.is_floating_point() and not name.endswith(_STATISTICS):
            groups.setdefault((".backbone." in name, tensor.dim() > 1), []).append(current_name(name))
    return [name for group in groups.values() for name in group]
