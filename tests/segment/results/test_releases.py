"""Settings stored by another release."""

import json

import pytest

from gsanet.migrations.options import migrate_options
from gsanet.results.resume.settings import as_json, other_settings
from gsanet.results.store.summary import ResultSettings
from gsanet.segment.options import Options
from gsanet.segment.presets import QUALITY, QualityPreset, preset
from summaries import summary_with


def options_of(quality=None, **changes):
    return json.loads(json.dumps(preset(quality, changes).to_dict()))


def differences(summary, quality=None, **changes):
    """Names of the settings that keep a run with these options from using the results."""
    options = preset(quality, changes)
    wanted = ResultSettings(
        model=summary.model, weights="retrained", options=options_of(quality, **changes), given=as_json(options.given),
        precision="float32", runtime="onnx", part=summary.part,
    )  # fmt: skip
    return set(other_settings(summary, wanted))


ED6623D = {
    "size": None, "flow": "dis-sharp", "flow_weights": None, "flow_size": 448, "online": False, "flip": False,
    "scales": [1.0], "flow_directions": "forward", "fovea": "instead", "keyframes": True, "keyframe_interval": 4,
    "keyframe_overlap": 0.85, "smooth": True, "clean": True, "threshold": 0.5,
}  # fmt: skip
"""Options that revision ed6623d stored for ``gsanet segment``."""

PLAIN = {"smooth": False, "clean": False, "fovea": "off", "keyframes": False}


@pytest.mark.parametrize(
    ("quality", "changes"),
    [
        ("balanced", {}),
        ("best", {"size": 512}),
        ("best", {"online": True, "refine": None}),
        ("balanced", {"refine": "lite"}),
        ("plain", {"scales": [0.5], "object": "largest"}),
    ],
)
def test_a_summary_stores_what_the_user_gave(quality, changes):
    options = preset(quality, {**changes, "threshold": 0.3}).change({"threshold": 0.4})
    assert json.loads(json.dumps(options.given)) == {"quality": quality, **changes, "threshold": 0.4}
    assert Options(flip=True).given == {"quality": None, "flip": True}


@pytest.mark.parametrize(
    ("request_then", "changes"),
    [({"quality": "best"}, {"refine": "lite"}), ({"quality": "plain"}, PLAIN), ({"quality": "balanced"}, {})],
)
def test_results_of_ed6623d_are_kept(request_then, changes):
    """The summary names the nearest preset of that time, not what was typed."""
    summary = summary_with(options=ED6623D | changes, request=request_then, versions={"gsanet": "0.2.0.dev0"})

    def is_kept(quality=None, **now):
        return not differences(summary, quality, **migrate_options(now))

    assert is_kept(**changes) and is_kept(request_then["quality"])
    assert not is_kept("fast") and not is_kept(flip=True) and is_kept("best") == (request_then["quality"] == "best")


def test_results_are_kept_after_a_preset_has_changed(monkeypatch):
    typed = {"refine": None, "threshold": 0.4}
    options = preset(None, typed)
    summary = summary_with(options=options.to_dict(), given=options.given)
    changed = {"scales": (0.5,), "refine_size": 300, "flip": True}
    monkeypatch.setitem(QUALITY, "balanced", QualityPreset({**QUALITY["balanced"].options, **changed}))
    for now, kept in ((typed, True), ({"threshold": 0.4}, False), ({**typed, "size": 512}, False)):
        assert (not differences(summary, **now)) == kept


def test_changed_defaults_and_new_options_do_not_change_settings():
    """The release that wrote the summary had another default, one more option and one fewer."""
    stored = {**options_of(size=512), "flow_size": 300, "sharpen": 2}
    del stored["threshold"]
    summary = summary_with(
        weights="before", runtime="torch", options=stored, request={"quality": "balanced", "size": 512}
    )
    assert not differences(summary, size=512)
    assert differences(summary, size=448, flow_size=300) == {"size"}
    assert differences(summary.replace(model="mine.safetensors"), size=512) == {"weights"}


@pytest.mark.parametrize("clean", [True, False])
def test_old_results_without_the_option_clean_are_kept(clean):
    stored = options_of(size=512)
    del stored["clean"]
    assert not differences(summary_with(options=stored), size=512, clean=clean)
