"""Paths that users name, unused names, and the cache folder."""

import os
import re
from contextlib import suppress
from itertools import chain, count
from pathlib import Path
from unicodedata import normalize

from platformdirs import user_cache_path


def is_url(path: str) -> bool:
    """Whether *path* is a URL of remote storage, such as ``s3://bucket/masks``, and not an existing local path."""
    return re.match(r"[A-Za-z][A-Za-z0-9+.-]+(::|://)", path) is not None and not Path(path).exists()


def find_path(text: str) -> str:
    """Path that a user means. ``~`` is the home folder, also where shells do not replace it: ``--out=~/masks``.

    Umlauts have two forms in Unicode. If there is no file with the typed one, a file with the other one is used.
    """
    path = os.path.expanduser(text)  # noqa: PTH111 - Path.expanduser() raises an error for a file called ~1.mp4
    with suppress(OSError, ValueError):
        return path if path.isascii() or is_url(path) else str(_in_any_form(Path(path)))
    return path


def _in_any_form(path: Path) -> Path:
    if path.exists() or path == path.parent:
        return path
    folder, name = _in_any_form(path.parent), normalize("NFC", path.name)
    return next((file for file in folder.iterdir() if normalize("NFC", file.name) == name), path)


def unused_path(path: Path) -> Path:
    """*path* if nothing has this name. Otherwise the first free one of ``NAME-2.SUFFIX``, ``NAME-3.SUFFIX``, ..."""
    numbered = (path.with_stem(f"{path.stem}-{number}") for number in count(2))
    return next(free for free in chain([path], numbered) if not os.path.lexists(free))


VARIABLE = "GSANET_CACHE"
"""Environment variable with the path of another cache folder."""


def cache_folder() -> Path:
    """Cache folder: :data:`VARIABLE`, or else ``gsanet`` in the user's cache folder. It may not exist yet."""
    custom_path = os.environ.get(VARIABLE)
    return Path(custom_path).expanduser().absolute() if custom_path else user_cache_path("gsanet", appauthor=False)
