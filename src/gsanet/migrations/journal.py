"""Converts the journals of runs that earlier releases have stopped."""

from collections.abc import Mapping
from typing import Any

from gsanet.migrations.options import migrate_options

FORMAT = 2
"""gsanet 0.5 stored its version instead of the format 1. The options of that format have ``fovea``."""


def migrate_header(stored: Mapping[str, Any]) -> dict[str, Any]:
    """The header of a journal in the current format."""
    if stored.get("format", 1) != 1:
        return dict(stored)
    header = {name: value for name, value in stored.items() if name != "version"}
    header["format"] = FORMAT
    if "summary" in header:  # of a correction, whose records now say which masks it follows
        header.pop("masks", None)
    if "options" in header:
        header["options"] = migrate_options(header["options"])
    return header


def migrate_record(stored: Mapping[str, Any]) -> dict[str, Any]:
    """The values of a record. gsanet 0.5 stored the backdrop of each frame, and no decision for its shot."""
    if "shot_backdrop" in stored:
        return dict(stored)
    decision = None
    if backdrop := stored.get("backdrop"):
        kind = "filmed" if not backdrop["is_drawn"] else "drawn_screen" if backdrop["is_key"] else "drawn"
        decision = [kind] if kind == "drawn" else [kind, backdrop["color"]]
    return {**stored, "shot_backdrop": decision}
