"""Recipe of a run that continues.

A packaged recipe may change between releases. The recipe in the run folder therefore takes its place. Files of the
user, ``--set`` and options still apply.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path, PureWindowsPath
from typing import Any

from gsanet.model.config import GSANetConfig
from gsanet.training.recipes import RecipeValues, read_with_parents
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import read_json

RECIPE = "recipe.toml"
"""File in the folder of a run with its recipe."""

_HARDWARE = ("accelerator", "devices", "nodes")
"""Settings that each command chooses again. A run may continue on another machine."""


def with_stored_recipe(recipes: Sequence[RecipeValues], changes: Sequence[str], run: Path) -> list[RecipeValues] | None:
    """Replace the packaged ones of *recipes* by the recipe of the *run*. Without *recipes*, it replaces the defaults.

    Returns:
        None if *recipes* hold as they are: the run is new, they are all files of the user, or the user asks for another
        recipe. The checkpoint then refuses settings that differ.
    """
    own = [recipe for recipe in recipes if not recipe.is_packaged]
    if not ((run / "last.pt").is_file() and (run / RECIPE).is_file()) or 0 < len(own) == len(recipes):
        return None
    if not _was_started_with(run, recipes[-1].name if recipes else None, changes):
        return None
    try:
        *parents, stored = read_with_parents(run / RECIPE)
    except GsanetError:  # the run writes the file again
        return None
    values = {name: value for name, value in stored.values.items() if name not in _HARDWARE}
    if parents or not isinstance(values.get("model"), dict):  # a user wrote the file
        return None
    if not Path(str(values.get("data", ""))).is_dir():
        del values["data"]
    # Settings that are newer than the run must not come from a variant.
    values["model"] = GSANetConfig().to_dict() | values["model"]
    return [RecipeValues(stored.name, values), *own]


def _was_started_with(run: Path, name: str | None, changes: Sequence[str]) -> bool:
    """Whether the recorded commands of a run have this recipe and model variant. True for a run of a Python program."""
    commands: list[str] = []
    with suppress(OSError, GsanetError):
        commands = [str(entry.get("command")) for entry in read_json(run / "environment.json", list[dict[str, Any]])]
    history = "\n".join(command for command in commands if re.match(r"\S+ (pretrain|train)\b", command))
    # A command names a recipe by its name or by its path.
    names = {_stem(path) for path in re.findall(r"""--config[ =]('.*?'|".*?"|\S+)""", history)}
    has_variant = all(change in history for change in changes if change.startswith("model.variant"))
    return not history or (has_variant and (name is None or _stem(name) in names))


def _stem(path: str) -> str:
    return PureWindowsPath(path.strip("'\"")).stem  # splits at both kinds of slashes
