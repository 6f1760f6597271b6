"""Placeholders in the path of an output file: ``{name}`` is the clip, and ``{id}`` an object."""

import logging
import os
import re
import unicodedata
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from gsanet.video.inputs.clip_spec import whole_path

log = logging.getLogger("gsanet")

NAME, ID = "{name}", "{id}"

_BRACES = re.compile(r"(\{\{|\}\}|\{[^{}]*\})")

_TYPO = re.compile(r"\{\s*(ids?|names?|object|clip|file_?name|stem)\s*([:!].*)?\}", re.IGNORECASE)
"""Text in braces that was probably meant as a placeholder, such as ``{ID}`` or ``{id:02}``."""

_ID_DIGITS = re.compile(r"[1-9][0-9]{0,4}")


@dataclass(frozen=True)
class FileName:
    """Path of the output of one clip, in the parts before, between and after each ``{id}``."""

    parts: tuple[str, ...]

    @classmethod
    def parse(cls, path: str | os.PathLike[str], clip: str) -> FileName:
        """Fills in the name of the *clip*, and the home folder for ``~``. Doubled braces are single ones, and other
        braces are part of the name."""
        if isinstance(path, FileName):
            return path
        folder, texts = _split(path)
        parts, replacements = [folder], {NAME: clip, "{{": "{", "}}": "}"}
        for text in texts:
            if text == ID:
                parts.append("")
            else:
                parts[-1] += replacements.get(text, text)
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
        """The files that a run may replace. The file system decides whether letter case matters."""
        paths = map(self.path, self._possible_ids() if self.has_id else [1])
        return [path for path in paths if os.path.lexists(path)]

    def _possible_ids(self) -> list[int]:
        """The numbers at the place of the first ``{id}`` in the names of :attr:`folder`."""
        prefix, ids = _folded(Path(self.parts[0] + ID).name.removesuffix(ID)), set[int]()
        with suppress(OSError):  # the folder does not exist yet
            for name in (_folded(path.name) for path in self.folder.iterdir()):
                if name.startswith(prefix) and (digits := _ID_DIGITS.match(name, len(prefix))):
                    ids.update(int(digits[0][:end]) for end in range(1, len(digits[0]) + 1))  # as in {id}2024.mov
        return sorted(ids)


def matches_name(file: Path, path: str | os.PathLike[str]) -> bool:
    """Whether *file* is the output *path* of any clip or object."""
    clip = "\0"  # in no real name
    parts = FileName.parse(whole_path(Path(path)), clip).parts
    pattern = r"\d+".join(re.escape(_folded(part)).replace(clip, ".+") for part in parts)
    return re.fullmatch(pattern, _folded(str(whole_path(file)))) is not None


def warn_of_typos(path: str | os.PathLike[str]) -> None:
    """Logs a warning for each text in braces that looks like a placeholder, but is none."""
    for text in () if isinstance(path, FileName) else _split(path)[1]:
        if text not in (NAME, ID) and _TYPO.fullmatch(text):
            log.warning("%s in %s stays as it is: the placeholders are %s and %s", text, path, NAME, ID)


def _split(path: str | os.PathLike[str]) -> tuple[str, list[str]]:
    """The existing folder at the start of *path*, which keeps its name, and the rest, split at its braces."""
    whole = Path(os.path.expanduser(path))  # noqa: PTH111 - Path.expanduser() raises an error for a file called ~1.mp4
    folders = (str(folder) for folder in whole.parents if folder.name and os.access(folder, os.F_OK))
    start = next((folder for folder in folders if NAME not in folder and ID not in folder), "")
    return start, _BRACES.split(str(whole).removeprefix(start))


def _folded(name: str) -> str:
    """A name as Windows and macOS compare it."""
    return unicodedata.normalize("NFC", name).casefold()
