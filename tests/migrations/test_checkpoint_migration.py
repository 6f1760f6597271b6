"""Properties of the migration of ``last.pt``."""

import torch
from hypothesis import given
from hypothesis import strategies as st

from gsanet.migrations.checkpoint import FORMAT, migrate

PARAMETERS = {
    "rgb_stage3.weight": "rgb_slots.enrich.weight",
    "flow_stage3.bias": "flow_slots.enrich.bias",
    "rgb.backbone.stem.weight": "rgb.backbone.stem.weight",
    "rgb.backbone.stem.bias": "rgb.backbone.stem.bias",
    "decoder.heads.0.weight": "decoder.heads.0.weight",
}
"""Current name of each parameter of format 1."""

BUFFERS = {"norm.running_mean": torch.zeros(1), "norm.num_batches_tracked": torch.tensor(3)}
EDGES = {"edges.last.weight": torch.zeros(1, 1)}
NEW = {"model": EDGES, "average": EDGES, "config": {"started_from": "random weights"}}


@st.composite
def checkpoints_of_format_1(draw):
    names = draw(st.lists(st.sampled_from(sorted(PARAMETERS)), unique=True))
    videos = st.lists(st.fixed_dictionaries({"path": st.text()}, optional={"optional": st.booleans()}), max_size=3)
    stage = st.fixed_dictionaries({"steps": st.integers(0), "videos": videos}, optional={"video_share": st.floats()})

    def tensors():
        return {name: torch.ones((1, 1) if name.endswith("weight") else 1) for name in names} | BUFFERS

    return {
        "model": tensors(),
        "average": tensors(),
        "optimiser": object(),
        "state": {"step": draw(st.integers(0))},
        "config": {"started_from": "random weights", "seed": draw(st.integers(0)), "train": draw(stage)},
    }


@given(checkpoints_of_format_1())
def test_the_result_has_the_current_format(old):
    new = migrate(old, NEW)
    assert new["format"] == FORMAT
    assert sorted(new["parameters"]) == sorted(PARAMETERS[name] for name in old["model"] if name in PARAMETERS)
    assert new["config"]["train"].keys() == {"steps", "videos"}
    assert all("optional" in video for video in new["config"]["train"]["videos"])


@given(checkpoints_of_format_1())
def test_no_value_is_lost(old):
    new = migrate(old, NEW)
    for part in ("model", "average"):
        expected = {PARAMETERS.get(name, name): tensor for name, tensor in old[part].items()} | EDGES
        assert new[part].keys() == expected.keys() and all(new[part][name] is expected[name] for name in expected)
    assert (new["optimiser"], new["state"]) == (old["optimiser"], old["state"])
    before, after = old["config"], new["config"]
    assert (after["seed"], after["train"]["steps"]) == (before["seed"], before["train"]["steps"])
    for video, migrated in zip(before["train"]["videos"], after["train"]["videos"], strict=True):
        assert video.items() <= migrated.items()


@given(checkpoints_of_format_1())
def test_a_second_migration_changes_nothing(old):
    once = migrate(old, NEW)
    assert migrate(once, NEW) == once
