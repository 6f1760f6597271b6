"""Flat frame names and DAVIS's lists of sequences."""

import pytest

from gsanet.data.layout import by_sequence, flat_name, listed_sequences, parse_flat_name


@pytest.mark.parametrize("sequence", ["bear", "bmx_bumps", "a_1", "größe", "with space"])
@pytest.mark.parametrize("number", [0, 7, 99999, 123456])
def test_flat_name_round_trip(sequence, number):
    parsed = parse_flat_name(flat_name(sequence, number))
    assert parsed is not None and (parsed["sequence"], int(parsed["number"])) == (sequence, number)


def test_frame_numbers_have_at_least_five_digits():
    assert flat_name("bear", 7) == flat_name("bear", "7") == "bear_00007"
    assert flat_name("bear", "0000007") == "bear_0000007"


@pytest.mark.parametrize("name", ["bear", "00007", "bear_", "bear-00007", "_7", "bear_7a"])
def test_other_names_are_not_parsed(name):
    assert parse_flat_name(name) is None
    assert by_sequence(["bear_00000", name]) is None


def test_by_sequence_keeps_the_order():
    grouped = by_sequence(["b_2", "a_00001", "b_10", "a_00000"])
    assert grouped == {"b": {"2": "b_2", "10": "b_10"}, "a": {"00001": "a_00001", "00000": "a_00000"}}
    assert grouped is not None and list(grouped) == ["b", "a"]


def test_sequence_lists_of_davis_2016_and_2017():
    assert listed_sequences(["swan", "", " duck ", "swan"]) == ["swan", "duck"]
    lines_2016 = ["/JPEGImages/480p/goat/00000.jpg /Annotations/480p/goat/00000.png", "JPEGImages/480p/cow/00000.jpg x"]
    assert listed_sequences(lines_2016) == ["goat", "cow"]
