"""Headers and records of the journals of earlier releases."""

from hypothesis import given
from hypothesis import strategies as st
from pydantic import TypeAdapter

from gsanet.migrations.journal import FORMAT, migrate_header, migrate_record
from gsanet.results.resume.settings import RunHeader
from gsanet.segment.backdrop.decision import ShotBackdrop

HEADERS = st.builds(
    lambda release, values: release | values,
    st.sampled_from([{"version": "0.5.0"}, {"format": 1}]),
    st.fixed_dictionaries(
        {
            "model": st.sampled_from(["lite", "free"]),
            "weights": st.sampled_from(["0123abcd", "free", None]),
            "options": st.fixed_dictionaries({"fovea": st.just("instead"), "threshold": st.floats(0.1, 0.9)}),
            "precision": st.just("float32"),
            "runtime": st.just("onnx"),
            "part": st.just({"start": 0.0, "end": None, "every": 1}),
            "source": st.none() | st.text("0123abcd"),
            "has_ids": st.booleans(),
        }
    ),
)

BACKDROPS = st.fixed_dictionaries(
    {"color": st.lists(st.integers(0, 255), min_size=3, max_size=3), "is_drawn": st.booleans(), "is_key": st.booleans()}
)


@given(HEADERS)
def test_an_old_header_is_valid_and_keeps_its_settings(stored):
    converted = migrate_header(stored)
    header = RunHeader.model_validate(converted)
    assert (header.format, header.source, header.has_ids) == (FORMAT, stored["source"], stored["has_ids"])
    assert header.options == {"threshold": stored["options"]["threshold"]}
    assert header.weights == stored["weights"]
    assert migrate_header(converted) == converted


@given(st.fixed_dictionaries({"index": st.integers(0)}, optional={"backdrop": BACKDROPS}))
def test_a_record_of_0_5_gets_the_decision_of_its_shot(stored):
    converted = migrate_record(stored)
    decision = TypeAdapter(ShotBackdrop | None).validate_python(converted["shot_backdrop"])
    assert (decision is None) == ("backdrop" not in stored)
    if decision is not None:
        assert (decision.kind == "filmed") != stored["backdrop"]["is_drawn"]
    assert converted.items() >= stored.items() and migrate_record(converted) == converted
