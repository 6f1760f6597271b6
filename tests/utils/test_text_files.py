"""Encodings and errors of text, JSON and TOML files."""

import codecs

import pytest

from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import decode_text, parse_json, parse_toml, read_json, read_text

TEXT = "bär\nboat\r\n"


@pytest.mark.parametrize(
    "data",
    [
        TEXT.encode(),
        codecs.BOM_UTF8 + TEXT.encode(),
        TEXT.encode("utf-16"),
        codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"),
        TEXT.encode("utf-16-le"),
        TEXT.encode("utf-32"),
        TEXT.encode("latin-1"),
    ],
)
def test_encodings(tmp_path, data):
    (tmp_path / "list.txt").write_bytes(data)
    assert read_text(tmp_path / "list.txt") == TEXT


@pytest.mark.parametrize("encoding", ["cp1252", "utf-8", "utf-16-le"])
@pytest.mark.parametrize("text", ["São Paulo", "ÉTÉ_À_NÎMES\n", "é\n", "½€\n"])
def test_short_texts_that_detectors_misread(text, encoding):
    """charset_normalizer 3.5 misreads or rejects the last three, even with ``cp_isolation``."""
    assert decode_text(text.encode(encoding), "list.txt") == text


def test_a_legacy_code_page_gives_a_warning(tmp_path, caplog):
    (tmp_path / "list.txt").write_bytes(b"a\ncaf\xe9\n")
    assert read_text(tmp_path / "list.txt") == "a\ncafé\n"
    assert "list.txt is not UTF-8 (line 2)" in caplog.text


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"PK\x03\x04\0\0\0\0\x08", "binary file"),
        (b"\x89PNG\r\n\x81\0", "not text"),
        (b"x" * 2000, "larger than"),
    ],
)
def test_files_without_text_are_errors(tmp_path, data, message):
    (tmp_path / "a").write_bytes(data)
    with pytest.raises(GsanetError, match=message) as caught:
        read_text(tmp_path / "a", max_bytes=1000)
    assert str(tmp_path / "a") in str(caught.value) and "\n" not in str(caught.value)


def test_a_missing_file_is_an_error(tmp_path):
    with pytest.raises(GsanetError, match=r"cannot read .*none\.json: No such file"):
        read_json(tmp_path / "none.json")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "is not JSON"),
        ("{", "is not JSON"),
        ("[" * 100_000, "inside each other"),
        ("[" * 101 + "]" * 101, "inside each other"),
        ("1" * 5000, "too many digits"),
        ('{"a": 1}', "should be a valid list"),
        ("null", "should be a valid list"),
        ('["x"]', r"\[0\] should be a valid integer, got 'x'"),
        ("[1.5]", r"\[0\] should be a valid integer, got 1.5"),
    ],
)
def test_json_of_another_shape_is_an_error(text, message):
    with pytest.raises(GsanetError, match=message) as caught:
        parse_json(text, "a.json", list[int])
    assert str(caught.value).startswith("a.json") and "\n" not in str(caught.value)


def test_json_of_the_expected_shape():
    assert parse_json(codecs.BOM_UTF8 + b"[1, 2]", "a.json", list[int]) == [1, 2]


@pytest.mark.parametrize("text", ["a =", "a = " + "[" * 200 + "]" * 200, "a = " + "[" * 5000])
def test_invalid_toml_is_an_error(text):
    with pytest.raises(GsanetError, match=r"^a\.toml ") as caught:
        parse_toml(text, "a.toml")
    assert "\n" not in str(caught.value)
