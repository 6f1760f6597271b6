"""Values of ``--set``: TOML, in which text needs no quotes.

Shells remove quotes. Windows PowerShell 5.1 also removes the inner ones of ``'train.videos=[{path="mine"}]'``.
"""

import json
import re
from contextlib import suppress
from typing import Any

from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import FileFormatError, parse_toml

_LISTS_OF_NAMES = ("videos", "held_out", "cached_layers", "frozen_encoders", "dis")
"""Settings that also take names with commas between them, without brackets."""

_TOKEN = re.compile(r"""("(?:[^"\\]|\\.)*"|'[^']*'|[^][{},=\s"'][^][{},=]*)(\s*=)?""")
"""Quoted text or a bare word in a list or table. An equals sign follows a key."""


def parse_value(name: str, text: str) -> Any:
    """Value of the setting *name*.

    Raises:
        GsanetError: a list or table is malformed.
    """
    start = text.lstrip()[:1]
    if start in ("[", "{"):
        try:
            return _parse_toml_value(_TOKEN.sub(_as_toml, text))
        except FileFormatError:
            raise GsanetError(
                f"--set {name}={text}: cannot read this list or table. Check its brackets, or write names without "
                "them, as in --set train.videos=mine --set train.held_out=bear,walk"
            ) from None
    if name.rpartition(".")[2] in _LISTS_OF_NAMES and start not in ('"', "'"):
        return [item.strip() for item in text.split(",") if item.strip()]
    return _parse_scalar(text)


def _as_toml(token: re.Match[str]) -> str:
    value = None if token[2] else _parse_scalar(token[1].rstrip())
    return json.dumps(value, ensure_ascii=False) if isinstance(value, str) else token[0]


def _parse_scalar(text: str) -> Any:
    with suppress(FileFormatError):
        value = _parse_toml_value(text)
        # In a Windows path such as "C:\temp", a backslash is no escape.
        if not (isinstance(value, str) and re.search(r"[\b\t\n\f\r\x1b]", value)):
            return value
    return re.sub(r'^"(.*)"$', r"\1", text)


def _parse_toml_value(text: str) -> Any:
    return parse_toml(f"value = {text}", "--set")["value"]
