"""Validation of settings: each error is one line that names the setting."""

import pickle
from dataclasses import field, replace
from pathlib import Path

import numpy as np
import pytest

from gsanet.utils.config import ConfigError, Name, NonNegativeFloat, PositiveInt, config_dataclass, parse_config
from gsanet.utils.errors import GsanetError


@config_dataclass
class Part:
    name: Name
    share: NonNegativeFloat = 1.0


@config_dataclass
class Settings:
    count: PositiveInt = 3
    parts: tuple[Part, ...] = ()
    part: Part = field(default_factory=lambda: Part("a"))

    def __post_init__(self):
        if self.count == 13:
            raise ValueError("count must not be 13, got 13")


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"count": 0}, "count should be greater than or equal to 1, got 0"),
        ({"count": "9"}, "count should be a valid integer, got '9'"),
        ({"count": 13}, "count must not be 13, got 13"),
        ({"cuont": 3}, "cuont is not a setting; did you mean count?"),
        ({"length": 3}, "length is not a setting; there are count, part, parts"),
        ({"part": 3}, "part should be an object, got 3"),
        ({"part": {}}, "part.name is missing"),
        ({"part": {"name": ""}}, "part.name should have at least 1 character, got ''"),
        ({"parts": {"name": "a"}}, "parts should be a valid array, got {'name': 'a'}"),
        ({"parts": [{"name": "a"}, {"name": "b", "share": -1}]},
         "parts[1].share should be greater than or equal to 0, got -1"),
        ({"parts": [{"name": "a", "shares": 1}]}, "parts[0].shares is not a setting; did you mean share?"),
        ({"count": 0, "part": {"name": 1}},
         "count should be greater than or equal to 1, got 0; part.name should be a valid string, got 1"),
        ({"parts": 5 * [{"name": 1}]},
         "; ".join(f"parts[{i}].name should be a valid string, got 1" for i in (0, 1, 2)) + " and 2 more"),
        ({"count": "x" * 500}, f"count should be a valid integer, got '{'x' * 76}..."),
    ],
)  # fmt: skip
def test_invalid_settings(values, message):
    with pytest.raises(GsanetError) as caught:
        parse_config(Settings, values)
    assert str(caught.value) == message


def test_tables_and_lists_become_dataclasses_and_tuples():
    settings = parse_config(
        Settings, {"count": np.int64(4), "parts": [{"name": Path("a/b")}], "part": {"name": "c", "share": 2}}
    )
    assert settings == Settings(4, (Part(str(Path("a/b"))),), Part("c", 2.0))
    assert type(settings.part.share) is float


def test_constructors_raise_the_same_errors():
    for create in (lambda: Settings(0), lambda: Settings(count=0), lambda: replace(Settings(), count=0)):
        with pytest.raises(ConfigError, match=r"^count should be greater than or equal to 1, got 0$"):
            create()
    with pytest.raises(ConfigError, match=r"^parts should be a valid tuple, got "):
        Settings(parts=[Part("a")])


def test_settings_and_errors_can_be_pickled():
    assert pickle.loads(pickle.dumps(Settings())) == Settings()
    with pytest.raises(ConfigError) as caught:
        Settings(0)
    assert str(pickle.loads(pickle.dumps(caught.value))) == str(caught.value)


def test_the_name_of_a_file_need_not_be_utf_8():
    name = b"caf\xe9.png".decode(errors="surrogateescape")
    settings = parse_config(Settings, {"part": {"name": Path(name)}, "parts": [{"name": name}]})
    assert settings.part == settings.parts[0] == Part(name) and settings.part.name == name
    with pytest.raises(ConfigError, match=r"^count should be a valid integer, got .*not UTF-8"):
        parse_config(Settings, {"count": name})
