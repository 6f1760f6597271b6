"""Properties of the migrations of tensor names and training metadata."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet.data.flow_info import UNKNOWN, dis_methods, trained_flow
from gsanet.flow.dis import DIS_METHODS
from gsanet.flow.methods import METHODS
from gsanet.migrations.weights import current_name, hashed_settings, migrate_training_info

WORDS = st.sampled_from(["rgb_stage3", "flow_stage3", "rgb_stage2", "rgb_stage30", "decoder", "0", "weight"])
OLD_NAMES = st.lists(WORDS, min_size=2, max_size=4).map(".".join)

FLOW_SETTINGS = st.fixed_dictionaries(
    {"gaps": st.lists(st.integers(1, 3), max_size=2)},
    optional={"dis": st.lists(st.sampled_from([*DIS_METHODS.values()]), min_size=1)},
)
SENTENCES = st.sampled_from([*METHODS, UNKNOWN]).map("DAVIS_train: 8 frames; flow: {}, iterations 20".format)
OLD_INFOS = st.fixed_dictionaries(
    {"recipe": FLOW_SETTINGS.map(lambda flow: {"train": {"flow": flow}}), "step": st.integers()},
    optional={"data": st.lists(SENTENCES, max_size=3)},
)


@given(OLD_NAMES)
def test_a_tensor_is_renamed_once_and_only_at_its_start(old):
    new, (first, rest) = current_name(old), old.split(".", 1)
    renamed = {"rgb_stage3": "rgb_slots.enrich", "flow_stage3": "flow_slots.enrich"}
    assert new == f"{renamed.get(first, first)}.{rest}" == current_name(new)


@given(st.dictionaries(st.sampled_from(["channels", "square", "vote", "flow_size"]), st.integers(0, 2)))
def test_the_hash_covers_all_settings_except_unset_new_ones(config):
    hashed = hashed_settings(config)
    assert hashed.items() <= config.items() and hashed_settings(hashed) == hashed
    assert config.keys() - hashed.keys() == {name for name in ("vote", "flow_size") if config.get(name) == 0}


@given(OLD_INFOS)
def test_old_metadata_gains_only_its_flow_methods(old):
    new = migrate_training_info(old)
    assert new == {**old, "flow": new["flow"]} == migrate_training_info(new)
    assert new["flow"] == [UNKNOWN] or set() < {*new["flow"]} <= {*METHODS}
    if (settings := old["recipe"]["train"]["flow"])["gaps"]:
        assert new["flow"] == dis_methods(settings.get("dis", ["medium"]))


@pytest.mark.parametrize(
    ("info", "methods"),
    [
        ({}, []),
        ({"imported_from": "paper.pth"}, ["raft-large"]),
        ({"flow": ["dis"], "recipe": {"train": {"flow": {}}}}, ["dis"]),
        ({"recipe": {"train": {"flow": {}}}, "data": ["8 frames; flow: raft-small, iterations 20"]}, ["raft-small"]),
        ({"recipe": {"train": {"flow": {}}}, "data": ["8 frames"]}, [UNKNOWN]),
    ],
)
def test_flow_of_a_training(info, methods):
    assert trained_flow(info) == methods
