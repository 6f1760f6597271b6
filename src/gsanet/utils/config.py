"""Config dataclasses, their validation, and differences between two configs."""

import functools
import json
import os
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import field
from difflib import get_close_matches
from typing import Annotated, Any, NamedTuple, dataclass_transform, get_args

from pydantic import ConfigDict, Field, TypeAdapter, ValidationError, WrapValidator
from pydantic.dataclasses import dataclass
from pydantic_core import ErrorDetails

from gsanet.utils.errors import GsanetError

_SURROGATE = re.compile("[\ud800-\udfff]")
"""Python keeps the bytes of a file name that are not UTF-8 as such characters. Pydantic cannot read them."""

_ESCAPED = "not UTF-8"
"""Key of the table that takes the place of such a name in JSON."""


def _validate_name(value: Any, validate: Callable[[Any], str]) -> str:
    if isinstance(value, dict) and value.keys() == {_ESCAPED}:
        value = json.loads(str(value[_ESCAPED]))
    return value if isinstance(value, str) and _SURROGATE.search(value) else validate(value)


PositiveInt = Annotated[int, Field(ge=1)]
NonNegativeInt = Annotated[int, Field(ge=0)]
NonNegativeFloat = Annotated[float, Field(ge=0)]
PositiveFloat = Annotated[float, Field(gt=0)]
Probability = Annotated[float, Field(ge=0, le=1)]
Name = Annotated[str, Field(min_length=1), WrapValidator(_validate_name)]

_RULES = ConfigDict(extra="forbid", strict=True, allow_inf_nan=False, use_attribute_docstrings=True)
"""Strict validation: ``"9"`` and ``true`` are not accepted as numbers."""

_MAX_PROBLEMS = 3
"""Maximum number of problems in a message."""

_ABOUT_INPUT = re.compile(r"^\w+ (?=should )|(, got |, unable to | after validation).*")
"""Parts of a message of pydantic that the name and the value of the setting replace."""


class ConfigProblem(NamedTuple):
    """One invalid setting."""

    setting: str
    """Dotted name with list indices, such as ``train.videos[1].weight``."""
    problem: str
    """Allowed and actual value: ``should be greater than 0, got -5``."""

    def __str__(self) -> str:
        return f"{self.setting} {self.problem}".strip()


class ConfigError(GsanetError, ValueError):
    """Unknown settings or invalid values. The message is one line."""

    def __init__(self, problems: Sequence[ConfigProblem]) -> None:
        super().__init__(problems)
        self.problems = problems

    def __str__(self) -> str:
        more = f" and {len(self.problems) - _MAX_PROBLEMS} more" if len(self.problems) > _MAX_PROBLEMS else ""
        return "; ".join(map(str, self.problems[:_MAX_PROBLEMS])) + more


@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def config_dataclass[T](cls: type[T]) -> type[T]:
    """Makes *cls* a frozen dataclass that checks types and ranges, also in ``dataclasses.replace``.

    Its ``__post_init__`` can check more. It raises a ``ValueError`` whose message begins with the name of a field.

    Raises:
        ConfigError: in the constructor, for invalid values.
    """
    config_class: Any = dataclass(frozen=True, config=_RULES)(cls)
    pydantic_init = config_class.__init__

    @functools.wraps(pydantic_init)
    def init(self: T, *args: Any, **kwargs: Any) -> None:
        # Pydantic does not accept NumPy numbers.
        kwargs = {
            name: value.item() if getattr(value, "shape", None) == () else value for name, value in kwargs.items()
        }
        try:
            pydantic_init(self, *args, **kwargs)
        except ValidationError as error:
            raise ConfigError(find_problems(error, config_class)) from None

    config_class.__init__ = init
    return config_class


def parse_config[T](kind: type[T], values: Mapping[str, Any]) -> T:
    """Creates a config from plain JSON or TOML values, with lists for tuples and tables for nested configs.

    Args:
        kind: a class with the decorator :func:`config_dataclass`.

    Raises:
        ConfigError: a name is unknown, or a value has the wrong type or is out of range.
    """
    # In strict mode, pydantic only accepts a list as a tuple if it parses JSON.
    plain = json.loads(json.dumps(dict(values), default=_plain))
    try:
        return TypeAdapter(kind).validate_json(json.dumps(_escape(plain)))
    except ValidationError as error:
        raise ConfigError(find_problems(error, kind)) from None


def _escape(value: Any) -> Any:
    """A JSON *value* with a table in place of each text that is not UTF-8. A :data:`Name` converts it back."""
    if isinstance(value, dict):
        return {key: _escape(item) for key, item in value.items()}
    if isinstance(value, list):
        return [*map(_escape, value)]
    return {_ESCAPED: json.dumps(value)} if isinstance(value, str) and _SURROGATE.search(value) else value


def _plain(value: object) -> Any:
    """Converts paths and NumPy numbers for JSON. Other types, such as dates, become text."""
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    return value.item() if hasattr(value, "item") else str(value)


def find_problems(error: ValidationError, kind: type | None = None) -> list[ConfigProblem]:
    """Invalid settings of an error.

    Args:
        kind: a class with the decorator :func:`config_dataclass`, whose names the messages suggest.
    """
    errors = error.errors(include_url=False)
    # If all entries of a list are invalid, pydantic also reports the list as too short.
    parents = {details["loc"][:depth] for details in errors for depth in range(len(details["loc"]))}
    return [_problem(details, kind) for details in errors if details["loc"] not in parents]


def _problem(error: ErrorDetails, kind: type | None) -> ConfigProblem:
    error_type, location = error["type"], error["loc"]
    if kind is not None and location and isinstance(location[0], int):  # an argument without a name
        names = _names(kind, ())
        location = (names[location[0]] if location[0] < len(names) else f"argument {location[0] + 1}", *location[1:])
    setting = _dotted(location)
    if error_type == "value_error":
        field_name, _, message = str(error["ctx"]["error"]).partition(" ")
        return ConfigProblem(_dotted((*location, field_name)), message)
    if error_type in ("unexpected_keyword_argument", "unexpected_positional_argument"):
        names = _names(kind, location[:-1])
        similar_names = get_close_matches(str(location[-1]), names, 1)
        hint = f"did you mean {similar_names[0]}?" if similar_names else f"there are {', '.join(sorted(names))}"
        return ConfigProblem(setting, f"is not a setting; {hint}")
    if error_type == "missing":
        return ConfigProblem(setting, "is missing")
    return ConfigProblem(setting, f"{_ABOUT_INPUT.sub('', error['msg'])}, got {_shown(error['input'])}")


def _dotted(location: Sequence[str | int]) -> str:
    name = ""
    for key in location:
        name += f"[{key}]" if isinstance(key, int) else f".{key}" if name else key
    return name


def _names(kind: Any, location: Sequence[str | int]) -> list[str]:
    """Names of the settings at *location* in *kind*."""
    for key in location:
        kind = get_args(kind)[0] if isinstance(key, int) else kind.__pydantic_fields__[key].annotation
    return list(kind.__pydantic_fields__)


def _shown(value: object) -> str:
    text = repr(value)
    return text if len(text) <= 80 else f"{text[:77]}..."


def diff_settings(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[tuple[tuple[str, ...], Any, Any]]:
    """Yields (names, old value, new value) for each setting in *new* that differs from *old*.

    The names are the path to the setting, from the outermost table. Nested tables yield only their differences. If a
    nested table of *new* lacks a setting, its new value is None.
    """
    for name, new_value in new.items():
        old_value = old.get(name)
        if old_value == new_value:
            continue
        if isinstance(old_value, dict) and isinstance(new_value, dict):
            all_keys = {**new_value, **old_value}
            for names, old_item, new_item in diff_settings(old_value, {key: new_value.get(key) for key in all_keys}):
                yield (name, *names), old_item, new_item
        else:
            yield (name,), old_value, new_value
