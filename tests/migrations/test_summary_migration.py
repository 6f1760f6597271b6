"""Summaries of earlier releases become valid ones of the current format, and keep their values."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet.migrations.summary import FORMAT, migrate_summary
from gsanet.results.store.summary import parse_summary, read_summary, write_summary
from gsanet.utils.errors import GsanetError
from summaries import REQUIRED, summary_text, summary_with

QUALITIES = st.sampled_from(["fast", "balanced", "best", "plain"])

OPTIONS = st.fixed_dictionaries(
    {},
    optional={
        "size": st.none() | st.integers(64, 1024),
        "flow": st.sampled_from(["dis", "dis-sharp", "gmflow", "none", "a/folder"]),
        "online": st.booleans(),
        "fovea": st.sampled_from(["off", "instead", "beside"]),
        "refine": st.sampled_from(["lite", "free"]),
        "hint": st.just("3,4"),
    },
)

OLD = st.fixed_dictionaries(
    {"options": OPTIONS, "saved": st.lists(st.sampled_from(["masks", "alpha", "composite"]), unique=True)},
    optional={
        "request": st.fixed_dictionaries({"quality": QUALITIES}),
        "given": st.fixed_dictionaries({"quality": QUALITIES}, optional={"fovea": st.just("off")}),
        "matting": st.sampled_from(["lite", "none", "0123abcd"]),
        "corrected": st.just(["00003"]),
        "source": st.text(),
        "a key of another program": st.integers(),
    },
).map(lambda values: REQUIRED | values)


@given(OLD)
def test_an_old_summary_opens_with_all_its_values(stored):
    summary = dict(parse_summary(json.dumps(stored).encode(), "summary.json"))
    for name in stored.keys() - {"backend", "request", "options", "given"}:
        assert summary[name] == stored[name]
    assert summary["options"].items() >= {(name, value) for name, value in stored["options"].items() if name != "fovea"}
    assert not any("fovea" in options for options in (summary["options"], summary["given"], *summary["other_given"]))


@given(OLD)
def test_a_summary_is_converted_only_once(stored):
    assert migrate_summary(migrate_summary(stored)) == migrate_summary(stored)


@given(stored=OLD)
def test_a_converted_summary_survives_writing(tmp_path_factory, stored):
    folder, summary = tmp_path_factory.getbasetemp(), summary_with(**stored)
    write_summary(folder, summary)
    assert dict(read_summary(folder)) == dict(summary)


def test_a_name_that_is_no_unicode_survives_writing(tmp_path):
    write_summary(tmp_path, summary_with(source="caf\udce9.mp4"))
    assert read_summary(tmp_path).source == "caf\udce9.mp4"


@pytest.mark.parametrize(
    ("values", "message"),
    [({"format": FORMAT + 1}, "a newer gsanet"), ({"options": 3}, "another type"), ({"frames": "many"}, "frames")],
)
def test_an_unreadable_summary_names_the_cause(tmp_path, values, message):
    (tmp_path / "summary.json").write_text(summary_text(**values))
    with pytest.raises(GsanetError, match=message):
        read_summary(tmp_path)
