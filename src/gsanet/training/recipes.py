"""Recipe files: packaged recipes by name, and files of the user.

This module returns their text. :mod:`gsanet.training.config` parses it.
"""

import logging
import os
from importlib import resources
from pathlib import Path
from typing import NamedTuple

from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import FileFormatError, read_text

_ENDING = ".toml"
_log = logging.getLogger("gsanet")


class Recipe(NamedTuple):
    """Recipe name and text."""

    name: str
    """Value for ``--config``: the name of a packaged recipe, such as ``lite``, or a path."""
    text: str
    file: str
    """Path of the file."""

    @property
    def summary(self) -> str:
        """First line of the recipe, if it is a comment."""
        first = self.text.partition("\n")[0]
        return first.lstrip("# ").rstrip() if first.startswith("#") else ""


def packaged_recipes() -> list[Recipe]:
    """List the packaged recipes, sorted by name."""
    folder = resources.files("gsanet") / "recipes"
    files = [file for file in folder.iterdir() if file.name.endswith(_ENDING)]
    return sorted(Recipe(file.name.removesuffix(_ENDING), file.read_text("utf-8"), str(file)) for file in files)


def find_recipe(name_or_path: str | os.PathLike[str]) -> Recipe:
    """Read a recipe file, or find a packaged recipe of that name.

    If the file ``recipes/lite.toml`` does not exist, this path means the packaged recipe ``lite``. Earlier versions had
    packaged recipes at such paths.

    Raises:
        GsanetError: there is no such file or recipe, or the file is not UTF-8 text.
    """
    name = os.fspath(name_or_path)
    if not Path(name).is_file():
        recipes = {recipe.name: recipe for recipe in packaged_recipes()}
        packaged = recipes.get(Path(name).stem if name.endswith(_ENDING) else name)
        if packaged is None:
            raise GsanetError(f"no recipe {name!r}: neither a file nor a packaged recipe ({', '.join(recipes)})")
        if name != packaged.name:
            _log.warning("no file %s: using the recipe %s of the package", name, packaged.name)
        return packaged
    try:
        # TOML is always UTF-8. Another encoding could change the path of a dataset.
        return Recipe(name, read_text(Path(name), legacy=False), name)
    except FileFormatError:
        raise GsanetError(f"cannot read the recipe {name}: it is not UTF-8 text") from None
