"""Table of all commands, with their modules. ``gsanet --help`` shows them in this order and in these groups."""

from collections.abc import Sequence
from importlib import import_module

GROUPS = {
    "Segment": {
        "segment": "segment",
        "app": "desktop",
        "correct": "correct",
        "render": "render",
        "live": "live",
        "demo": "segment",
        "serve": "serve",
    },
    "Measure": {"score": "evaluate", "evaluate": "evaluate", "bench": "bench"},
    "Train": {
        **dict.fromkeys(("prepare", "flow"), "prepare"),
        **dict.fromkeys(("pretrain", "train", "adapt", "average", "recipes", "runs"), "train"),
    },
    "Models": {"info": "models", "export": "models", "import": "models"},
}
"""Heading -> command -> module of this package. Importing the module registers its commands with the app."""

FILES = {command: file for commands in GROUPS.values() for command, file in commands.items()}
"""Command -> module."""


def register(asked: Sequence[str] = ()) -> None:
    """Registers the command that the first word of *asked* names, or all commands, which takes 0.1 s.

    Args:
        asked: command line without the program.
    """
    name = asked[0] if asked else ""
    for file in [FILES[name]] if name in FILES else FILES.values():
        import_module(f"gsanet.cli.{file}")
