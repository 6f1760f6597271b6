"""Placeholders in the path of an output file: ``{name}`` is the clip, and ``{id}`` an object."""

import glob
import os
import re
from dataclasses import dataclass
from pathlib import Path

from gsanet.utils.errors import GsanetError

NAME, ID = "{name}", "{id}"

_BRACES = re.compile(r"(\{\{|\}\}|\{[^{}]*\})")


@dataclass(frozen=True)
class FileName:
    """Path of the output of one clip, in the parts before, between and after each ``{id}``."""

    parts: tuple[str, ...]

    @classmethod
    def parse(cls, path: str | os.PathLike[str], clip: str) -> "FileName":
        """Fills in the name of the *clip*. Doubled braces are single ones, and existing folders keep their names.

        Raises:
            GsanetError: the path has another name in braces.
        """
        if isinstance(path, FileName):
            return path
        folders = (str(folder) for folder in Path(path).parents if folder.name and os.access(folder, os.F_OK))
        parts = [next((folder for folder in folders if NAME not in folder and ID not in folder), "")]
        replacements = {NAME: clip, "{{": "{", "}}": "}"}
        for text in _BRACES.split(str(Path(path)).removeprefix(parts[0])):
            if text == ID:
                parts.append("")
            elif text in replacements or not _BRACES.fullmatch(text):
                parts[-1] += replacements.get(text, text)
            else:
                raise GsanetError(f"{text} in {path} is unknown: use {NAME} or {ID}, or {{{text}}} to keep the braces")
        return cls(tuple(parts))

    def __fspath__(self) -> str:
        return ID.join(self.parts)

    @property
    def has_id(self) -> bool:
        """Whether each object gets a file."""
        return len(self.parts) > 1

    @property
    def folder(self) -> Path:
        """The innermost folder that has the files of all objects."""
        return Path(self.parts[0] + ID).parent

    def path(self, id: int | None) -> Path:
        """The file of an object. Without ``{id}``, the only file."""
        return Path(str(id).join(self.parts))

    def existing(self) -> list[Path]:
        """The files that a run may replace."""
        pattern = re.compile(r"[1-9]\d*".join(map(re.escape, self.parts)))
        names = glob.glob("*".join(map(glob.escape, self.parts)))  # noqa: PTH207 - Path.glob takes no absolute pattern
        return sorted(Path(name) for name in names if pattern.fullmatch(name))
