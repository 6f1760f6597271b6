"""Reads text, JSON and TOML files that users or other programs wrote.

All files from outside go through this module. It handles encodings, size, nesting and the types of values.
"""

import json
import logging
import tomllib
from collections.abc import Callable
from pathlib import Path
from typing import Any

from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_NESTING, MAX_TEXT_BYTES

log = logging.getLogger("gsanet")


class FileFormatError(GsanetError, ValueError):
    """A file has another format than expected."""


def read_text(path: Path, max_bytes: int = MAX_TEXT_BYTES, *, legacy: bool = True) -> str:
    """Text of a file, as :func:`decode_text`.

    Raises:
        GsanetError: the file is missing, unreadable, larger than *max_bytes*, or not text.
    """
    try:
        with path.open("rb") as file:
            data = file.read(max_bytes + 1)
    except OSError as error:
        raise GsanetError(f"cannot read {path}: {error.strerror or error}") from None
    if len(data) > max_bytes:
        raise GsanetError(f"{path} is larger than {max_bytes / 1e6:.0f} MB, the limit for this kind of file")
    return decode_text(data, str(path), legacy=legacy)


def decode_text(data: bytes, name: str, *, legacy: bool = True) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, with or without a byte-order mark.

    Other text is decoded as Windows-1252, with a warning. Detectors such as ``charset_normalizer`` misread short lists
    of names, even if they may choose only among these encodings.

    Args:
        name: the file, for messages.
        legacy: accept Windows-1252.

    Raises:
        FileFormatError: *data* is not text.
    """
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        try:
            text = data.decode("cp1252" if legacy else "utf-8")
        except UnicodeDecodeError:
            raise FileFormatError(f"{name} is not text in UTF-8 (line {line}): save it as UTF-8") from None
        log.warning("%s is not UTF-8 (line %d): read as Windows-1252. Save it as UTF-8 to be sure", name, line)
    if "\0" in text:
        raise FileFormatError(f"{name} is a binary file, not text")
    return text


def read_json[T = Any](path: Path, schema: type[T] | None = None) -> T:
    """Content of a JSON file, as :func:`parse_json`.

    Raises:
        GsanetError: as :func:`read_text` and :func:`parse_json`.
    """
    return parse_json(read_text(path), str(path), schema)


def parse_json[T = Any](text: str | bytes, name: str, schema: type[T] | None = None) -> T:
    """Parse JSON.

    Args:
        text: bytes are decoded with :func:`decode_text`.
        name: the file, for messages.
        schema: type of the result, such as a dataclass or ``list[int]``. It is checked with pydantic.

    Raises:
        FileFormatError: it is not JSON, is nested too deeply, or does not match *schema*.
    """
    value = _parse(json.loads, decode_text(text, name) if isinstance(text, bytes) else text, name, "JSON")
    return value if schema is None else check_schema(value, name, schema)


def parse_toml(text: str, name: str) -> dict[str, Any]:
    """Parse TOML.

    Args:
        name: the file, for messages.

    Raises:
        FileFormatError: it is not TOML, or is nested too deeply.
    """
    return _parse(tomllib.loads, text, name, "TOML")


def check_schema[T](value: Any, name: str, schema: type[T]) -> T:
    """Check plain values against a type, and convert them to it.

    Args:
        name: the file, for messages.
        schema: as for :func:`parse_json`. Unknown keys are ignored.

    Raises:
        FileFormatError: names the first value of another type.
    """
    from pydantic import TypeAdapter, ValidationError  # imported late: this takes a tenth of a second

    from gsanet.utils.config import ConfigError, find_problems

    try:
        return TypeAdapter(schema).validate_python(value)
    except ValidationError as error:
        raise FileFormatError(f"{name}: {ConfigError(find_problems(error))}") from None


def _parse[T](parser: Callable[[str], T], text: str, name: str, format: str) -> T:
    try:
        value = parser(text)
        if _depth(value) > MAX_NESTING:
            raise RecursionError
    except (json.JSONDecodeError, tomllib.TOMLDecodeError) as error:
        raise FileFormatError(f"{name} is not {format} ({error})") from None
    except ValueError:  # an integer of more than 4300 digits
        raise FileFormatError(f"{name} is not valid: it has a number with too many digits") from None
    except RecursionError:
        raise FileFormatError(f"{name} has more than {MAX_NESTING} lists or tables inside each other") from None
    return value


def _depth(value: Any) -> int:
    """Number of lists and tables inside each other."""
    if not isinstance(value, dict | list):
        return 0
    return 1 + max(map(_depth, value.values() if isinstance(value, dict) else value), default=0)
