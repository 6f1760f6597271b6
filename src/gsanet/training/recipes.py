"""Recipe files: packaged recipes by name, and files of the user.

This module returns their text and their values. :mod:`gsanet.training.config` merges and validates the values.
"""

import os
from importlib import resources
from pathlib import Path
from typing import Any, NamedTuple

from gsanet.migrations.recipe import migrate_recipe
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import FileFormatError, parse_toml, read_text

EXTENDS = "extends"
"""Key that names the parent of a recipe."""

_ENDING = ".toml"


class Recipe(NamedTuple):
    """Recipe name and text."""

    name: str
    """Value for ``--config``: the name of a packaged recipe, such as ``lite``, or a path."""
    text: str
    file: str
    """Path of the file."""
    is_packaged: bool = False

    @property
    def summary(self) -> str:
        """First line of the recipe, if it is a comment."""
        first = self.text.partition("\n")[0]
        return first.lstrip("# ").rstrip() if first.startswith("#") else ""


class RecipeValues(NamedTuple):
    """Settings that one recipe states itself."""

    name: str
    values: dict[str, Any]
    is_packaged: bool = False


def packaged_recipes() -> list[Recipe]:
    """List the packaged recipes, sorted by name."""
    folder = resources.files("gsanet") / "recipes"
    files = [file for file in folder.iterdir() if file.name.endswith(_ENDING)]
    return sorted(
        Recipe(file.name.removesuffix(_ENDING), file.read_text("utf-8"), str(file), is_packaged=True) for file in files
    )


def find_recipe(name_or_path: str | os.PathLike[str]) -> Recipe:
    """Read a recipe file, or find a packaged recipe of that name.

    Raises:
        GsanetError: there is no such file or recipe, or the file is not UTF-8 text.
    """
    name = os.fspath(name_or_path)
    if not Path(name).is_file():
        recipes = {recipe.name: recipe for recipe in packaged_recipes()}
        packaged = recipes.get(name)
        if packaged is None:
            raise GsanetError(f"no recipe {name!r}: neither a file nor a packaged recipe ({', '.join(recipes)})")
        return packaged
    try:
        # TOML is always UTF-8. Another encoding could change the path of a dataset.
        return Recipe(name, read_text(Path(name), legacy=False), name)
    except FileFormatError:
        raise GsanetError(f"cannot read the recipe {name}: it is not UTF-8 text") from None


def read_with_parents(name_or_path: str | os.PathLike[str]) -> list[RecipeValues]:
    """Read a recipe and its ancestors. Each parent precedes its child.

    Raises:
        GsanetError: a recipe is missing, is not TOML, or is its own ancestor.
    """
    recipe = find_recipe(name_or_path)
    chain: list[RecipeValues] = []
    files: set[Path] = set()
    while (file := Path(recipe.file).resolve()) not in files:
        files.add(file)
        values = migrate_recipe(parse_toml(recipe.text, recipe.name))
        parent = values.pop(EXTENDS, None)
        chain.insert(0, RecipeValues(recipe.name, values, recipe.is_packaged))
        if parent is None:
            return chain
        recipe = _find_parent(recipe, parent)
    raise GsanetError(f"{chain[0].name}: {EXTENDS} leads back to {recipe.name}: name another parent")


def _find_parent(child: Recipe, name: object) -> Recipe:
    """The packaged recipe of this name, or else a file relative to the *child*."""
    packaged = {recipe.name: recipe for recipe in packaged_recipes()}
    if isinstance(name, str):
        if name in packaged:
            return packaged[name]
        if (file := Path(child.file).parent / name).is_file():
            return find_recipe(file)
    raise GsanetError(
        f"{child.name}: {EXTENDS} must be a file, relative to this recipe, or a packaged recipe "
        f"({', '.join(packaged)}), got {name!r}"
    )
